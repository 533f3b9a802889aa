using PresenceTracker.Tests.SignalR.Sockets;

namespace PresenceTracker.EndToEndTests.Clients;

public sealed class SupabaseTokenTests : SocketTokenTestBase
{
    [NodeFact]
    public async Task A_user_of_supabase_js_is_listed()
    {
        await ThirdPartyClients.InstalledAsync();
        UsesSockets = true;
        await using var app = await StartAsync();

        var printed = await ConsoleProcess.ExecuteAsync(
            Expect.WaitTimeout,
            "node",
            Path.Combine(ThirdPartyClients.Folder, "supabase-user.mjs"),
            $"{app.Url}",
            "user:alice"
        );

        Assert.Contains("track: ok, list: alice", printed, StringComparison.Ordinal);
    }
}
