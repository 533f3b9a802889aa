namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>Node 1 reads a group, and is notified whenever it may have missed messages of node 0. On virtual time.</summary>
public sealed class MessageNoticeTests
{
    private const ulong Group = 7;

    private readonly DeliveryWorld _world = new(count: 2, seed: 1, new DeliveryOptions { QueueBytesMax = 50_000 });

    private NodeId Sender => _world.Nodes[0];

    [Theory]
    [InlineData(true, LeaveReason.NodeDown, 1)]
    [InlineData(false, LeaveReason.NodeDown, 1)]
    [InlineData(false, LeaveReason.NodeLeft, 2)]
    public void A_lost_sender_causes_one_notice_unless_it_turns_out_to_have_run_on(bool isReplacedAtOnce, LeaveReason reason, int notices)
    {
        Listen();
        _world.Partition(0, 1);
        _world.Send(from: 0, bytes: 100, group: Group);

        if (!isReplacedAtOnce)
            _world.Tell(1, new MembershipEffect.NodeDown(Sender));
        _world.Tell(1, new MembershipEffect.NodeRemoved(Sender, reason));
        _world.Run(TimeSpan.FromSeconds(2));

        Assert.Equal(notices, _world.GapsOf(1));
    }

    [Fact]
    public void A_queue_that_overflows_in_a_short_outage_causes_a_notice()
    {
        Listen();
        _world.Partition(0, 1);
        _world.Tell(0, new MembershipEffect.NodeSuspected(_world.Nodes[1]));
        for (var i = 0; i < 100; i++)
            _world.Send(from: 0, bytes: 10_000, group: Group);

        _world.Heal();
        _world.Tell(0, new MembershipEffect.NodeTrusted(_world.Nodes[1]));
        _world.Run();

        Assert.InRange(_world.Arrived[0, 1], 1, 99);
        Assert.Equal(1, _world.GapsOf(1));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_sender_that_stops_causes_a_notice_only_if_it_left_messages_behind(bool isPartitioned, int notices)
    {
        Listen();
        if (isPartitioned)
            _world.Partition(0, 1);
        _world.Send(from: 0, bytes: 100, group: Group);
        _world.Drain(node: 0);
        _world.Run();

        _world.Tell(1, new MembershipEffect.NodeRemoved(Sender, LeaveReason.NodeLeft));
        _world.Run();

        Assert.Equal((1 - notices, notices), (_world.Arrived[0, 1], _world.GapsOf(1)));
    }

    [Fact]
    public void A_join_that_the_sender_learns_of_too_late_causes_a_notice()
    {
        _world.ConnectAll();
        _world.Partition(0, 1);
        _world.Join(node: 1, Group);
        _world.Run(TimeSpan.FromSeconds(1.5));
        Assert.Empty(_world.Waiting);
        _world.Send(from: 0, bytes: 100, group: Group);

        _world.Heal();
        _world.Run();

        Assert.Equal((0, 1), (_world.Arrived[0, 1], _world.GapsOf(1)));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void Meeting_a_node_causes_a_notice_only_if_it_has_published_before(bool hasPublished, int notices)
    {
        _world.Join(node: 1, Group);
        if (hasPublished)
            _world.Send(from: 0, bytes: 100, group: Group);

        _world.ConnectAll();

        Assert.Equal(notices, _world.GapsOf(1));
    }

    [Fact]
    public void A_leave_that_overtakes_the_last_frame_causes_no_notice_and_does_not_fail_a_barrier()
    {
        Listen();
        var barrier = _world.Barrier(node: 1);
        _world.Drain(node: 0);

        _world.Tell(1, new MembershipEffect.NodeRemoved(Sender, LeaveReason.NodeLeft));
        _world.Run(TimeSpan.FromMilliseconds(10));
        Assert.Empty(_world.Found[barrier]);
        _world.Run();

        Assert.Equal(0, _world.GapsOf(1));
    }

    [Fact]
    public void A_barrier_fails_after_four_seconds_without_a_reply()
    {
        Listen();
        var barrier = _world.Barrier(node: 1);

        _world.Run(TimeSpan.FromSeconds(3.9));
        Assert.Empty(_world.Found);
        _world.Run(TimeSpan.FromSeconds(0.4));

        Assert.Equal([Sender], _world.Found[barrier]);
    }

    [Theory]
    [InlineData(59, false)]
    [InlineData(60, true)]
    public void A_barrier_passes_once_a_sender_has_been_down_for_a_minute(int seconds, bool passes)
    {
        Listen();
        _world.Tell(1, new MembershipEffect.NodeDown(Sender));
        _world.Run(TimeSpan.FromSeconds(seconds));

        var barrier = _world.Barrier(node: 1);
        _world.Run();

        Assert.Equal(passes, _world.Found[barrier] is []);
    }

    /// <summary>Node 2 may not have seen the return yet. A client that it moves to node 1 would miss the notices of both.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sender_that_was_presumed_dead_causes_a_notice_when_it_returns_and_barriers_get_no_reply_for_10_seconds(bool isRemoved)
    {
        var world = new DeliveryWorld(count: 3, seed: 1);
        world.ConnectAll();
        world.Tell(1, new MembershipEffect.NodeDown(world.Nodes[0]));
        if (isRemoved)
            world.Tell(1, new MembershipEffect.NodeRemoved(world.Nodes[0], LeaveReason.NodeDown));
        world.Run(TimeSpan.FromSeconds(60));

        world.AddPeer(1, 0);
        world.Run(TimeSpan.FromSeconds(9.9));
        world.AskBarrier(node: 1, from: 2);
        world.Run(TimeSpan.FromSeconds(0.2));
        Assert.Equal((2, 0), (world.GapsOf(1), world.BarrierReplies));

        world.AskBarrier(node: 1, from: 2);
        world.Run(TimeSpan.FromSeconds(0.2));
        Assert.Equal(1, world.BarrierReplies);
    }

    private void Listen()
    {
        _world.ConnectAll();
        _world.Join(node: 1, Group);
        _world.Run();
    }
}
