using static PresenceTracker.Tests.Protocol.Broadcast.BroadcastDriver;

namespace PresenceTracker.Tests.Protocol.Broadcast;

/// <summary>
/// Tests how Plumtree builds and repairs its tree. Eager links carry payloads, and lazy links carry only announcements. A graft requests a
/// missing payload, and an origin is the node that published it. A violation is invalid input from a peer, which the node counts instead of
/// throwing. An IHave message carries announcements, and a prune makes a link lazy.
/// </summary>
public sealed class BroadcastCoreTests
{
    private static readonly NodeId Ann = Node("ann");
    private static readonly NodeId Bob = Node("bob");
    private static readonly NodeId Cid = Node("cid");
    private static readonly NodeId Far = Node("far");

    private readonly BroadcastDriver _node = new();
    private BroadcastEffect.ScheduleTimer? _graftTimer;

    [Fact]
    public void Published_payloads_are_numbered_and_sent_to_every_eager_neighbor()
    {
        _node.Connect(Ann, Bob);

        Assert.All([Payload(Self, 1, bytes: 2), Payload(Self, 2)], payload =>
            Assert.Equal([Sent(Ann, payload), Sent(Bob, payload)], _node.Publish(payload.Payload))
        );
    }

    [Fact]
    public void First_copy_is_delivered_and_forwarded_and_a_duplicate_makes_its_link_lazy()
    {
        _node.Connect(Ann, Bob, Cid);

        var payload = Payload(Far, hops: 3);
        var forwarded = payload with { Hops = 4 };
        Assert.Equal([Delivered(Ann, payload), Sent(Bob, forwarded), Sent(Cid, forwarded)], _node.Receive(Ann, payload));

        Assert.Equal([Sent(Bob, Prune)], _node.Receive(Bob, Payload(Far, hops: 2)));
        Assert.Equal([Ann, Cid], _node.Core.EagerPeers);

        Assert.Empty(_node.Receive(Cid, Prune));
        Assert.Equal([Ann], _node.Core.EagerPeers);
    }

    [Fact]
    public void Only_the_origin_with_the_lowest_address_prunes_links_until_it_is_silent_for_10_s()
    {
        _node.Connect(Ann, Bob, Cid);
        _node.Receive(Cid, Payload(Far));
        _node.Receive(Cid, Payload(Bob));
        Assert.Empty(_node.Receive(Ann, Payload(Far)));
        Assert.Equal([Sent(Ann, Prune)], _node.Receive(Ann, Payload(Bob)));

        _node.Now += TimeSpan.FromSeconds(5);
        _node.Receive(Cid, Payload(Bob, 2));
        _node.Now += TimeSpan.FromSeconds(10);
        _node.Receive(Cid, Payload(Far, 2));
        Assert.Empty(_node.Receive(Bob, Payload(Far, 2)));

        _node.Now += TimeSpan.FromTicks(1);
        _node.Receive(Cid, Payload(Far, 3));
        Assert.Equal([Sent(Bob, Prune)], _node.Receive(Bob, Payload(Far, 3)));
        Assert.Equal([Cid], _node.Core.EagerPeers);
    }

    [Fact]
    public void Graft_timeout_follows_the_slowest_recent_payload()
    {
        _node.Connect(Ann, Bob);
        Assert.Equal(TimeSpan.FromMilliseconds(100), GraftTimeoutFor(1));
        ReceivePayload(1, after: TimeSpan.FromMilliseconds(300));
        Assert.Equal(TimeSpan.FromMilliseconds(300), GraftTimeoutFor(2));

        // After a graft, the delay is measured from the graft and not from the announcement.
        _node.Now += TimeSpan.FromMilliseconds(300);
        _node.Fire(_graftTimer!);
        ReceivePayload(2, after: TimeSpan.FromMilliseconds(310));
        Assert.Equal(TimeSpan.FromMilliseconds(310), GraftTimeoutFor(3));

        ReceivePayload(3, after: TimeSpan.FromSeconds(30));
        Assert.Equal(BroadcastOptions.GraftTimeoutMax, GraftTimeoutFor(4));
        ReceivePayload(4, after: TimeSpan.FromMinutes(2));
        ReceivePayload(5, after: TimeSpan.FromMinutes(2));
        Assert.Equal(TimeSpan.FromMilliseconds(100), GraftTimeoutFor(6));
    }

