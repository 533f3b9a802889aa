using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests how often a node sends a hello (a handshake request) to addresses that do not respond. Addresses in the slow rotation share one
/// periodic hello. An incarnation identifies one run of a process at an address. A shard starts a new epoch each time it restarts.
/// </summary>
public sealed class PeerContactTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);

    [Fact]
    public void Silent_addresses_are_contacted_every_second_for_an_hour_and_then_in_a_slow_rotation()
    {
        var driver = Started("b:1", "c:1", "d:1");

        // The first hello was sent at startup and is not counted.
        var contacted = ContactedIn(driver, TimeSpan.FromHours(1) - Tick);
        Assert.Equal(3599, contacted.Count(address => address == "b:1"));
        Assert.Equal(3599, contacted.Count(address => address == "c:1"));

        Assert.Equal(["b:1"], ContactedIn(driver, Tick));
        Assert.Equal(["c:1", "d:1", "b:1", "c:1"], ContactedIn(driver, TimeSpan.FromSeconds(40)));
        Assert.Equal(8640, ContactedIn(driver, TimeSpan.FromHours(24)).Length);
    }

    [Fact]
    public void Unknown_later_epoch_of_a_member_triggers_a_handshake()
    {
        var driver = WithMembers(B);
        driver.AdvanceRefuting(TimeSpan.FromSeconds(10), B);

        Assert.Empty(ReportReplica(B, epoch: 0));
        Assert.Empty(ReportReplica(Node("b:1", counter: 4), epoch: 1));
        Assert.Equal(["b:1"], ReportReplica(B, epoch: 1).ReceiversOf<MembershipMessage.Hello>());

        Assert.Contains(
            new MembershipEffect.EpochRaised(B, new(3, 1, 10)),
            driver.Receive(Welcome(B) with { Self = Record(B, refutation: 1, new ShardEpoch(Shard: 3, Epoch: 1, CompleteAt: 10)) })
        );
        Assert.Empty(ReportReplica(B, epoch: 1));

        List<MembershipEffect> ReportReplica(NodeId node, int epoch) =>
            driver.Feed(new MembershipInput.UnknownReplicaSeen(new ReplicaId(node, 3, epoch)));
    }

    [Fact]
    public void Removed_node_is_contacted_every_second_even_if_it_is_not_a_seed()
    {
        var driver = WithMembers(B);
        driver.AdvanceRefuting(TimeSpan.FromHours(2), B);
        driver.Advance(TimeSpan.FromMinutes(20) + TimeSpan.FromSeconds(9));
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));

        Assert.Equal(Enumerable.Repeat("b:1", 5), ContactedIn(driver, TimeSpan.FromSeconds(5)));
    }

    [Fact]
    public void Node_that_left_gracefully_is_contacted_only_in_the_slow_rotation()
    {
        var driver = WithMembers(B);
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Equal(6, ContactedIn(driver, TimeSpan.FromMinutes(1)).Length);
    }

    [Fact]
    public void Seed_that_left_gracefully_is_contacted_every_second()
    {
        var driver = Started("b:1");
        driver.Receive(Welcome(B));
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Equal(5, ContactedIn(driver, TimeSpan.FromSeconds(5)).Length);
    }

    /// <summary>The new node may know members that this node does not, and the slow rotation could take hours to reach it.</summary>
    [Fact]
    public void Hello_from_an_address_in_the_slow_rotation_is_returned_immediately()
    {
        var driver = Started("s:1");
        driver.Join(B);
        driver.Receive(new MembershipMessage.Leaving(B));
        driver.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(["b:1"], driver.Receive(Hello(Node("b:1", counter: 60))).ReceiversOf<MembershipMessage.Hello>());
    }

    [Fact]
    public void Node_listed_in_a_welcome_is_contacted_unless_that_incarnation_has_left()
    {
        var driver = Started("b:1");
        driver.Receive(Hello(C));
        driver.Receive(new MembershipMessage.Leaving(C));
        Assert.Empty(driver.Receive(Welcome(B, knownCounter: 0, C)).Sent<MembershipMessage.Hello>());

        driver.Advance(Second);
        var contacted = driver.Receive(Welcome(B, knownCounter: 0, Node("c:1", counter: 4))).ReceiversOf<MembershipMessage.Hello>();
        Assert.Equal(3, contacted.Concat(ContactedIn(driver, TimeSpan.FromSeconds(3))).Count());
    }

    [Fact]
    public void Slow_rotation_starts_after_the_local_address_and_alternates_with_the_seeds()
    {
        var driver = new CoreDriver(Options("s:1", "t:1") with { SlowContactAfter = Second }, Node("c:1", counter: 100));
        driver.Feed(new MembershipInput.Started());
        foreach (var node in new[] { B, D, E })
        {
            driver.Receive(Hello(node));
            driver.Receive(new MembershipMessage.Leaving(node));
        }

        Assert.Equal(["s:1", "d:1", "t:1", "e:1", "s:1", "b:1", "t:1", "d:1"], ContactedIn(driver, TimeSpan.FromSeconds(71)));
    }

    [Fact]
    public void Hello_is_rejected_as_a_violation_when_the_address_book_is_full_of_live_members()
    {
        var driver = Started(Options() with { AddressesMax = 2 });
        driver.Receive(Hello(B));
        driver.Receive(Hello(C));

        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Hello(D)).OnlyViolation());
        Assert.Null(driver.StateOf("d:1"));
        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Announcement(E)).OnlyViolation());
    }

    [Fact]
    public void Full_address_book_evicts_the_member_that_has_been_down_longest()
    {
        var driver = Started(Options("s:1") with { AddressesMax = 4 });
        var seed = Node("s:1", counter: 1);
        driver.Join(seed, B, C, D);
        foreach (var down in new[] { seed, C, B })
        {
            driver.MarkDown(D, down);
            driver.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.Equal([new MembershipEffect.NodeRemoved(C, LeaveReason.NodeDown), Up(E)], driver.Receive(Hello(E)).ExceptMessages());
        Assert.Equal(MemberState.Down, driver.StateOf("s:1"));
        Assert.Equal(MemberState.Down, driver.StateOf("b:1"));
    }

    [Fact]
    public void Down_member_known_only_through_a_seed_alias_is_not_evicted()
    {
        var driver = Started(Options("alias:1") with { AddressesMax = 2 });
        driver.Receive(Welcome(B) with { Target = "alias:1" });
        driver.Receive(Hello(C));
        driver.MarkDown(C, B);

        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Hello(D)).OnlyViolation());
        Assert.Equal(MemberState.Down, driver.StateOf("b:1"));
    }

    [Fact]
    public void Full_address_book_evicts_the_longest_lost_address_but_never_a_seed()
    {
        var driver = Started(Options("s:1") with { AddressesMax = 4 });
        driver.Join(C, B, D);
        driver.Receive(new MembershipMessage.Leaving(C));
        driver.Advance(Second);
        driver.Receive(new MembershipMessage.Leaving(B));
        driver.Advance(Second);

        driver.Join(E);

        Assert.Equal(MemberState.Up, driver.StateOf("e:1"));
        Assert.Equal(
            ["b:1", "s:1"],
            driver.AdvanceRefuting(TimeSpan.FromMinutes(1), D, E).ReceiversOf<MembershipMessage.Hello>().Distinct().Order()
        );
    }

    private static string[] ContactedIn(CoreDriver driver, TimeSpan span) => driver.Advance(span).ReceiversOf<MembershipMessage.Hello>();
}
