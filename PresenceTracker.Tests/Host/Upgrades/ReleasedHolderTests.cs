namespace PresenceTracker.Tests.Host.Upgrades;

/// <summary>A current Host is asked to remove presences that a Host of an earlier release holds.</summary>
[Collection(SlowProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class ReleasedHolderTests
{
    private const string Room = "room:1";
    private const string Lease = "10m";

    /// <summary>0.1.0 has no request to remove a key, but it does have one to end a lease.</summary>
    [LongFact]
    public async Task Removing_a_key_on_a_0_1_Host_ends_leases_and_reports_connections_as_unanswered()
    {
        using var release = HostFolder.OfRelease(Releases.First);
        await using var cluster = await HostCluster.StartAsync(1);
        cluster.Add(release.Program);
        await cluster.ReadyAsync();
        var (current, older) = (cluster.Hosts[0], cluster.Hosts[1]);
        await older.PutAsync(Room, "alice", Lease);
        await current.PutAsync(Room, "ben", Lease);
        await using var ghost = await SignalRClient.ConnectAsync(older.Hub);
        await ghost.JoinAsync(Room, "ghost");
        await using var guest = await SignalRClient.ConnectAsync(current.Hub);
        await guest.JoinAsync(Room, "guest");
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "alice", "ben", "ghost", "guest");

        foreach (var key in new[] { "alice", "ben" })
        {
            using var ended = await current.Http.DeleteAsync($"/api/presences?key={key}&reason=spam");
            Assert.Equal("""{"ended":1}""", await ended.Content.ReadAsStringAsync());
        }

        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "ghost", "guest");
        var problem = await Problem.AssertAsync(
            await current.Http.DeleteAsync("/api/presences?key=ghost"),
            HttpStatusCode.ServiceUnavailable
        );
        Assert.Equal([older.NodeAddress], problem["unanswered"]!.AsArray().Select(node => (string)node!));
    }

    [LongFact]
    public async Task A_0_2_Host_ignores_a_request_to_reauthorize()
    {
        using var release = HostFolder.OfRelease(Releases.Second);
        await using var cluster = await HostCluster.StartAsync(1, release);
        var older = cluster.Hosts[0];
        await using var bob = await SignalRClient.ConnectAsync(older.Hub);
        await bob.JoinAsync(Room, "bob");
        await using var current = await HostNode.StartAsync(WebServer.UseDefaultForwardingTimeout, ["--seeds", older.NodeAddress]);
        await Expect.UntilAsync(() => current.Tracker.IsOnline("bob"), "bob to be listed");

        await Eventually.HoldsAsync("an answer", Expect.WaitTimeout, async () =>
            (await current.Tracker.ReauthorizeAsync("bob")).Unanswered.Count == 0 ? null : "none"
        );

        Assert.True((await bob.CallAsync("List", Room)).TryGetProperty("bob", out _));
        Assert.Equal(
            (0, 0),
            (await older.MetricAsync("presence_violations_total"), await older.MetricAsync("presence_wire_refused_total"))
        );
    }
}