    [Fact]
    public void Last_announcer_gets_the_maximum_timeout_and_its_response_time_is_measured()
    {
        _node.Connect(Ann, Bob);
        Assert.Equal(TimeSpan.FromMilliseconds(100), GraftTimeoutFor(1));
        Assert.Equal([Sent(Ann, Graft(Id(Far)))], _node.Fire(_graftTimer!).ExceptTimer(out var last));
        Assert.Equal(BroadcastOptions.GraftTimeoutMax, last.After);

        // A new announcer restores the normal timeout.
        Assert.Empty(_node.Receive(Bob, IHave(Id(Far))).ExceptTimer(out var another));
        Assert.Equal(TimeSpan.FromMilliseconds(100), another.After);

        ReceivePayload(1, after: TimeSpan.FromMilliseconds(400));
        Assert.Equal(TimeSpan.FromMilliseconds(400), GraftTimeoutFor(2));
    }

    [Fact]
    public void Announcements_are_batched_and_still_sent_if_the_link_becomes_eager()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Bob, Prune);
        var (first, second) = (Payload(Far, 1, hops: 2), Payload(Far, 2, hops: 5));
        Assert.Equal([Delivered(Ann, first)], _node.Receive(Ann, first).ExceptTimer(out var due));
        Assert.Equal([Delivered(Ann, second)], _node.Receive(Ann, second));
        _node.Receive(Bob, Graft(null));

        Assert.Equal([new Announcement(first.Id, 3), new Announcement(second.Id, 6)], AnnouncedTo(Bob, _node.Fire(due)));
        Assert.Empty(_node.Fire(due));
    }

    [Fact]
    public void Missing_payload_is_requested_from_each_announcer_in_order()
    {
        _node.Connect(Ann, Bob, Cid);
        _node.Receive(Ann, Prune);
        Assert.Empty(_node.Receive(Ann, IHave(Id(Far))).ExceptTimer(out var first));
        Assert.All([Bob, Cid, Ann], peer => Assert.Empty(_node.Receive(peer, IHave(Id(Far)))));
        _node.Disconnect(Bob);

        Assert.Equal([Sent(Ann, Graft(Id(Far)))], _node.Fire(first).ExceptTimer(out var second));
        Assert.Contains(Ann, _node.Core.EagerPeers);
        Assert.Empty(_node.Fire(first));

        // Bob has gone meanwhile.
        Assert.Equal([Sent(Cid, Graft(Id(Far)))], _node.Fire(second).ExceptTimer(out var third));
        var payload = Payload(Far);
        Assert.Contains(Delivered(Cid, payload), _node.Receive(Cid, payload));
        Assert.Empty(_node.Fire(third));
    }

    [Fact]
    public void Skipped_payload_is_requested_from_the_same_neighbor_immediately_and_does_not_raise_the_timeout()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Bob, Prune);
        _node.Receive(Ann, Payload(Far, 1)).ExceptTimer(out var announce);
        Assert.Empty(_node.Receive(Bob, IHave(Id(Far, 2))).ExceptTimer(out var first));

        var third = Payload(Far, 3);
        _node.Fire(announce);
        Assert.Equal([Delivered(Ann, third), Sent(Ann, Graft(Id(Far, 2)))], _node.Receive(Ann, third).ExceptTimer(out _));
        ReceivePayload(2, after: TimeSpan.FromMilliseconds(300));

        Assert.Empty(_node.Fire(first));
        Assert.Equal([Ann], _node.Core.EagerPeers);
        Assert.Equal(TimeSpan.FromMilliseconds(100), GraftTimeoutFor(4));
    }

    [Theory]
    [InlineData(6UL, 0)]
    [InlineData(3UL, 0)]
    [InlineData(22UL, 16)]
    [InlineData(23UL, 0)]
    [InlineData(ulong.MaxValue, 0)]
    public void Only_a_short_gap_after_a_known_sequence_is_requested(ulong next, int requests)
    {
        _node.Connect(Ann);
        Assert.Empty(_node.Receive(Ann, Payload(Far, 5)).OfType<BroadcastEffect.SendMessage>());

        Assert.Equal(requests, _node.Receive(Ann, Payload(Far, next)).OfType<BroadcastEffect.SendMessage>().Count());
    }

    [Fact]
    public void A_second_copy_over_the_same_link_leaves_it_eager()
    {
        _node.Connect(Ann);
        _node.Receive(Ann, Payload(Far));

        Assert.Empty(_node.Receive(Ann, Payload(Far)));
        Assert.Equal([Ann], _node.Core.EagerPeers);
    }

    [Fact]
    public void Graft_returns_the_payload_and_makes_the_link_eager()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Bob, Prune);
        var payload = Payload(Far, hops: 2);
        _node.Receive(Ann, payload);

        Assert.Equal([Sent(Bob, payload with { Hops = 3 })], _node.Receive(Bob, Graft(Id(Far))));
        Assert.Equal([Ann, Bob], _node.Core.EagerPeers);
        Assert.Empty(_node.Receive(Bob, Graft(Id(Far, 2))));
    }

    [Fact]
    public void Suspect_neighbor_gets_only_announcements_and_requested_payloads_until_it_is_trusted()
    {
        _node.Connect(Ann, Bob);
        _node.Feed(new BroadcastInput.SuspicionChanged(Ann, IsSuspect: true));
        _node.Feed(new BroadcastInput.SuspicionChanged(Cid, IsSuspect: true));

        var (first, second) = (Payload(Self, 1), Payload(Self, 2));
        Assert.Equal([Sent(Bob, first)], _node.Publish(first.Payload).ExceptTimer(out var due));
        Assert.Equal([new Announcement(first.Id, 1)], AnnouncedTo(Ann, _node.Fire(due)));
        Assert.Equal([Sent(Ann, first)], _node.Receive(Ann, Graft(first.Id)));

        _node.Feed(new BroadcastInput.SuspicionChanged(Ann, IsSuspect: false));
        Assert.Equal([Sent(Ann, second), Sent(Bob, second)], _node.Publish(second.Payload));
    }

    [Fact]
    public void Much_shorter_lazy_link_replaces_the_eager_link()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Bob, Prune);
        _node.Receive(Ann, Payload(Far, hops: 9));

        Assert.Empty(_node.Receive(Bob, new BroadcastMessage.IHave([new Announcement(Id(Far), 3)])));
        Assert.Equal(
            [Sent(Bob, Graft(null)), Sent(Ann, Prune)],
            _node.Receive(Bob, new BroadcastMessage.IHave([new Announcement(Id(Far), 2)]))
        );
        Assert.Equal([Bob], _node.Core.EagerPeers);
    }

    [Fact]
    public void Shorter_path_changes_no_link_unless_its_origin_is_the_tree_root()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Bob, Prune);
        _node.Receive(Ann, Payload(Cid));
        _node.Receive(Ann, Payload(Far, hops: 9));

        Assert.Empty(_node.Receive(Bob, new BroadcastMessage.IHave([new Announcement(Id(Far), 2)])));
        Assert.Equal([Ann], _node.Core.EagerPeers);
    }

    [Fact]
    public void Reconnected_neighbor_starts_eager_and_a_removed_neighbor_gets_nothing()
    {
        _node.Connect(Ann, Bob);
        _node.Receive(Ann, Prune);
        _node.Disconnect(Ann);
        _node.Disconnect(Bob);
        _node.Connect(Ann);

        var payload = Payload(Self);
        Assert.Equal([Sent(Ann, payload)], _node.Publish(payload.Payload));
    }

    [Fact]
    public void New_neighbor_gets_announcements_of_recent_payloads_from_this_node_or_a_lost_neighbor()
    {
        _node.Connect(Bob, Cid);
        _node.Publish([1]);
        _node.Now += TimeSpan.FromSeconds(0.5);
        _node.Receive(Bob, Payload(Far, 1));
        _node.Receive(Cid, Payload(Far, 2));
        _node.Disconnect(Bob);
        _node.Publish([2]);
        _node.Now += TimeSpan.FromSeconds(0.5);

        Assert.Empty(_node.Feed(new BroadcastInput.NeighborUp(Ann)).ExceptTimer(out var due));
        Assert.Equal([Id(Far, 1), Id(Self, 2)], AnnouncedTo(Ann, _node.Fire(due)).Select(announced => announced.Id));
    }

    [Fact]
    public void Messages_from_a_non_neighbor_are_violations_but_its_payloads_are_delivered()
    {
        var report = Violation(BroadcastViolation.NotANeighbor, Ann);
        var payload = Payload(Far);
        Assert.Equal([report, Delivered(Ann, payload)], _node.Receive(Ann, payload));
        Assert.All([IHave(Id(Bob)), Graft(Id(Far)), Prune, payload], message => Assert.Equal([report], _node.Receive(Ann, message)));
    }

    [Fact]
    public void Invalid_messages_are_violations_and_change_nothing()
    {
        _node.Connect(Ann, Bob);
        _node.Publish([1]);
        (BroadcastMessage Message, BroadcastViolation Violation)[] wrong =
        [
            (Payload(Far, sequence: 0), BroadcastViolation.Malformed),
            (Payload(Far, hops: 0), BroadcastViolation.Malformed),
            (Payload(Far, hops: 1_001), BroadcastViolation.Malformed),
            (Payload(Far, bytes: (60 * 1024) + 1), BroadcastViolation.Malformed),
            (IHave(Id(Far), Id(Far, 0)), BroadcastViolation.Malformed),
            (IHave([.. Enumerable.Range(1, 201).Select(sequence => Id(Far, (ulong)sequence))]), BroadcastViolation.Malformed),
            (Payload(Self, sequence: 2), BroadcastViolation.OwnBroadcast),
            (IHave(Id(Self, 2)), BroadcastViolation.OwnBroadcast),
        ];

        Assert.All(wrong, one => Assert.Equal([Violation(one.Violation, Ann)], _node.Receive(Ann, one.Message)));
        Assert.Equal([Sent(Ann, Prune)], _node.Receive(Ann, Payload(Self)));
    }

    [Fact]
    public void Oversized_payload_throws_with_its_size_the_limit_and_the_option()
    {
        var node = new BroadcastDriver(new BroadcastOptions { PayloadBytesMax = 10 });

        var exception = Assert.Throws<ArgumentException>(() => node.Publish([.. new byte[11]]));

        Assert.Equal("The payload of 11 bytes exceeds the limit of 10 bytes (PayloadBytesMax).", exception.Message);
        Assert.Equal(
            "StoredBytesMax",
            Assert.Throws<ArgumentOutOfRangeException>(() => new BroadcastCore(new BroadcastOptions { StoredBytesMax = 0 }, Self)).ParamName
        );
    }

    /// <summary>Announces the broadcast from Ann, and returns the timeout after which the core would request it.</summary>
    private TimeSpan GraftTimeoutFor(ulong sequence)
    {
        Assert.Empty(_node.Receive(Ann, IHave(Id(Far, sequence))).ExceptTimer(out _graftTimer));
        return _graftTimer.After;
    }

    private void ReceivePayload(ulong sequence, TimeSpan after)
    {
        _node.Now += after;
        _node.Receive(Ann, Payload(Far, sequence));
    }
}
