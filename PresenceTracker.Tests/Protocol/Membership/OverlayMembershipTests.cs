using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests failure detection in a large cluster, where overlay neighbors probe each other and broadcast the results. An accuser is a node
/// whose own probe of a member has failed. A refutation is a suspected node's proof that it is alive.
/// </summary>
public sealed class OverlayMembershipTests
{
    private static readonly NodeId[] All = [B, C, D, E, F];

    [Fact]
    public void Neighbors_are_probed_every_period_and_one_more_member_every_tenth_period()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        driver.Feed(new MembershipInput.NeighborsChanged([B, C]));
        driver.AdvanceRefuting(Second, All);

        var probed = new List<string>();
        for (var period = 0; period < 40; period++)
        {
            var seen = driver.AdvanceAcking(Second, All).ReceiversOf<MembershipMessage.Ping>();
            Assert.Equal(["b:1", "c:1"], seen.Where(to => to is "b:1" or "c:1").Distinct().Order());
            probed.AddRange(seen);
        }

        Assert.InRange(probed.Count(to => to == "b:1"), 40, 44);
        Assert.InRange(probed.Count(to => to is not ("b:1" or "c:1")), 1, 4);
    }

    [Fact]
    public void Extra_member_is_probed_in_each_of_the_ten_periods_after_a_failure()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        driver.Feed(new MembershipInput.NeighborsChanged([B]));
        driver.Receive(UpdateFrom(B, UpdateKind.Suspect, C));
        driver.MarkDown(B, C);
        Assert.Equal(MemberState.Down, driver.StateOf("c:1"));

        // One in four extra probes picks the neighbor, and is not counted here.
        Assert.InRange(OthersProbedIn(10 * Second), 7, 9);
        Assert.InRange(OthersProbedIn(20 * Second), 1, 3);

        int OthersProbedIn(TimeSpan span) => driver.AdvanceAcking(span, All).ReceiversOf<MembershipMessage.Ping>().Count(to => to != "b:1");
    }

    [Fact]
    public void New_neighbor_is_notified_once_of_all_down_members()
    {
        var dead = Enumerable.Range(0, 20).Select(number => Node($"x{number}:1", counter: 9)).ToArray();
        var driver = WithMembersAndNoPendingUpdates([.. All, .. dead]);
        driver.Feed(new MembershipInput.NeighborsChanged([B]));
        driver.AdvanceRefuting(2 * Second, All);
        foreach (var node in dead)
            driver.MarkDown(B, node);

        Assert.Equal(dead.Select(node => node.Address).Order(StringComparer.Ordinal), AccusationsSentToC(neighbors: [B, C]));
        Assert.Empty(AccusationsSentToC(neighbors: [C]));

        IEnumerable<string> AccusationsSentToC(ImmutableArray<NodeId> neighbors) =>
            driver
                .Feed(new MembershipInput.NeighborsChanged(neighbors))
                .Concat(driver.Advance(Second))
                .Sent<MembershipMessage.Announcement>()
                .Where(sent => sent.To == "c:1")
                .SelectMany(sent => sent.Message.Updates)
                .Where(update => update.Kind == UpdateKind.Suspect && update.Accuser == OwnAddress && dead.Contains(update.Node))
                .Select(update => update.Node.Address)
                .Order(StringComparer.Ordinal);
    }

    [Fact]
    public void Returned_member_is_notified_of_earlier_failures_when_it_becomes_a_neighbor()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        driver.Feed(new MembershipInput.NeighborsChanged([B]));
        driver.MarkDown(B, D);
        driver.MarkDown(B, C);
        driver.Receive(new MembershipMessage.Announcement(Record(C, refutation: 2), []));
        Assert.Equal(MemberState.Up, driver.StateOf("c:1"));
        driver.AdvanceRefuting(3 * Second, B, C, E, F);

        Assert.Contains(
            driver.Feed(new MembershipInput.NeighborsChanged([B, C])).Concat(driver.Advance(Second)).Sent<MembershipMessage.Announcement>(),
            sent => sent.To == "c:1" && sent.Message.Updates.Contains(new MemberUpdate(D, 1, UpdateKind.Suspect, OwnAddress))
        );
    }

    [Fact]
    public void Silent_neighbor_is_probed_through_its_own_neighbors_and_the_suspicion_is_broadcast_once()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        driver.Feed(new MembershipInput.NeighborsChanged([B]));
        driver.Receive(new MembershipMessage.Ack(NextProbeOf(driver, B), Record(B), [], Neighbors: ["a:1", "e:1", "f:1"]));
        NextProbeOf(driver, B);

        Assert.Equal(
            ["e:1", "f:1"],
            driver.Advance(TimeSpan.FromMilliseconds(500)).ReceiversOf<MembershipMessage.PingRequest>().Order(StringComparer.Ordinal)
        );
        Assert.Equal(
            [new MemberUpdate(B, 1, UpdateKind.Suspect, OwnAddress)],
            Broadcast(driver, driver.Advance(TimeSpan.FromMilliseconds(500)))
        );
        Assert.Empty(Broadcast(driver, driver.Advance(2 * Second)));
    }

    [Fact]
    public void Only_accusers_broadcast_that_a_member_is_down()
    {
        var accuser = Accuser();
        Assert.Empty(Broadcast(accuser, accuser.Receive(UpdateFrom(C, UpdateKind.Suspect, B))));
        Assert.Empty(Broadcast(accuser, accuser.Receive(UpdateFrom(D, UpdateKind.Suspect, B))));
        Assert.Contains(new MemberUpdate(B, 1, UpdateKind.Down), Broadcast(accuser, accuser.Advance(30 * Second)));

        var observer = WithMembersAndNoPendingUpdates(All);
        observer.Feed(new MembershipInput.NeighborsChanged([C]));
        var effects = observer.Receive(UpdateFrom(C, UpdateKind.Suspect, B));

        // Finish before the extra probe of the tenth period, which could make this node an accuser.
        effects.AddRange(observer.AdvanceRefuting(4 * Second, C, D, E, F));
        effects.AddRange(observer.Receive(UpdateFrom(D, UpdateKind.Suspect, B)));
        effects.AddRange(observer.Receive(UpdateFrom(E, UpdateKind.Suspect, B)));
        effects.AddRange(observer.AdvanceRefuting(TimeSpan.FromMilliseconds(100), C, D, E, F));
        Assert.Equal(MemberState.Down, observer.StateOf("b:1"));
        Assert.Empty(Broadcast(observer, effects));
    }

    [Fact]
    public void Accuser_broadcasts_a_failure_even_if_another_node_declared_it_first()
    {
        var accuser = Accuser();

        Assert.Equal([new MemberUpdate(B, 1, UpdateKind.Down)], Broadcast(accuser, accuser.Receive(UpdateFrom(C, UpdateKind.Down, B))));
    }

    [Fact]
    public void Refutation_is_broadcast_only_in_the_overlay()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        Assert.Empty(Broadcast(driver, driver.Receive(UpdateFrom(B, UpdateKind.Suspect, driver.Core.Self.Node))));

        driver.Feed(new MembershipInput.NeighborsChanged([B]));
        var effects = driver.Receive(UpdateFrom(B, UpdateKind.Suspect, driver.Core.Self.Node, driver.Core.Self.Refutation));
        Assert.Equal([new MemberUpdate(driver.Core.Self.Node, driver.Core.Self.Refutation, UpdateKind.Alive)], Broadcast(driver, effects));
    }

    [Fact]
    public void Acks_list_the_neighbors_and_updates_are_gossiped_only_to_them()
    {
        var driver = WithMembersAndNoPendingUpdates(All);
        driver.Feed(new MembershipInput.NeighborsChanged([C, E]));
        Assert.Equal(["c:1", "e:1"], driver.Ping(B).Neighbors.ToArray());

        driver.Receive(UpdateFrom(B, UpdateKind.Alive, D, refutation: 3));

        var recipients = driver.AdvanceAcking(TimeSpan.FromMilliseconds(200), All).ReceiversOf<MembershipMessage.Announcement>().ToList();
        Assert.NotEmpty(recipients);
        Assert.Subset(new HashSet<string>(["c:1", "e:1"]), new HashSet<string>(recipients));
    }

    /// <summary>Creates a node whose probe of its only neighbor, B, has failed.</summary>
    private static CoreDriver Accuser()
    {
        var accuser = WithMembersAndNoPendingUpdates(All);
        accuser.Feed(new MembershipInput.NeighborsChanged([B]));
        NextProbeOf(accuser, B);
        accuser.Advance(Second);
        return accuser;
    }

    /// <summary>Returns the broadcast updates, and asserts that each announcement carries this node's record.</summary>
    private static IEnumerable<MemberUpdate> Broadcast(CoreDriver driver, IEnumerable<MembershipEffect> effects)
    {
        var announcements = effects.OfType<MembershipEffect.Broadcast>().Select(broadcast => broadcast.Announcement).ToList();
        Assert.All(announcements, announcement => Assert.Equal(driver.Core.Self, announcement.Self));
        return announcements.SelectMany(announcement => announcement.Updates);
    }

    /// <summary>Advances time until the node is probed, and returns the probe's token. Acks the probes of other nodes.</summary>
    private static ulong NextProbeOf(CoreDriver driver, NodeId node)
    {
        for (var step = 0; step <= 3_000; step++)
        {
            foreach (var (to, ping) in driver.Advance(TimeSpan.FromMilliseconds(1)).Sent<MembershipMessage.Ping>())
            {
                if (to == node.Address)
                    return ping.Token;

                driver.Receive(new MembershipMessage.Ack(ping.Token, Record(All.Single(each => each.Address == to)), []));
            }
        }

        throw new InvalidOperationException($"{node} was not probed within three periods");
    }
}
