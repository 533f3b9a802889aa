using PresenceTracker.Tests.Clients;

namespace PresenceTracker.Tests.Host.Security;

[Collection(SlowProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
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

    [LongFact]
    public async Task A_Host_of_a_release_without_the_policy_lists_the_session_that_has_replaced_another()
    {
        using var older = HostFolder.OfRelease(Releases.Third);
        await using var cluster = await HostCluster.StartAsync(1, older);
        await using var a = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Seeds = { cluster.Hosts[0].NodeAddress } });
        await using var b = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Seeds = { cluster.Hosts[0].NodeAddress } });
        await Expect.UntilAsync(() => a.Tracker.Nodes.Count == 3 && b.Tracker.Nodes.Count == 3, "all nodes to know each other");
        await Task.WhenAll(a.Tracker.Ready, b.Tracker.Ready).InTime();
        var owner = Owner.Connection("device");
        using var old = a.Tracker.LogIn("ann", owner);
        await a.Tracker.TrackAsync("lobby", "ann", owner);
        await HostCluster.WaitForKeysAsync(cluster.Hosts, "lobby", "ann");

        using var newer = b.Tracker.LogIn("ann", owner);
        await b.Tracker.TrackAsync("match", "ann", owner);

        await old.Replaced.InTime();
        await HostCluster.WaitForKeysAsync(cluster.Hosts, "match", "ann");
    }
}
