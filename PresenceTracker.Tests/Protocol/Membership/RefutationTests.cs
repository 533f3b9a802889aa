using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests how a node responds to reports about itself. A node refutes a suspicion or removal by announcing a higher refutation number. An
/// incarnation identifies one run of a process; a node raises its incarnation to supersede earlier runs at its address. A violation is
/// invalid input from a peer, which the node counts instead of throwing.
/// </summary>
public sealed class RefutationTests
{
    [Fact]
    public void Node_refutes_a_removal_notice_and_sends_a_hello_to_its_sender()
    {
        var driver = WithMembers(B);
        var self = driver.Core.Self.Node;

        var (to, hello) = driver.Receive(new MembershipMessage.RemovalNotice(self, Refutation: 1)).OnlySent<MembershipMessage.Hello>();

        Assert.Equal(("b:1", 2UL, self), (to, hello.Self.Refutation, hello.Self.Node));
    }

    [Fact]
    public void Outdated_suspicion_is_answered_with_the_existing_refutation()
    {
        var driver = WithMembers(B, C);
        var self = driver.Core.Self.Node;
        driver.Receive(UpdateFrom(B, UpdateKind.Suspect, self));
        var refuted = driver.Core.Self;

        var (to, announced) = Assert.Single(driver.Receive(UpdateFrom(C, UpdateKind.Suspect, self)).Sent<MembershipMessage.Announcement>());

        Assert.Equal(("c:1", refuted), (to, announced.Self));
        Assert.Equal(refuted, driver.Core.Self);
    }

    [Fact]
    public void Outdated_removal_notice_is_ignored()
    {
        var driver = WithMembers(B);
        var self = driver.Core.Self.Node;

        Assert.Empty(driver.Receive(new MembershipMessage.RemovalNotice(self, Refutation: 0)));
        Assert.Empty(driver.Receive(new MembershipMessage.RemovalNotice(Node(OwnAddress, counter: 99), Refutation: 5)));
        Assert.Equal(1UL, driver.Core.Self.Refutation);
    }

    [Fact]
    public void Notice_for_another_node_or_with_an_impossible_refutation_is_a_violation()
    {
        var driver = WithMembers(B);
        var self = driver.Core.Self;

        Assert.Equal(
            MembershipViolationKind.MisaddressedNotice,
            driver.Receive(new MembershipMessage.RemovalNotice(Node("c:1", counter: 900), Refutation: 1)).OnlyViolation()
        );
        driver.Receive(new MembershipMessage.RemovalNotice(self.Node, ulong.MaxValue)).OnlyViolation();
        Assert.Equal(self, driver.Core.Self);
    }

    [Fact]
    public void Notice_of_a_higher_incarnation_makes_the_node_raise_its_own_and_notify_all_members()
    {
        var driver = WithMembers(B, C);
        var old = driver.Core.Self.Node;
        var raised = Node(OwnAddress, counter: 701, old.Incarnation.ProcessId);

        var effects = driver.Receive(new MembershipMessage.RemovalNotice(Node(OwnAddress, counter: 700), Refutation: 0));

        Assert.Equal([new MembershipEffect.IncarnationRaised(old, raised)], effects.ExceptMessages());
        Assert.Equal(["b:1", "c:1"], effects.ReceiversOf<MembershipMessage.Announcement>());
        Assert.Equal(raised, Assert.Single(effects.Sent<MembershipMessage.Hello>()).Message.Self.Node);
        Assert.Equal(4, effects.Count);
    }

    [Fact]
    public void Node_stops_if_another_process_has_its_address_and_all_members_are_silent()
    {
        var driver = WithMembers(B);

        // The transport repeats the report on each attempt to reach the peer.
        var effects = new List<MembershipEffect>();
        for (var second = 0; second < 10; second++)
        {
            effects.AddRange(driver.Feed(new MembershipInput.AddressTakenOver()));
            effects.AddRange(driver.Advance(Second));
        }

        Assert.Equal(new StopCause.AddressTaken(OwnAddress), effects.CauseOfStop());
    }

    [Fact]
    public void Node_keeps_running_if_its_members_fail_just_after_reporting_an_address_conflict()
    {
        var driver = WithMembers(B);

        driver.Feed(new MembershipInput.AddressTakenOver());

        Assert.Null(driver.Advance(TimeSpan.FromSeconds(30)).CauseOfStop());
    }

    [Fact]
    public void Node_ignores_a_reported_address_conflict_if_members_keep_responding()
    {
        var driver = WithMembers(B);

        Assert.Null(driver.Feed(new MembershipInput.AddressTakenOver()).CauseOfStop());
        Assert.Null(driver.AdvanceRefuting(TimeSpan.FromSeconds(30), B).CauseOfStop());
        Assert.Null(driver.Advance(TimeSpan.FromSeconds(30)).CauseOfStop());
        Assert.Equal(MemberState.Down, driver.StateOf(B.Address));
    }

    [Fact]
    public void Node_stops_if_one_process_forces_it_to_raise_its_incarnation_three_times_in_a_minute()
    {
        var driver = WithMembers(B);

        Assert.Null(ForceRaise(driver, processId: 9));
        driver.Advance(TimeSpan.FromSeconds(30));
        Assert.Null(ForceRaise(driver, processId: 9));
        driver.Advance(TimeSpan.FromSeconds(29));

        Assert.Equal(new StopCause.AddressTaken(OwnAddress), ForceRaise(driver, processId: 9));
        Assert.Empty(driver.Advance(TimeSpan.FromMinutes(1)));
    }

    [Theory]
    [InlineData(31, 9UL, 9UL, 9UL)]
    [InlineData(1, 9UL, 10UL, 11UL)]
    public void Node_keeps_running_if_forced_raises_are_infrequent_or_caused_by_different_processes(
        int secondsBetween,
        ulong first,
        ulong second,
        ulong third
    )
    {
        var driver = WithMembers(B);
        foreach (var processId in new[] { first, second, third })
        {
            Assert.Null(ForceRaise(driver, processId));
            driver.Advance(TimeSpan.FromSeconds(secondsBetween));
        }

        driver.Receive(Hello(D));
        Assert.Equal(MemberState.Up, driver.StateOf("d:1"));
    }

    [Fact]
    public void Message_from_another_process_at_the_local_address_is_a_violation_and_raises_the_incarnation()
    {
        var driver = WithMembers(B);

        var effects = driver.Receive(Announcement(Node(OwnAddress, counter: 700)));

        Assert.Equal(MembershipViolationKind.AddressClaimed, effects[..1].OnlyViolation());
        Assert.Equal(701UL, Assert.IsType<MembershipEffect.IncarnationRaised>(effects[1]).Node.Incarnation.Counter);
        Assert.Equal("b:1", effects[2..].OnlySent<MembershipMessage.Announcement>().To);
    }

    private static StopCause? ForceRaise(CoreDriver driver, ulong processId)
    {
        var above = driver.Core.Self.Node.Incarnation.Counter + 1;
        return driver.Receive(new MembershipMessage.RemovalNotice(Node(OwnAddress, above, processId), Refutation: 0)).CauseOfStop();
    }
}
