using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Host;

public sealed class ConnectionLimitTests
{
    [Fact]
    public async Task A_user_at_the_connection_limit_can_join_another_Host_as_soon_as_the_first_is_killed()
    {
        const string Room = "room:1";
        await using var cluster = await HostCluster.StartAsync(2, "--hub-connections-per-key-max", "1");
        var (a, b) = (cluster.Hosts[0], cluster.Hosts[1]);
        await using var tab = await HubTab.OpenAsync(a.Url, Room, "ann");
        await HostCluster.WaitForKeysAsync([b], Room, "ann");
        await Assert.ThrowsAsync<HubException>(() => HubTab.OpenAsync(b.Url, Room, "ann"));

        await a.KillAsync();

        // This is long before failure detection marks the killed Host as down.
        await using var next = await HubTab.OpenAsync(b.Url, Room, "ann");
        Assert.Equal(["ann"], (await b.ListAsync(Room)).Keys);
    }

    [NodeFact]
    public async Task Replaced_JavaScript_Phoenix_and_Supabase_clients_do_not_log_in_again()
    {
        await Task.WhenAll(ThirdPartyClients.InstalledAsync(), JavaScriptClient.BuiltAsync());
        await using var cluster = await HostCluster.StartAsync(
            2,
            "--hub-connections-per-key-max",
            "1",
            "--hub-connections-per-key-policy",
            "close-oldest"
        );

        var printed = await ConsoleProcess.ExecuteAsync(
            "node",
            [Path.Combine(ThirdPartyClients.Folder, "one-session.mjs"), .. cluster.Hosts.Select(host => host.Origin)]
        );

        Assert.Contains("passed", printed, StringComparison.Ordinal);
    }
}
