using static PresenceTracker.Tests.Membership.CoreDriver;

namespace PresenceTracker.Tests.Membership;

/// <summary>Tests failure detection in a large cluster, where overlay neighbors probe each other and broadcast the results.</summary>
public sealed class LinkTests
{
    private static readonly NodeId[] All = [B, C, D, E, F];

    [Fact]
    public void Neighbors_are_probed_every_period_and_one_more_member_every_tenth_period()
    {
        var driver = Settled(All);
        driver.Give(new MembershipInput.NeighborsChanged([B, C]));
        driver.AdvanceHearing(Second, All);

        var probed = new List<string>();
        for (var period = 0; period < 40; period++)
        {
            var seen = driver.AdvanceAnswering(Second, All).ReceiversOf<MembershipMessage.Ping>();
            Assert.Equal(["b:1", "c:1"], seen.Where(to => to is "b:1" or "c:1").Distinct().Order());
            probed.AddRange(seen);
        }

        Assert.InRange(probed.Count(to => to == "b:1"), 40, 44);
        Assert.InRange(probed.Count(to => to is not ("b:1" or "c:1")), 1, 4);
    }

    [Fact]
    public void Extra_member_is_probed_in_each_of_the_ten_periods_after_a_failure()
    {
        var driver = Settled(All);
        driver.Give(new MembershipInput.NeighborsChanged([B]));
        driver.Receive(Told(B, UpdateKind.Suspect, C));
        driver.HearDown(B, C);
        Assert.Equal(MemberState.Down, driver.StateOf("c:1"));

        // One in four extra probes picks the neighbor, and is not counted here.
        Assert.InRange(OthersProbedIn(10 * Second), 7, 9);
        Assert.InRange(OthersProbedIn(20 * Second), 1, 3);

        int OthersProbedIn(TimeSpan span) =>
            driver.AdvanceAnswering(span, All).ReceiversOf<MembershipMessage.Ping>().Count(to => to != "b:1");
    }

    [Fact]
    public void New_neighbor_is_notified_once_of_all_down_members()
    {
        var dead = Enumerable.Range(0, 20).Select(number => Node($"x{number}:1", 9)).ToArray();
        var driver = Settled([.. All, .. dead]);
        driver.Give(new MembershipInput.NeighborsChanged([B]));
        driver.AdvanceHearing(2 * Second, All);
        foreach (var node in dead)
            driver.HearDown(B, node);

        Assert.Equal(dead.Select(node => node.Address).Order(StringComparer.Ordinal), AccusedToC(links: [B, C]));
        Assert.Empty(AccusedToC(links: [C]));

        IEnumerable<string> AccusedToC(ImmutableArray<NodeId> links) =>
            driver
                .Give(new MembershipInput.NeighborsChanged(links))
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
        var driver = Settled(All);
        driver.Give(new MembershipInput.NeighborsChanged([B]));
        driver.HearDown(B, D);
        driver.HearDown(B, C);
        driver.Receive(new MembershipMessage.Announcement(Record(C, refutation: 2), []));
        Assert.Equal(MemberState.Up, driver.StateOf("c:1"));
        driver.AdvanceHearing(3 * Second, B, C, E, F);

        Assert.Contains(
            driver.Give(new MembershipInput.NeighborsChanged([B, C])).Concat(driver.Advance(Second)).Sent<MembershipMessage.Announcement>(),
            sent => sent.To == "c:1" && sent.Message.Updates.Contains(new MemberUpdate(D, 1, UpdateKind.Suspect, OwnAddress))
        );
    }

    [Fact]
    public void Silent_neighbor_is_probed_through_its_own_neighbors_and_the_suspicion_is_broadcast_once()
    {
        var driver = Settled(All);
        driver.Give(new MembershipInput.NeighborsChanged([B]));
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
        Assert.Empty(Broadcast(accuser, accuser.Receive(Told(C, UpdateKind.Suspect, B))));
        Assert.Empty(Broadcast(accuser, accuser.Receive(Told(D, UpdateKind.Suspect, B))));
        Assert.Contains(new MemberUpdate(B, 1, UpdateKind.Down), Broadcast(accuser, accuser.Advance(30 * Second)));

        var hearer = Settled(All);
        hearer.Give(new MembershipInput.NeighborsChanged([C]));
        var effects = hearer.Receive(Told(C, UpdateKind.Suspect, B));

        // Finish before the extra probe of the tenth period, which could make this node an accuser.
        effects.AddRange(hearer.AdvanceHearing(4 * Second, C, D, E, F));
        effects.AddRange(hearer.Receive(Told(D, UpdateKind.Suspect, B)));
        effects.AddRange(hearer.Receive(Told(E, UpdateKind.Suspect, B)));
        effects.AddRange(hearer.AdvanceHearing(TimeSpan.FromMilliseconds(100), C, D, E, F));
        Assert.Equal(MemberState.Down, hearer.StateOf("b:1"));
        Assert.Empty(Broadcast(hearer, effects));
    }

    [Fact]
    public void Accuser_broadcasts_a_failure_even_if_another_node_declared_it_first()
    {
        var accuser = Accuser();

        Assert.Equal([new MemberUpdate(B, 1, UpdateKind.Down)], Broadcast(accuser, accuser.Receive(Told(C, UpdateKind.Down, B))));
    }

    [Fact]
    public void Refutation_is_broadcast_only_in_the_overlay()
    {
        var driver = Settled(All);
        Assert.Empty(Broadcast(driver, driver.Receive(Told(B, UpdateKind.Suspect, driver.Core.Self.Node))));

        driver.Give(new MembershipInput.NeighborsChanged([B]));
        var effects = driver.Receive(Told(B, UpdateKind.Suspect, driver.Core.Self.Node, driver.Core.Self.Refutation));
        Assert.Equal([new MemberUpdate(driver.Core.Self.Node, driver.Core.Self.Refutation, UpdateKind.Alive)], Broadcast(driver, effects));
    }

    [Fact]
    public void Acks_list_the_neighbors_and_updates_are_gossiped_only_to_them()
    {
        var driver = Settled(All);
        driver.Give(new MembershipInput.NeighborsChanged([C, E]));
        Assert.Equal(["c:1", "e:1"], driver.Ping(B).Neighbors.ToArray());

        driver.Receive(Told(B, UpdateKind.Alive, D, refutation: 3));

        var told = driver.AdvanceAnswering(TimeSpan.FromMilliseconds(200), All).ReceiversOf<MembershipMessage.Announcement>().ToList();
        Assert.NotEmpty(told);
        Assert.Subset(new HashSet<string>(["c:1", "e:1"]), new HashSet<string>(told));
    }

    /// <summary>Creates a node whose probe of its only neighbor, B, has failed.</summary>
    private static CoreDriver Accuser()
    {
        var accuser = Settled(All);
        accuser.Give(new MembershipInput.NeighborsChanged([B]));
        NextProbeOf(accuser, B);
        accuser.Advance(Second);
        return accuser;
    }

    /// <summary>Returns the broadcast updates, and asserts that each announcement carries this node's record.</summary>
    private static IEnumerable<MemberUpdate> Broadcast(CoreDriver driver, IEnumerable<MembershipEffect> effects)
    {
        var announcements = effects.OfType<MembershipEffect.Broadcast>().Select(told => told.Announcement).ToList();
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
