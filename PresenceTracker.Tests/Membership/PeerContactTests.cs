using static PresenceTracker.Tests.Membership.CoreDriver;

namespace PresenceTracker.Tests.Membership;

public sealed class PeerContactTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);

    [Fact]
    public void An_address_that_does_not_answer_is_greeted_every_second_for_an_hour_and_then_in_turn_with_the_others_for_ever()
    {
        var driver = Started("b:1", "c:1", "d:1");

        // The first was at its start.
        var contacted = ContactedIn(driver, TimeSpan.FromHours(1) - Tick);
        Assert.Equal(3599, contacted.Count(address => address == "b:1"));
        Assert.Equal(3599, contacted.Count(address => address == "c:1"));

        Assert.Equal(["b:1"], ContactedIn(driver, Tick));
        Assert.Equal(["c:1", "d:1", "b:1", "c:1"], ContactedIn(driver, TimeSpan.FromSeconds(40)));
        Assert.Equal(8640, ContactedIn(driver, TimeSpan.FromHours(24)).Length);
    }

    [Fact]
    public void Who_holds_the_last_epoch_of_a_shard_asks_its_node_when_others_hold_a_later_one()
    {
        var driver = With(B);
        driver.AdvanceHearing(TimeSpan.FromSeconds(10), B);

        Assert.Empty(HeardOf(B, epoch: 0));
        Assert.Empty(HeardOf(Node("b:1", 4), epoch: 1));
        Assert.Equal(["b:1"], HeardOf(B, epoch: 1).ReceiversOf<MembershipMessage.Hello>());

        Assert.Contains(
            new MembershipEffect.EpochRaised(B, new(3, 1, 10)),
            driver.Receive(Welcome(B) with { Self = Record(B, 1, new ShardEpoch(3, 1, 10)) })
        );
        Assert.Empty(HeardOf(B, epoch: 1));

        List<MembershipEffect> HeardOf(NodeId node, int epoch) =>
            driver.Give(new MembershipInput.UnknownReplicaSeen(new ReplicaId(node, 3, epoch)));
    }

    [Fact]
    public void A_removed_node_is_greeted_again_every_second_although_it_was_never_a_seed()
    {
        var driver = With(B);
        driver.AdvanceHearing(TimeSpan.FromHours(2), B);
        driver.Advance(TimeSpan.FromMinutes(20) + TimeSpan.FromSeconds(9));
        Assert.Equal(MemberState.Removed, driver.StateOf("b:1"));

        Assert.Equal(Enumerable.Repeat("b:1", 5), ContactedIn(driver, TimeSpan.FromSeconds(5)));
    }

    [Fact]
    public void A_node_that_left_gracefully_is_greeted_only_in_turn_with_the_long_lost()
    {
        var driver = With(B);
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Equal(6, ContactedIn(driver, TimeSpan.FromMinutes(1)).Length);
    }

    [Fact]
    public void A_seed_that_left_gracefully_is_greeted_every_second_because_its_successor_will_be_there()
    {
        var driver = Started("b:1");
        driver.Receive(Welcome(B));
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Equal(5, ContactedIn(driver, TimeSpan.FromSeconds(5)).Length);
    }

    /// <summary>It may have met others that this node has not, and the turn of the long lost may come hours later.</summary>
    [Fact]
    public void Who_comes_to_a_long_lost_address_is_greeted_in_turn_like_anybody()
    {
        var driver = Started("s:1");
        driver.Join(B);
        driver.Receive(new MembershipMessage.Leaving(B));
        driver.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(["b:1"], driver.Receive(Hello(Node("b:1", 60))).ReceiversOf<MembershipMessage.Hello>());
    }

    [Fact]
    public void Of_a_life_that_has_left_hearsay_is_no_news_but_of_any_other_at_its_address_it_is()
    {
        var driver = Started("b:1");
        driver.Receive(Hello(C));
        driver.Receive(new MembershipMessage.Leaving(C));
        Assert.Empty(driver.Receive(Welcome(B, 0, C)).Sent<MembershipMessage.Hello>());

        driver.Advance(Second);
        var contacted = driver.Receive(Welcome(B, 0, Node("c:1", 4))).ReceiversOf<MembershipMessage.Hello>();
        Assert.Equal(3, contacted.Concat(ContactedIn(driver, TimeSpan.FromSeconds(3))).Count());
    }

    [Fact]
    public void The_long_lost_are_greeted_from_the_own_address_on_and_every_second_time_a_seed()
    {
        var driver = new CoreDriver(Options("s:1", "t:1") with { SlowGreetingAfter = Second }, Node("c:1", 100));
        driver.Give(new MembershipInput.Started());
        foreach (var node in new[] { B, D, E })
        {
            driver.Receive(Hello(node));
            driver.Receive(new MembershipMessage.Leaving(node));
        }

        Assert.Equal(["s:1", "d:1", "t:1", "e:1", "s:1", "b:1", "t:1", "d:1"], ContactedIn(driver, TimeSpan.FromSeconds(71)));
    }

    [Fact]
    public void When_the_address_book_is_full_of_members_a_further_hello_is_counted_and_not_answered()
    {
        var driver = Started(Options() with { AddressesMax = 2 });
        driver.Receive(Hello(B));
        driver.Receive(Hello(C));

        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Hello(D)).OnlyViolation());
        Assert.Null(driver.StateOf("d:1"));
        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Announcement(E)).OnlyViolation());
    }

    [Fact]
    public void When_there_is_no_other_room_the_member_that_has_been_down_longest_is_removed_for_who_comes()
    {
        var driver = Started(Options("s:1") with { AddressesMax = 4 });
        var seed = Node("s:1", 1);
        driver.Join(seed, B, C, D);
        foreach (var down in new[] { seed, C, B })
        {
            driver.HearDown(D, down);
            driver.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.Equal([new MembershipEffect.NodeRemoved(C, LeaveReason.NodeDown), Up(E)], driver.Receive(Hello(E)).Decisions());
        Assert.Equal(MemberState.Down, driver.StateOf("s:1"));
        Assert.Equal(MemberState.Down, driver.StateOf("b:1"));
    }

    [Fact]
    public void A_member_that_is_down_and_was_known_by_another_spelling_only_has_no_place_to_give()
    {
        var driver = Started(Options("alias:1") with { AddressesMax = 2 });
        driver.Receive(Welcome(B) with { Target = "alias:1" });
        driver.Receive(Hello(C));
        driver.HearDown(C, B);

        Assert.Equal(MembershipViolationKind.TooManyAddresses, driver.Receive(Hello(D)).OnlyViolation());
        Assert.Equal(MemberState.Down, driver.StateOf("b:1"));
    }

    [Fact]
    public void When_the_address_book_is_full_the_address_lost_longest_ago_makes_room_but_never_a_seed()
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
            driver.AdvanceHearing(TimeSpan.FromMinutes(1), D, E).ReceiversOf<MembershipMessage.Hello>().Distinct().Order()
        );
    }

    private static string[] ContactedIn(CoreDriver driver, TimeSpan span) => driver.Advance(span).ReceiversOf<MembershipMessage.Hello>();
}
