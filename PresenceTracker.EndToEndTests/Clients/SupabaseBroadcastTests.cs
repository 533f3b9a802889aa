using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class SupabaseBroadcastTests : WebServerTest
{
    [NodeFact]
    public async Task Supabase_js_sends_without_a_joined_channel_and_keeps_listening_after_a_demotion()
    {
        await ThirdPartyClients.InstalledAsync();
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret);
        var (member, listener) = (TestJwts.Hs256("""{"presence":{"join":"*"}}"""), TestJwts.Hs256("""{"presence":{"list":"*"}}"""));
        var script = Path.Combine(ThirdPartyClients.Folder, "supabase-broadcast.mjs");

        Assert.Contains(
            "passed",
            await ConsoleProcess.ExecuteAsync("node", script, $"{host.Url}", member, listener),
            StringComparison.Ordinal
        );
    }
}
