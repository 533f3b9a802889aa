using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests removal records, which keep late messages from restoring a removed node. An incarnation identifies one run of a process at an
/// address. A node refutes a suspicion or removal by announcing a higher refutation number.
/// </summary>
public sealed class RemovalTests
{
    [Fact]
    public void Messages_from_a_removed_incarnation_are_answered_with_a_removal_notice()
    {
        var driver = WithRemovedB();
        MembershipMessage[] messages = [Announcement(B), Hello(B), Announcement(B, refutation: 0), Welcome(B)];

        Assert.All(messages, message =>
            Assert.Equal([Sent("b:1", new MembershipMessage.RemovalNotice(B, Refutation: 1))], driver.Receive(message))
        );
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));
    }

    [Fact]
    public void Removed_node_rejoins_with_a_higher_refutation_and_its_older_messages_are_still_rejected()
    {
        var driver = WithRemovedB();

        var effects = driver.Receive(Hello(B, refutation: 2));

        Assert.Equal(Up(B, refutation: 2), effects[0]);
        effects[1..].OnlySent<MembershipMessage.Welcome>();
        Assert.Equal(MemberState.Up, Assert.Single(driver.Core.Members).State);
        driver.Receive(Announcement(B, refutation: 1)).OnlySent<MembershipMessage.RemovalNotice>();
    }

    [Fact]
    public void Refutation_from_a_long_removed_node_restarts_the_frequent_handshake_attempts()
    {
        var driver = WithRemovedB();
        driver.Advance(TimeSpan.FromMinutes(61));

        var effects = driver.Receive(Announcement(B, refutation: 2));
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));
        effects.AddRange(driver.Advance(TimeSpan.FromSeconds(5)));

        Assert.InRange(effects.Sent<MembershipMessage.Hello>().Length, 5, 6);
        Assert.Equal(effects.Count, effects.Sent<MembershipMessage.Hello>().Length);
    }

    [Fact]
    public void Later_incarnation_of_a_removed_node_is_admitted_and_an_earlier_one_gets_the_counter_to_exceed()
    {
        var driver = WithRemovedB();

        Assert.Equal(5UL, driver.Receive(Hello(Node("b:1", counter: 4))).OnlySent<MembershipMessage.Welcome>().Message.KnownCounter);
        Assert.Contains(Up(Node("b:1", counter: 6)), driver.Receive(Hello(Node("b:1", counter: 6))));
    }

    [Fact]
    public void Graceful_leave_removes_the_incarnation_immediately_and_permanently()
    {
        var driver = WithMembers(B);

        Assert.Equal([new MembershipEffect.NodeRemoved(B, LeaveReason.NodeLeft)], driver.Receive(new MembershipMessage.Leaving(B)));
        Assert.Equal(
            [Sent("b:1", new MembershipMessage.RemovalNotice(B, ulong.MaxValue))],
            driver.Receive(Hello(B, refutation: long.MaxValue - 1))
        );
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));
    }

    [Fact]
    public void Leave_of_an_earlier_incarnation_or_an_unknown_node_changes_nothing()
    {
        var driver = WithMembers(B);

        Assert.All([Node("b:1", counter: 4), C, driver.Core.Self.Node], node =>
            Assert.Empty(driver.Receive(new MembershipMessage.Leaving(node)))
        );
        Assert.Equal(B, Assert.Single(driver.Core.Members).Node);
    }

    [Fact]
    public void Leave_of_a_later_incarnation_removes_the_known_one_as_down_and_blocks_both()
    {
        var driver = WithMembers(B);
        var later = Node("b:1", counter: 60);

        Assert.Equal([new MembershipEffect.NodeRemoved(B, LeaveReason.NodeDown)], driver.Receive(new MembershipMessage.Leaving(later)));
        Assert.All([later, B], node =>
            Assert.Equal("b:1", driver.Receive(Announcement(node)).OnlySent<MembershipMessage.RemovalNotice>().To)
        );
    }

    [Fact]
    public void Leaving_node_notifies_every_member_and_then_ignores_all_inputs()
    {
        var driver = WithMembers(B, C);
        var leaving = new MembershipMessage.Leaving(driver.Core.Self.Node);

        Assert.Equal([Sent("b:1", leaving), Sent("c:1", leaving)], driver.Feed(new MembershipInput.LeaveRequested()));
        Assert.Empty(driver.Receive(Announcement(B)));
        Assert.Empty(driver.Receive(Hello(D)));
        Assert.Empty(driver.Advance(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void Removal_records_are_forgotten_after_a_day()
    {
        var driver = WithRemovedB();

        driver.Advance(TimeSpan.FromHours(23.9));
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));
        driver.Advance(TimeSpan.FromHours(0.2));

        Assert.Null(driver.StateOf("b:1"));
    }

    [Fact]
    public void Oldest_removal_record_is_dropped_above_the_limit()
    {
        var records = new RemovalRecords(3, TimeSpan.FromHours(24));
        string[] addresses = ["d:1", "a:1", "c:1", "b:1"];
        for (var i = 0; i < addresses.Length; i++)
        {
            records.Add(new RemovalRecord(Node(addresses[i], counter: 1), 1, LeaveReason.NodeDown, new MonotonicTime(i)));
        }

        Assert.Equal(["a:1", "b:1", "c:1"], records.All.Select(record => record.Node.Address));

        records.Add(new RemovalRecord(Node("a:1", counter: 1), 2, LeaveReason.NodeDown, new MonotonicTime(9)));
        records.Add(new RemovalRecord(Node("e:1", counter: 1), 1, LeaveReason.NodeDown, new MonotonicTime(10)));
        Assert.Equal(["a:1", "b:1", "e:1"], records.All.Select(record => record.Node.Address));
    }

    [Fact]
    public void Removal_record_is_not_replaced_by_a_lower_incarnation_or_refutation()
    {
        var records = new RemovalRecords(3, TimeSpan.FromHours(24));
        var left = new RemovalRecord(Node("a:1", counter: 2), RemovalRecord.Permanent, LeaveReason.NodeLeft, new MonotonicTime(1));
        records.Add(left);

        records.Add(new RemovalRecord(Node("a:1", counter: 2), 7, LeaveReason.NodeDown, new MonotonicTime(2)));
        records.Add(new RemovalRecord(Node("a:1", counter: 1), 9, LeaveReason.NodeDown, new MonotonicTime(3)));

        Assert.Equal(left, Assert.Single(records.All));
    }

    private static CoreDriver WithRemovedB()
    {
        var driver = Started("b:1");
        driver.Receive(Welcome(B));
        driver.Advance(TimeSpan.FromSeconds(9) + TimeSpan.FromMinutes(20));
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));
        return driver;
    }
}
