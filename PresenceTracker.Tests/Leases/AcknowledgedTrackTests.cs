using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>An end that begins after a track has returned on another node, and before that track has replicated.</summary>
public sealed class AcknowledgedTrackTests : VirtualNodesTest
{
    // The second of two writes waits this long for its push. A silent node is not suspected during a test.
    // The nodes have opted out, so that none is a backup. In a larger cluster, most nodes are not.
    private const string SlowPushes =
        "\npresence.flush-window = 1s\npresence.membership.protocol-period = 60s\npresence.lease-handover = off\n";

    public static TheoryData<string> Ends { get; } = ["path", "bulk", "key", "everywhere", "owner", "kick"];

    [Theory]
    [MemberData(nameof(Ends))]
    public async Task An_end_through_another_node_ends_the_lease_and_reports_it(string end)
    {
        var (holder, other, _) = await StartAsync();
        await TrackUnreplicatedAsync(holder, other, LongLease);

        Assert.Equal((1, true), await ResultAsync(EndAsync(end, other)));

        Assert.False(holder.IsOnline("ann"));
        await Time.AdvanceAsync(Seconds(5));
        Assert.False(other.IsOnline("ann"));
    }

    [Theory]
    [MemberData(nameof(Ends))]
    public async Task A_lease_that_two_nodes_have_just_tracked_ends_on_both(string end)
    {
        var (holder, other, _) = await StartAsync();
        await TrackUnreplicatedAsync(holder, other, LongLease);
        await TrackUnreplicatedAsync(other, holder, LongLease, isListed: true);
        await Time.AdvanceAsync(Seconds(0.001));

        var (count, isComplete) = await ResultAsync(EndAsync(end, other));

        // The end of a listed lease waits only for its holder, and is repeated when the other copy appears.
        Assert.True(count > 0 && isComplete);
        Assert.Equal(end is "path" or "bulk", holder.GetByKey("ann").Any(presence => presence.Node == holder.Self));
        await Time.AdvanceAsync(Seconds(5));
        Assert.False(holder.IsOnline("ann") || other.IsOnline("ann"));
    }

    [Fact]
    public async Task A_kick_through_another_node_ends_the_presence_of_a_connection()
    {
        var (holder, other, _) = await StartAsync();
        await TrackUnreplicatedAsync(holder, other, Owner.Connection("c1"));

        Assert.Equal((1, true), await ResultAsync(EndAsync("key", other)));

        Assert.False(holder.IsOnline("ann"));
    }

    [Theory]
    [InlineData("path", 0, 1, true)]
    [InlineData("key", 1, 0, false)]
    public async Task A_silent_peer_delays_only_one_end_by_a_second(string end, int firstWait, int secondWait, bool isComplete)
    {
        var (holder, other, silent) = await StartAsync();
        await TrackUnreplicatedAsync(holder, other, LongLease);
        InMemoryTransport.Of(silent).LosesFrames = true;

        var first = EndAsync(end, other);
        Assert.InRange(await Time.UntilAsync(() => first.IsCompleted), Seconds(firstWait * 0.9), Seconds(firstWait + 0.1));
        var second = EndAsync(end, other);
        Assert.InRange(await Time.UntilAsync(() => second.IsCompleted), Seconds(secondWait * 0.9), Seconds(secondWait + 0.1));
        var third = EndAsync(end, other);
        Assert.InRange(await Time.UntilAsync(() => third.IsCompleted), TimeSpan.Zero, Seconds(0.1));

        Assert.Equal([(1, isComplete), (0, isComplete), (0, isComplete)], [await first, await second, await third]);
    }

    [Theory]
    [MemberData(nameof(Ends))]
    public async Task An_end_returns_within_3_seconds_if_the_holder_is_silent(string end)
    {
        var (holder, other, _) = await StartAsync();
        await holder.TrackAsync(Room, "ann", LongLease);
        await Time.AdvanceAsync(Seconds(2));
        InMemoryTransport.Of(holder).LosesFrames = true;

        var ended = EndAsync(end, other);

        Assert.InRange(await Time.UntilAsync(() => ended.IsCompleted), Seconds(0.9), Seconds(3.1));
        Assert.False((await ended).IsComplete);
    }

    [Fact]
    public async Task A_peer_that_leaves_does_not_delay_an_end()
    {
        var (_, other, leaving) = await StartAsync();

        var left = leaving.LeaveAsync();
        while (!left.IsCompleted)
        {
            var ended = EndAsync("key", other);
            Assert.InRange(await Time.UntilAsync(() => ended.IsCompleted), TimeSpan.Zero, Seconds(0.1));
            Assert.Equal((0, true), await ended);
            await Time.AdvanceAsync(Seconds(0.01));
        }
    }

