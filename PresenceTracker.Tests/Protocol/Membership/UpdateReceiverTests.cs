using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests how a node applies membership updates from peers. An incarnation identifies one run of a process at an address. A node refutes a
/// suspicion or removal by announcing a higher refutation number. A shard starts a new epoch each time it restarts. A root hash summarizes
/// how much a node has replicated.
/// </summary>
public sealed class UpdateReceiverTests
{
    [Fact]
    public void Ping_is_answered_with_the_local_record()
    {
        var driver = WithMembers(B);

        Assert.Equal(driver.Core.Self, driver.Ping(B, token: 77).Self);
    }

    [Fact]
    public void Idle_root_hash_is_piggybacked_on_probes_and_a_different_one_is_reported()
    {
        var driver = WithMembers(B);
        Assert.Null(driver.Ping(B, root: 7).Root);

        driver.Feed(new MembershipInput.IdleStateHashChanged(7));
        Assert.Equal(7UL, driver.Ping(B, root: 7).Root);
        Assert.Equal(7UL, driver.Ping(B).Root);

        Assert.Equal(
            [new MembershipEffect.StateHashDiffers(B)],
            driver.Receive(new MembershipMessage.Ping(4, Record(B), [], Root: 8)).ExceptMessages()
        );
        Assert.Equal([new MembershipEffect.StateHashDiffers(B)], driver.Receive(new MembershipMessage.Ack(5, Record(B), [], Root: 9)));
        Assert.Equal(7UL, driver.Advance(Second).Sent<MembershipMessage.Ping>()[0].Message.Root);
    }

    [Fact]
    public void Suspect_that_sends_a_message_is_notified_and_is_up_only_after_it_refutes()
    {
        var driver = WithMembers(B, C);
        driver.Receive(UpdateFrom(C, UpdateKind.Suspect, B));

        var (to, announced) = driver.Receive(Announcement(B)).OnlySent<MembershipMessage.Announcement>();
        Assert.Equal(("b:1", new MemberUpdate(B, 1, UpdateKind.Suspect, "c:1")), (to, announced.Updates[0]));

        Assert.Equal([new MembershipEffect.NodeTrusted(B)], driver.Receive(Announcement(B, refutation: 2)));
        Assert.Equal(MemberState.Up, driver.StateOf("b:1"));
    }

    [Fact]
    public void Down_node_is_notified_in_every_response_and_returns_after_it_refutes()
    {
        var driver = WithMembers(B, C);
        Assert.Equal([new MembershipEffect.NodeSuspected(B), new MembershipEffect.NodeDown(B)], driver.MarkDown(C, B));
        var down = new MemberUpdate(B, 1, UpdateKind.Down);

        Assert.Equal(down, driver.Ping(B).Updates[0]);
        var contacted = driver.Receive(Hello(B));
        Assert.Single(contacted.Sent<MembershipMessage.Welcome>());
        Assert.Equal(down, Assert.Single(contacted.Sent<MembershipMessage.Announcement>()).Message.Updates[0]);
        Assert.Equal(down, driver.Receive(Welcome(B)).OnlySent<MembershipMessage.Announcement>().Message.Updates[0]);

        Assert.Equal([new MembershipEffect.NodeReturned(Record(B, refutation: 2))], driver.Receive(Announcement(B, refutation: 2)));
    }

    [Theory]
    [InlineData(UpdateKind.Suspect)]
    [InlineData(UpdateKind.Down)]
    internal void Node_refutes_its_own_suspicion_to_the_sender_and_gossips_the_refutation(UpdateKind kind)
    {
        var driver = WithMembers(B, C);
        var self = driver.Core.Self.Node;

        AssertRefuted();
        Assert.Contains(new MemberUpdate(self, 2, UpdateKind.Alive), driver.Ping(C).Updates);

        // A repeated suspicion means that the sender missed the refutation, so it is sent again.
        AssertRefuted();

        void AssertRefuted()
        {
            var (to, announcement) = driver.Receive(UpdateFrom(B, kind, self)).OnlySent<MembershipMessage.Announcement>();
            Assert.Equal(("b:1", 2UL), (to, announcement.Self.Refutation));
        }
    }

    [Fact]
    public void Report_that_the_local_node_has_left_is_a_violation_and_is_ignored()
    {
        var driver = WithMembers(B);

        Assert.Equal(
            MembershipViolationKind.MisaddressedNotice,
            driver.Receive(UpdateFrom(B, UpdateKind.Left, driver.Core.Self.Node)).OnlyViolation()
        );
        Assert.Equal(1UL, driver.Core.Self.Refutation);
    }

