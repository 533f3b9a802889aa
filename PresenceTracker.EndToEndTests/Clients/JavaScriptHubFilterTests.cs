using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class JavaScriptHubFilterTests : HubFilterTestBase
{
    [NodeFact]
    public async Task The_JavaScript_client_falls_back_if_a_filter_allows_only_basic_methods()
    {
        UsesSockets = true;
        await ConnectAsync(AllowList());

        await JavaScriptClient.RunScenarioAsync(App.Hub, "trackedFriend");
    }
}
