using PresenceTracker.EndToEndTests.Redis;
using static PresenceTracker.EndToEndTests.Load.BlockingProgram;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A node whose thread pool is blocked still sends, but receives nothing.</summary>
public sealed class BlockedThreadPoolTests
{
    // The clusters run together, because they only wait.
    [RedisFact]
    public async Task No_user_goes_offline_while_a_pool_is_blocked_for_27_s_but_after_the_limit()
    {
        using var authority = new TestAuthority();
        await using var redis = await RedisServer.StartAsync();
        (string Name, Task Run)[] clusters =
        [
            ("direct links", RunAsync(StaysListedAsync)),
            ("TLS", RunAsync(StaysListedAsync, hocon: authority.Settings())),
            ("Redis", RunAsync(StaysListedAsync, redis.Url)),
            ("own actor system", RunAsync(StaysListedAsync, OwnSystem)),
            ("past the limit", RunAsync(IsRemovedAsync)),
        ];

        await Assert.AllAsync(clusters, cluster => cluster.Run);
    }

    private static async Task StaysListedAsync(Tracker peer, ConsoleProcess blocked)
    {
        await using var room = await CheckedSubscription.SubscribeAsync(peer, Room);
        await blocked.WriteLineAsync("27");
        await blocked.PrintsAsync("^Blocked");
        await peer.TrackAsync(Room, "eve", Owner.Connection("eve"));

        // The node sees the join only afterwards, which shows that it was stalled.
        Assert.Equal("Unblocking", (await blocked.PrintsAsync("^(Unblocking|Joined eve|Left.*)")).Value);
        Assert.Equal("Joined eve", (await blocked.PrintsAsync("^(Joined eve|Left.*)")).Value);

        // A verdict can also come after the stall, so wait until the node reports that it has recovered.
        await Expect.UntilAsync(() => peer.Nodes.All(node => node is { IsOverloaded: false, State: NodeState.Up }), "the recovery");
        await blocked.WriteLineAsync("6");
        await blocked.PrintsAsync("^Blocked");
        Assert.DoesNotContain(room.Events, seen => seen.Kind == "Left");
        await peer.BanAsync("ann", TimeSpan.FromHours(1));
        Assert.Equal("Left ann", (await blocked.PrintsAsync("^Left.*", Expect.WaitTimeout)).Value);
    }

    private static async Task IsRemovedAsync(Tracker peer, ConsoleProcess blocked)
    {
        var began = Stopwatch.GetTimestamp();
        await blocked.WriteLineAsync("300");

        await Eventually.HoldsAsync("ann to go offline", TimeSpan.FromMinutes(1), () =>
            Task.FromResult(peer.IsOnline("ann") ? "online" : null)
        );

        Assert.True(Stopwatch.GetElapsedTime(began).TotalSeconds > 30);
    }

    private static async Task RunAsync(Func<Tracker, ConsoleProcess, Task> test, string link = "", string hocon = "")
    {
        await using var node = await PresenceNode.StartAsync(OptionsFor(link, hocon));
        var peer = node.Tracker;
        hocon += $"\npresence.seeds = [\"{peer.Self.Address}\"]";
        await using var blocked = new ConsoleProcess(typeof(BlockingProgram).Assembly.Location, Name, link, hocon);
        await blocked.PrintsAsync("^Joined ann");
        await Expect.UntilAsync(() => peer.IsOnline("ann"), "ann to be listed");
        await peer.TrackAsync(Room, "bob", Owner.Connection("bob"));
        await blocked.PrintsAsync("^Joined bob");
        await test(peer, blocked);
    }
}
