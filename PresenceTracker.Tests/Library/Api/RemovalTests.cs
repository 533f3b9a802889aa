using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Removing and refreshing presences that other nodes hold.</summary>
public sealed class RemovalTests() : SeveralNodesTest(count: 2, "akka.loglevel = WARNING")
{
    private static readonly Owner Connection = Owner.Connection("c1");
    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1), "shop");

    private Subscription _seenByA = null!;
    private Subscription _seenByB = null!;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _seenByA = await A.SubscribeAsync(Room);
        _seenByB = await B.SubscribeAsync(Room);
    }

    [Fact]
    public async Task UntrackKey_removes_a_key_on_all_nodes_and_subscribers_get_the_reason()
    {
        await A.TrackAsync(Room, "ann", Connection);
        await A.TrackAsync(Room, "ann", Lease);
        await B.TrackAsync(Room, "ann", Connection);
        await A.TrackAsync(Room, "ben", Connection);
        await AllSeeAsync(keys: 2, metas: 4);

        var ended = await B.UntrackKeyAsync(Room, "ann", "spam 😀");

        Assert.Equal((3, 0), (ended.Count, ended.Unanswered.Count));
        await AllSeeAsync(keys: 1, metas: 1);
        Assert.All(new[] { await LeavesAsync(_seenByA), await LeavesAsync(_seenByB) }, leaves =>
            Assert.Equal([(LeaveReason.Removed, "spam 😀")], leaves.Select(leave => (leave.Reason, leave.ReasonText!)).Distinct())
        );
        Assert.Equal(TrackStatus.NotTracked, (await A.UpdateAsync(Room, "ann", Connection, new { away = true })).Status);
        Assert.Equal(0, (await B.UntrackKeyAsync(Room, "ann")).Count);

        Assert.Equal(TrackStatus.Tracked, (await A.TrackAsync(Room, "ann", Connection)).Status);
    }

    [Fact]
    public async Task A_key_or_an_owner_can_be_removed_from_all_topics()
    {
        await A.TrackAsync(Room, "ann", Connection);
        await A.TrackAsync("room:2", "ann", Connection);
        await A.TrackAsync("room:2", "ben", Lease);
        await A.TrackAsync("room:3", "cleo", Lease);
        await Expect.UntilAsync(() => B.Topics().Sum(topic => topic.MetaCount) == 4, "all to be listed");

        Assert.Equal(2, (await B.UntrackKeyEverywhereAsync("ann")).Count);
        Assert.Equal(2, (await B.UntrackOwnerAsync("lease:shop")).Count);

        await Expect.UntilAsync(() => B.Topics().Count == 0, "nobody to be listed");
        Assert.Empty(A.Topics());
    }

    [Fact]
    public async Task Refresh_sends_an_update_with_an_unchanged_meta()
    {
        await A.TrackAsync(Room, "ann", Connection, new { away = true });
        await AllSeeAsync(keys: 1, metas: 1);

        Assert.Equal(1, (await B.RefreshAsync("ann")).Count);

        foreach (var seen in new[] { _seenByA, _seenByB })
        {
            var update = await NextAsync(seen, PresenceEventKind.Updated);
            Assert.Equal(("""{"away":true}""", """{"away":true}"""), ($"{update.Previous!.Meta}", $"{update.Presence.Meta}"));
            Assert.NotEqual(update.Previous.Ref, update.Presence.Ref);
            Assert.Equal(update.Previous.SinceUnixSeconds, update.Presence.SinceUnixSeconds);
            Assert.InRange(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - update.Presence.SinceUnixSeconds, 0, 60);
        }

        // The refreshed presence still belongs to its connection.
        A.ConnectionLost("c1");
        await AllSeeAsync(keys: 0, metas: 0);
    }

    [Fact]
    public async Task An_oversized_reason_is_rejected_and_nothing_is_removed()
    {
        await A.TrackAsync(Room, "ann", Connection);

        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() => A.UntrackKeyAsync(Room, "ann", new string('x', 257)));

        Assert.Equal("Invalid reason: 257 bytes. Expected at most 256 bytes (option: reason).", rejected.Message);
        Assert.Equal(1, A.Count(Room).Metas);
    }

    private Task AllSeeAsync(int keys, int metas) =>
        Expect.UntilAsync(
            () => new[] { Nodes[0], Nodes[1] }.All(node => node.Tracker.Count(Room) == new TopicCount(keys, metas)),
            $"{keys} keys and {metas} metas on both nodes"
        );

    private static async Task<IReadOnlyList<PresenceEvent>> LeavesAsync(Subscription seen)
    {
        List<PresenceEvent> leaves = [];
        while (leaves.Count < 3)
        {
            leaves.AddRange((await seen.NextAsync()).Events.Where(change => change.Kind == PresenceEventKind.Left));
        }

        return leaves;
    }

    private static async Task<PresenceEvent> NextAsync(Subscription seen, PresenceEventKind kind)
    {
        while (true)
        {
            if ((await seen.NextAsync()).Events.FirstOrDefault(change => change.Kind == kind) is { Presence: not null } change)
            {
                return change;
            }
        }
    }
}