    [Fact]
    public void Higher_refutation_wins_and_the_worse_state_wins_a_tie()
    {
        var driver = WithMembers(B, C);

        Assert.Equal([new MembershipEffect.NodeSuspected(B), new MembershipEffect.NodeDown(B)], driver.MarkDown(C, B, refutation: 3));
        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Suspect, B, refutation: 3)));
        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Alive, B, refutation: 3)));
        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Alive, B, refutation: 2)));

        Assert.Collection(
            driver.Receive(UpdateFrom(C, UpdateKind.Suspect, B, refutation: 4)),
            effect => Assert.IsType<MembershipEffect.NodeReturned>(effect),
            effect => Assert.Equal(new MembershipEffect.NodeSuspected(B), effect)
        );
        Assert.Equal([new MembershipEffect.NodeTrusted(B)], driver.Receive(UpdateFrom(C, UpdateKind.Alive, B, refutation: 5)));
    }

    [Fact]
    public void Update_about_another_incarnation_changes_no_member_but_can_start_a_handshake()
    {
        var driver = WithMembers(B, C);

        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Down, Node("b:1", counter: 4))));
        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Suspect, Node("b:1", counter: 4))));
        Assert.Empty(driver.Receive(UpdateFrom(C, UpdateKind.Down, Node("b:1", counter: 6))));

        driver.Advance(Second);
        Assert.Equal(
            "b:1",
            driver.Receive(UpdateFrom(C, UpdateKind.Alive, Node("b:1", counter: 6))).OnlySent<MembershipMessage.Hello>().To
        );
        Assert.Equal(B, driver.Core.Members[0].Node);
    }

    [Fact]
    public void Node_reported_by_a_peer_becomes_a_member_only_after_its_own_handshake()
    {
        var driver = WithMembers(B);

        Assert.Equal("c:1", driver.Receive(UpdateFrom(B, UpdateKind.Alive, C)).OnlySent<MembershipMessage.Hello>().To);
        Assert.Null(driver.StateOf("c:1"));
        Assert.Contains(Up(C), driver.Receive(Welcome(C)));
    }

    [Fact]
    public void Joins_and_leaves_are_gossiped()
    {
        var driver = WithMembers(B);
        driver.Receive(Hello(C));
        Assert.Contains(new MemberUpdate(C, 1, UpdateKind.Alive), driver.Ping(B).Updates);

        driver.Receive(new MembershipMessage.Leaving(C));
        Assert.Contains(new MemberUpdate(C, 0, UpdateKind.Left), driver.Ping(B).Updates);
    }

    [Fact]
    public void Gossiped_leave_removes_the_member_and_is_repeated_to_a_node_that_missed_it()
    {
        var driver = WithMembers(B, C);
        Assert.Equal([new MembershipEffect.NodeRemoved(C, LeaveReason.NodeLeft)], driver.Receive(UpdateFrom(B, UpdateKind.Left, C)));
        driver.DrainUpdates(B);

        Assert.Empty(driver.Receive(UpdateFrom(B, UpdateKind.Suspect, C)));
        Assert.Equal([new MemberUpdate(C, 0, UpdateKind.Left)], driver.Ping(B).Updates.ToArray());
    }

    [Fact]
    public void Message_from_an_unknown_address_triggers_at_most_one_hello_per_second()
    {
        var driver = Started();

        var (to, hello) = driver.Receive(Announcement(B)).OnlySent<MembershipMessage.Hello>();
        Assert.Equal(("b:1", "b:1"), (to, hello.Target));
        Assert.Empty(driver.Receive(Announcement(B)));
        Assert.Empty(driver.Core.Members);
    }

    [Fact]
    public void Message_from_an_earlier_incarnation_gets_a_notice_and_does_not_clear_a_suspicion()
    {
        var driver = WithMembers(B);

        Assert.Equal([new MembershipEffect.NodeSuspected(B)], driver.Advance(TimeSpan.FromSeconds(4)).ExceptMessages());
        Assert.Equal(
            [Sent("b:1", new MembershipMessage.RemovalNotice(B, Refutation: 0))],
            driver.Receive(Announcement(Node("b:1", counter: 4), refutation: 9))
        );
        Assert.Equal(MemberState.Suspect, driver.StateOf("b:1"));
    }

    [Fact]
    public void Later_incarnation_replaces_the_earlier_one_only_through_a_handshake()
    {
        var latest = Node("b:1", counter: 60);
        var driver = WithMembers(B);

        Assert.Empty(driver.Receive(Announcement(latest)).ExceptMessages());
        Assert.Equal(
            [new MembershipEffect.NodeRemoved(B, LeaveReason.NodeDown), Up(latest)],
            driver.Receive(Welcome(latest)).ExceptMessages()
        );
    }

    [Fact]
    public void The_same_process_under_a_higher_counter_is_renamed_and_not_removed()
    {
        var (old, latest) = (Node("b:1", counter: 50, processId: 7), Node("b:1", counter: 60, processId: 7));
        var driver = WithMembers(old);
        var announcement = Announcement(latest, refutation: 1, new ShardEpoch(Shard: 2, Epoch: 1, CompleteAt: 30));

        Assert.Equal([new MembershipEffect.NodeRenamed(old, announcement.Self)], driver.Receive(announcement));
        Assert.Empty(driver.Receive(Announcement(old)));
        Assert.Equal(latest, Assert.Single(driver.Core.Members).Node);
    }

    [Fact]
    public void New_epoch_is_reported_once_and_a_lower_epoch_is_ignored()
    {
        var driver = WithMembers(B);

        Assert.Equal(
            [new MembershipEffect.EpochRaised(B, new(1, 2, 10)), new MembershipEffect.EpochRaised(B, new(3, 1, 0))],
            driver.Receive(
                Announcement(
                    B,
                    refutation: 1,
                    new ShardEpoch(Shard: 1, Epoch: 2, CompleteAt: 10),
                    new ShardEpoch(Shard: 3, Epoch: 1, CompleteAt: 0)
                )
            )
        );
        Assert.Empty(
            driver.Receive(
                Announcement(
                    B,
                    refutation: 1,
                    new ShardEpoch(Shard: 1, Epoch: 1, CompleteAt: 99),
                    new ShardEpoch(Shard: 3, Epoch: 1, CompleteAt: 99)
                )
            )
        );
        Assert.Empty(driver.Receive(Announcement(B)));
    }

    [Fact]
    public void A_new_epoch_of_a_down_node_is_reported_before_its_return()
    {
        var driver = WithMembers(B);
        driver.Advance(TimeSpan.FromSeconds(10));

        Assert.Collection(
            driver.Receive(Announcement(B, refutation: 2, new ShardEpoch(Shard: 1, Epoch: 2, CompleteAt: 10))),
            effect => Assert.Equal(new MembershipEffect.EpochRaised(B, new(1, 2, 10)), effect),
            effect => Assert.Equal([new(1, 2, 10)], Assert.IsType<MembershipEffect.NodeReturned>(effect).Node.Epochs.ToArray())
        );
    }

    [Fact]
    public void New_local_epoch_is_announced_to_every_member_immediately()
    {
        var driver = WithMembers(B, C);

        var effects = driver.Feed(new MembershipInput.ShardEpochCompleted(new ShardEpoch(Shard: 7, Epoch: 1, CompleteAt: 12)));

        Assert.Equal(["b:1", "c:1"], effects.ReceiversOf<MembershipMessage.Announcement>());
        Assert.Equal(2, effects.Count);
        Assert.Equal([new(7, 1, 12)], driver.Core.Self.Epochs.ToArray());
        Assert.Throws<ArgumentException>(() =>
            driver.Feed(new MembershipInput.ShardEpochCompleted(new ShardEpoch(Shard: 8, Epoch: 1, CompleteAt: 0)))
        );
        Assert.Throws<ArgumentException>(() =>
            driver.Feed(new MembershipInput.ShardEpochCompleted(new ShardEpoch(Shard: 0, Epoch: 0, CompleteAt: 0)))
        );
    }

    [Fact]
    public void Stale_timers_are_ignored()
    {
        var driver = WithMembers(B);
        MembershipTimer[] stale =
        [
            new MembershipTimer.PeriodOver(99),
            new MembershipTimer.ProbeOverdue(99),
            new MembershipTimer.RelayOverdue(99),
            new MembershipTimer.SuspicionOver(99, B),
            new MembershipTimer.ContactDue(99),
            new MembershipTimer.FirstContactOver(99),
        ];

        Assert.All(stale, timer => Assert.Empty(driver.Feed(new MembershipInput.TimerFired(timer))));
    }
}
