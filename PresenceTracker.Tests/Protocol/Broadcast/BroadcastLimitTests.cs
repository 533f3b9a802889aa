using static PresenceTracker.Tests.Protocol.Broadcast.BroadcastDriver;

namespace PresenceTracker.Tests.Protocol.Broadcast;

/// <summary>
/// Tests the limits on the memory and the message sizes of the broadcast core. An origin is the node that published a payload. An
/// announcement names a payload without carrying it, and a lazy link carries only announcements.
/// </summary>
public sealed class BroadcastLimitTests
{
    private static readonly NodeId Ann = Node("ann");
    private static readonly NodeId Far = Node("far");

    [Fact]
    public void Stored_payloads_are_limited_by_bytes_and_age()
    {
        const int Overhead = PayloadStore.EntryOverheadBytes;
        var node = new BroadcastDriver(new BroadcastOptions { StoredBytesMax = 3 * (Overhead + 1) });
        node.Connect(Ann);
        for (var sequence = 1UL; sequence <= 4; sequence++)
        {
            node.Receive(Ann, Payload(Far, sequence));
        }

        Assert.Equal([false, true, true, true], StillStored(node, upTo: 4));
        node.Receive(Ann, Payload(Far, 5, bytes: Overhead + 2));
        Assert.Equal([false, false, false, true, true], StillStored(node, upTo: 5));

        node.Now += TimeSpan.FromSeconds(9);
        node.Receive(Ann, Payload(Far, 6));
        node.Now += TimeSpan.FromSeconds(1);
        node.FireExpiry();
        Assert.Equal([false, false, false, false, false, true], StillStored(node, upTo: 6));
        node.Now += TimeSpan.FromSeconds(9);
        node.FireExpiry();
        Assert.DoesNotContain(true, StillStored(node, upTo: 6));
    }

    [Fact]
    public void Stored_payloads_can_be_limited_by_count()
    {
        var node = new BroadcastDriver(new BroadcastOptions { StoredMax = 1 });
        node.Connect(Ann);
        node.Receive(Ann, Payload(Far, 1));
        node.Receive(Ann, Payload(Far, 2));

        Assert.Equal([false, true], StillStored(node, upTo: 2));
    }

    [Fact]
    public void Default_store_holds_one_second_of_payloads_at_full_load()
    {
        var node = new BroadcastDriver();
        node.Connect(Ann);
        for (var sequence = 1UL; sequence <= 5_000; sequence++)
        {
            node.Receive(Ann, Payload(Far, sequence, bytes: 2_000));
        }

        Assert.Equal([true], StillStored(node, upTo: 1));
    }

    [Fact]
    public void Last_1024_sequences_of_an_origin_are_deduplicated_and_older_ones_are_dropped()
    {
        var node = new BroadcastDriver();
        node.Connect(Ann);

        (ulong Sequence, bool IsDelivered)[] steps =
        [
            (2_000, true),
            (977, true),
            (977, false),
            (976, false),
            (1_999, true),
            (2_010, true),
            (986, false),
            (1_999, false),
            (2_009, true),
            (987, true),
            (9_000, true),
            (8_000, true),
            (2_010, false),
        ];

        Assert.All(steps, one => Assert.Equal(one.IsDelivered, IsDelivered(node, Far, one.Sequence)));
    }

    [Fact]
    public void Least_recently_seen_origin_is_evicted_above_the_limit()
    {
        var node = new BroadcastDriver(new BroadcastOptions { OriginsMax = 2 });
        node.Connect(Ann);
        Assert.True(IsDelivered(node, Node("one"), 1));
        Assert.True(IsDelivered(node, Node("two"), 1));
        Assert.True(IsDelivered(node, Node("one"), 2));
        Assert.True(IsDelivered(node, Node("three"), 1));

        Assert.False(IsDelivered(node, Node("one"), 1));
        Assert.True(IsDelivered(node, Node("two"), 1));
    }

    [Fact]
    public void Announcements_are_ignored_above_the_limit_of_missing_payloads()
    {
        var node = new BroadcastDriver(new BroadcastOptions { MissingMax = 2 });
        node.Connect(Ann);

        Assert.Equal([Id(Far, 1), Id(Far, 2)], WaitedFor(Id(Far, 1), Id(Far, 2), Id(Far, 3)));
        Assert.True(IsDelivered(node, Far, 1));
        Assert.Equal([Id(Far, 3)], WaitedFor(Id(Far, 3)));

        IEnumerable<BroadcastId> WaitedFor(params BroadcastId[] announced) =>
            node.Receive(Ann, IHave(announced))
                .Select(effect => Assert.IsType<BroadcastTimer.GraftDue>(Assert.IsType<BroadcastEffect.ScheduleTimer>(effect).Timer).Id);
    }

    [Fact]
    public void Full_batch_of_announcements_is_sent_immediately()
    {
        var node = new BroadcastDriver();
        node.Connect(Ann);
        node.Receive(Ann, Prune);
        Assert.Empty(node.Publish([1]).ExceptTimer(out var due));
        for (var published = 2; published < BroadcastOptions.AnnouncementsMax; published++)
        {
            Assert.Empty(node.Publish([1]));
        }

        Assert.Equal(BroadcastOptions.AnnouncementsMax, AnnouncedTo(Ann, node.Publish([1])).Count());
        Assert.Empty(node.Fire(due));
    }

    private static bool IsDelivered(BroadcastDriver node, NodeId origin, ulong sequence)
    {
        var payload = Payload(origin, sequence);
        var effects = node.Receive(Ann, payload);

        // A duplicate that is no longer stored may make its link lazy, and has no other effect.
        if (effects.TrueForAll(effect => effect == Sent(Ann, Prune)))
            return false;

        Assert.Equal(Delivered(Ann, payload), effects[0]);
        return true;
    }

    /// <summary>Requests each payload (with a graft message), and returns whether the node still has it.</summary>
    private static IEnumerable<bool> StillStored(BroadcastDriver node, int upTo) =>
        [.. Enumerable.Range(1, upTo).Select(sequence => node.Receive(Ann, Graft(Id(Far, (ulong)sequence))).Count > 0)];
}
