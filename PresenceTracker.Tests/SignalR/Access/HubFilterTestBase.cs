using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>The setup that <see cref="HubFilterTests"/> shares with the end-to-end tests.</summary>
public abstract class HubFilterTestBase : WebServerTest
{
    private protected HubApp App { get; set; } = null!;

    private protected static DelegateHubFilter AllowList() =>
        DelegateHubFilter.Denying(call => call.HubMethodName is not ("Join" or "SubscribeKeys" or "EnablePresenceNotices"));

    private protected async Task<SignalRClient> ConnectAsync(DelegateHubFilter filter, IPresenceAuthorizer? authorizer = null)
    {
        App = DisposeAfterTest(
            await HubApp.StartAsync(url: ListenUrl, add: filter.AddTo, authorizer: authorizer ?? new NoCellarAuthorizer())
        );
        return DisposeAfterTest(await SignalRClient.ConnectAsync(App));
    }
}
