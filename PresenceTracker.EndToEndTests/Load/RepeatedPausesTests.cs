using PresenceTracker.EndToEndTests.Faults;
using PresenceTracker.EndToEndTests.Redis;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>With too little CPU for its heap, a process spends seconds in one garbage collection after another.</summary>
public sealed class RepeatedPausesTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task No_user_goes_offline_while_two_Hosts_keep_pausing_for_4_s()
    {
        await using var cluster = await HostCluster.StartAsync(3);

        await AssertNoLeavesAsync(cluster);
    }

    [RedisFact]
    public async Task No_user_goes_offline_while_two_Hosts_on_Redis_keep_pausing_for_4_s()
    {
        await using var redis = await RedisServer.StartAsync();
        await using var cluster = new HostCluster(network: null, arguments: []);
        while (cluster.Hosts.Count < 3)
            cluster.Launch(new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [], ["--redis", redis.Url]));
        await cluster.ReadyAsync();

        await AssertNoLeavesAsync(cluster);
    }

    private static async Task AssertNoLeavesAsync(HostCluster cluster)
    {
        var (a, b, c) = (cluster.Hosts[0], cluster.Hosts[1], cluster.Hosts[2]);
        await a.PutAsync(Room, "ann", lease: "10m");
        await b.PutAsync(Room, "bob", lease: "10m");
        await c.PutAsync(Room, "cat", lease: "10m");
        await HostCluster.WaitForKeysAsync([a, b, c], Room, "ann", "bob", "cat");
        await using var onA = await EventStream.OpenAsync(a.Url, Room);
        await using var onB = await EventStream.OpenAsync(b.Url, Room);
        await using var onC = await EventStream.OpenAsync(c.Url, Room);

        // The pauses grow, as they do with the heap. The first one warns the peers.
        await Task.WhenAll(PauseAsync(a, 1, 4, 4, 4, 4, 4, 4), PauseAsync(b, 1, 2, 4, 4, 4, 4, 4));

        await a.PutAsync(Room, "dan", lease: "10m");
        await Assert.AllAsync(new[] { onA, onB, onC }, async events =>
        {
            var (_, first) = await events.NextAsync();
            Assert.Empty(first["leaves"]!.AsObject());
            Assert.Equal("dan", Assert.Single(first["joins"]!.AsObject()).Key);
        });
    }

    private static async Task PauseAsync(HostProcess host, params int[] pauses)
    {
        foreach (var seconds in pauses)
        {
            host.Pause();
            await Pace.DelayAsync(TimeSpan.FromSeconds(seconds));
            host.Resume();
            await Pace.DelayAsync(TimeSpan.FromMilliseconds(250));
        }
    }
}
