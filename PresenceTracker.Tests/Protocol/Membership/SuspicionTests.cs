using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests the timeout and the dissemination of suspicions (SWIM §4.1 and §4.2, Lifeguard §IV-B). An accuser is a node whose own probe of the
/// suspect has failed, and further accusers count as confirmations. A node refutes a suspicion or removal by announcing a higher refutation
/// number.
/// </summary>
public sealed class SuspicionTests
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// With the default settings (Lifeguard's α = 4 and β = 6) and 10 nodes, the timeout is 24 s without confirmations and 4 s with two.
    /// Three nodes are too few to confirm, so they always use the minimum.
    /// </summary>
    [Theory]
    [InlineData(3, 0, 4_000)]
    [InlineData(10, 0, 24_000)]
    [InlineData(10, 1, 11_381)]
    [InlineData(10, 2, 4_000)]
    [InlineData(10, 5, 4_000)]
    [InlineData(50, 2, 6_796)]
    public void Suspicion_timeout_depends_on_the_cluster_size_and_the_confirmations(int nodes, int confirmations, int milliseconds)
    {
        var members = Members(nodes - 1);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0]));
        for (var accuser = 2; accuser < 2 + confirmations; accuser++)
        {
            driver.Receive(UpdateFrom(members[accuser], UpdateKind.Suspect, members[0]));
        }

        driver.AdvanceAcking(TimeSpan.FromMilliseconds(milliseconds) - Millisecond, members);
        Assert.Equal(MemberState.Suspect, driver.StateOf(members[0].Address));
        driver.AdvanceAcking(2 * Millisecond, members);

        Assert.Equal(MemberState.Down, driver.StateOf(members[0].Address));
    }

    [Fact]
    public void Accuser_counts_once_even_if_several_nodes_relay_its_accusation()
    {
        var members = Members(9);
        var driver = WithMembersAndNoPendingUpdates(members);
        foreach (var relay in members[1..])
        {
            driver.Receive(UpdateFrom(relay, UpdateKind.Suspect, members[0], accuser: members[1].Address));
        }

        driver.AdvanceAcking(TimeSpan.FromSeconds(12), members);

        Assert.Equal(MemberState.Suspect, driver.StateOf(members[0].Address));
    }

    [Fact]
    public void Accusations_are_forwarded_only_up_to_the_confirmation_limit()
    {
        var members = Members(9);
        var driver = WithMembersAndNoPendingUpdates(members);
        foreach (var accuser in members[1..4])
        {
            driver.Receive(UpdateFrom(accuser, UpdateKind.Suspect, members[0]));
            Assert.Equal([accuser.Address], GossipedAccusers(driver, members));
        }

        driver.Receive(UpdateFrom(members[4], UpdateKind.Suspect, members[0]));
        Assert.Empty(GossipedAccusers(driver, members));
    }

    [Fact]
    public void Refutation_ends_a_suspicion_and_outdated_reports_do_not_restart_it()
    {
        var members = Members(3);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0]));
        driver.Receive(UpdateFrom(members[2], UpdateKind.Alive, members[0], refutation: 2));
        Assert.Equal(MemberState.Up, driver.StateOf(members[0].Address));

        driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0]));
        driver.Receive(UpdateFrom(members[1], UpdateKind.Down, members[0]));
        Assert.Equal(MemberState.Up, driver.StateOf(members[0].Address));

        driver.AdvanceAcking(TimeSpan.FromMinutes(1), members);
        Assert.Equal(MemberState.Up, driver.StateOf(members[0].Address));
    }

    [Fact]
    public void A_member_that_is_reported_down_has_the_shortest_timeout_to_refute_it()
    {
        var members = Members(9);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Down, members[0]));
        driver.Receive(UpdateFrom(members[2], UpdateKind.Down, members[0]));

        driver.AdvanceAcking((4 * Second) - Millisecond, members);
        Assert.Equal(MemberState.Suspect, driver.StateOf(members[0].Address));
        driver.AdvanceAcking(2 * Millisecond, members);

        Assert.Equal(MemberState.Down, driver.StateOf(members[0].Address));
    }

    /// <summary>This node may have missed a refutation that the other nodes no longer gossip.</summary>
    [Fact]
    public void Suspect_is_notified_directly_before_and_after_the_shortest_timeout()
    {
        var members = Members(9);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0]));

        // Let the ordinary gossip about the suspicion finish, because it may also go to the suspect.
        driver.AdvanceAcking(2 * Second, members);
        Assert.DoesNotContain(
            members[0].Address,
            driver.AdvanceAcking(TimeSpan.FromSeconds(0.9), members).ReceiversOf<MembershipMessage.Announcement>()
        );
        Assert.Contains(members[0].Address, driver.AdvanceAcking(Second, members).ReceiversOf<MembershipMessage.Announcement>());
        Assert.Contains(members[0].Address, driver.Advance(TimeSpan.FromSeconds(1.2)).ReceiversOf<MembershipMessage.Announcement>());
        driver.Receive(Announcement(members[0], refutation: 2));
        Assert.Equal(MemberState.Up, driver.StateOf(members[0].Address));
    }

    /// <summary>The accuser can miss the refutation if the link from the suspect is broken.</summary>
    [Fact]
    public void Missed_refutation_is_sent_to_the_accuser_but_not_to_a_node_that_relays_the_accusation()
    {
        var members = Members(3);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Alive, members[0], refutation: 2));
        driver.AdvanceAcking(TimeSpan.FromSeconds(10), members);

        Assert.Empty(
            driver
                .Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0], accuser: members[2].Address))
                .Sent<MembershipMessage.Announcement>()
        );

        var (receiver, announced) = Assert.Single(
            driver.Receive(UpdateFrom(members[2], UpdateKind.Suspect, members[0])).Sent<MembershipMessage.Announcement>()
        );
        Assert.Equal(members[2].Address, receiver);
        Assert.Equal([new MemberUpdate(members[0], 2, UpdateKind.Alive)], announced.Updates.AsEnumerable());
    }

    /// <summary>The member lists the dead node's presences until this report and its own suspicion timeout have passed.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    [InlineData(700)]
    public void Missed_failures_are_sent_one_contact_interval_after_a_refutation(int offsetMilliseconds)
    {
        var driver = WithMembersAndNoPendingUpdates(B, C, D);
        driver.MarkDown(reporter: D, member: C);
        driver.MarkDown(reporter: D, member: B);
        driver.AdvanceAcking((10 * Second) + (offsetMilliseconds * Millisecond), D);
        driver.Receive(Announcement(B, refutation: 2));

        var before = driver.AdvanceAcking(Second - Millisecond, B, D);
        var after = driver.AdvanceAcking(2 * Millisecond, B, D);

        Assert.DoesNotContain(before.Sent<MembershipMessage.Announcement>(), ReportsFailureToB);
        Assert.Contains(after.Sent<MembershipMessage.Announcement>(), ReportsFailureToB);

        static bool ReportsFailureToB((string To, MembershipMessage.Announcement Message) sent) =>
            sent.To == B.Address && sent.Message.Updates.Any(update => update.Node == C);
    }

    [Fact]
    public void Refutation_is_not_resent_for_a_member_that_has_since_gone_down()
    {
        var members = Members(3);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.MarkDown(members[1], members[0], refutation: 2);
        driver.AdvanceAcking(TimeSpan.FromSeconds(10), members[1..]);

        Assert.Empty(driver.Receive(UpdateFrom(members[2], UpdateKind.Suspect, members[0])).Sent<MembershipMessage.Announcement>());
    }

    /// <summary>
    /// In the overlay of a large cluster, each node has a few neighbors, but accusations are broadcast. Without this rule, every node would
    /// respond.
    /// </summary>
    [Fact]
    public void Only_neighbors_send_a_missed_refutation_to_an_accuser_in_the_overlay()
    {
        var members = Members(3);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Alive, members[0], refutation: 2));
        driver.AdvanceAcking(TimeSpan.FromSeconds(10), members);
        driver.Feed(new MembershipInput.NeighborsChanged([members[1]]));

        Assert.Empty(driver.Receive(UpdateFrom(members[2], UpdateKind.Suspect, members[0])).Sent<MembershipMessage.Announcement>());
        Assert.Equal(
            [members[1].Address],
            driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0])).ReceiversOf<MembershipMessage.Announcement>()
        );
    }

    [Fact]
    public void Local_pause_extends_running_suspicions()
    {
        var members = Members(3);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(UpdateFrom(members[1], UpdateKind.Suspect, members[0]));

        driver.Pause(TimeSpan.FromMinutes(1));
        driver.AdvanceAcking(TimeSpan.FromMilliseconds(900), members);
        Assert.Equal(MemberState.Suspect, driver.StateOf(members[0].Address));
        driver.Receive(Announcement(members[0], refutation: 2));

        Assert.Equal(MemberState.Up, driver.StateOf(members[0].Address));
    }

    [Fact]
    public void Update_is_piggybacked_exactly_up_to_its_transmission_limit()
    {
        var members = Members(9);
        var driver = WithMembersAndNoPendingUpdates(members);
        driver.Receive(new MembershipMessage.Leaving(members[8]));

        Assert.Equal(
            4 * 1,
            Enumerable.Range(0, 20).SelectMany(_ => driver.Ping(members[0]).Updates).Count(update => update.Kind == UpdateKind.Left)
        );
    }

    [Fact]
    public void Message_carries_a_limited_number_of_updates_and_the_least_sent_go_first()
    {
        var members = Members(60);
        var driver = WithMembers(members);

        var seen = new List<string>();
        for (var ping = 0; ping < 6; ping++)
        {
            var updates = driver.Ping(members[0]).Updates;
            Assert.InRange(updates.Length, 1, MembershipOptions.UpdatesPerMessageMax);
            seen.AddRange(updates.Select(update => update.Node.Address));
        }

        Assert.Equal(60, seen.Take(60).Distinct().Count());
    }

    private static NodeId[] Members(int count) => [.. Enumerable.Range(0, count).Select(i => Node($"m{i:d2}:1", counter: 5))];

    /// <summary>Pings the node repeatedly, and returns the accusers of the first member that its acks report.</summary>
    private static string[] GossipedAccusers(CoreDriver driver, NodeId[] members) =>
        [
            .. Enumerable
                .Range(0, 8)
                .SelectMany(_ => driver.Ping(members[8]).Updates)
                .Where(update => update.Node == members[0] && update.Kind == UpdateKind.Suspect)
                .Select(update => update.Accuser!)
                .Distinct(),
        ];
}