    [Fact]
    public async Task Tracks_and_the_end_of_a_connection_do_not_wait_for_a_silent_peer()
    {
        var (node, _, silent) = await StartAsync();
        InMemoryTransport.Of(silent).LosesFrames = true;
        var connection = Owner.Connection("c1");

        var calls = Task.WhenAll(
            node.TrackAsync(Room, "bot", LongLease),
            node.TrackAsync(Room, "bot", LongLease),
            node.TrackAsync(Room, "ann", connection),
            node.UntrackAsync(Room, "ann", connection),
            node.UntrackManyAsync([(Room, "ann", connection)]),
            node.UntrackAsync(connection)
        );

        Assert.InRange(await Time.UntilAsync(() => calls.IsCompletedSuccessfully), TimeSpan.Zero, Seconds(0.05));
    }

    [Fact]
    public async Task A_track_that_follows_an_unawaited_end_stays()
    {
        var (node, other, _) = await StartAsync();
        await Time.RunAsync(node.TrackAsync(Room, "ann", LongLease));

        await Time.RunAsync(Task.WhenAll(node.UntrackAsync(Room, "ann", LongLease), node.TrackAsync(Room, "ann", LongLease)));
        await Time.AdvanceAsync(Seconds(5));

        Assert.True(node.IsOnline("ann") && other.IsOnline("ann"));
    }

    [Theory]
    [InlineData("key")]
    [InlineData("everywhere")]
    [InlineData("kick")]
    public async Task A_presence_that_is_tracked_after_an_unawaited_removal_of_its_key_stays(string end)
    {
        var (node, _, silent) = await StartAsync();
        await node.TrackAsync(Room, "ann", Owner.Connection("old"));
        InMemoryTransport.Of(silent).LosesFrames = true;

        await Time.RunAsync(Task.WhenAll(EndAsync(end, node), node.TrackAsync(Room, "ann", Owner.Connection("new"))));

        Assert.Equal(Owner.Connection("new").Id, Assert.Single(node.GetByKey("ann")).Owner);
    }

    [Fact]
    public async Task A_removal_goes_on_if_its_caller_stops_waiting()
    {
        var (node, _, silent) = await StartAsync();
        await node.TrackAsync(Room, "ann", LongLease);
        InMemoryTransport.Of(silent).LosesFrames = true;
        using var caller = new CancellationTokenSource();

        var removed = node.UntrackKeyAsync(Room, "ann", cancellationToken: caller.Token);
        await Time.AdvanceAsync(Seconds(0.5));
        await caller.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => removed);
        await Time.AdvanceAsync(Seconds(1));
        Assert.False(node.IsOnline("ann"));
    }

    /// <returns>How many presences have ended, and whether all nodes have responded.</returns>
    private static async Task<(int Count, bool IsComplete)> EndAsync(string end, Tracker node) =>
        end switch
        {
            "path" => OutcomeOf(await node.UntrackAsync(Room, "ann", LongLease)),
            "bulk" => OutcomeOf((await node.UntrackManyAsync([("lobby", "bob", LongLease), (Room, "ann", LongLease)]))[1]),
            "key" => OutcomeOf(await node.UntrackKeyAsync(Room, "ann")),
            "everywhere" => OutcomeOf(await node.UntrackKeyEverywhereAsync("ann")),
            "owner" => OutcomeOf(await node.UntrackOwnerAsync(LongLease.Id)),
            _ => OutcomeOf(await node.DisconnectAsync("ann")),
        };

    private static (int, bool) OutcomeOf(TrackResult result) =>
        (result.Status == TrackStatus.Untracked ? 1 : 0, result.Status != TrackStatus.Unanswered);

    private static (int, bool) OutcomeOf(HoldersResult result) => (result.Count, result.Unanswered.Count == 0);

    private async Task<(Tracker, Tracker, Tracker)> StartAsync()
    {
        var nodes = await StartClusterAsync(SlowPushes);
        return (nodes[0].Tracker, nodes[1].Tracker, nodes[2].Tracker);
    }

    private async Task TrackUnreplicatedAsync(Tracker node, Tracker other, Owner owner, bool isListed = false)
    {
        await node.TrackAsync(Room, "opens-the-window", Owner.Connection("c0"));
        await node.TrackAsync(Room, "ann", owner);
        Assert.Equal(isListed ? 1 : 0, other.GetByKey("ann").Count);
    }
}
