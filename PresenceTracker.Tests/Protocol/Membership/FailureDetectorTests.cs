using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests the order and timing of probes (SWIM §3.1 and §4.3), and local health (Lifeguard §IV-A). A helper probes a target on this node's
/// behalf, and sends a nack if it gets no response. Local health slows down the probing when there are signs that this node itself is slow.
/// </summary>
public sealed class FailureDetectorTests
{
    [Fact]
    public void Each_round_probes_every_member_once_in_a_new_random_order()
    {
        var probed = Probed(WithMembers(B, C, D, E, F), periods: 25, B, C, D, E, F);

        var rounds = probed.Chunk(5).ToList();
        Assert.Equal(5, rounds.Count);
        Assert.All(rounds, round => Assert.Equal(["b:1", "c:1", "d:1", "e:1", "f:1"], round.Order(StringComparer.Ordinal)));
        Assert.True(rounds.Select(round => string.Concat(round)).Distinct().Count() > 1, "every round had the same order");
    }

    [Fact]
    public void Probes_of_a_member_are_at_most_2N_minus_1_periods_apart_even_when_a_node_joins()
    {
        var driver = WithMembers(B, C, D);
        var probed = Probed(driver, periods: 7, B, C, D);
        driver.Receive(Hello(E));
        probed.AddRange(Probed(driver, periods: 30, B, C, D, E));

        foreach (var member in (string[])["b:1", "c:1", "d:1"])
        {
            var periods = probed.Index().Where(probe => probe.Item == member).Select(probe => probe.Index).ToList();
            Assert.All(periods.Zip(periods.Skip(1), (probe, next) => next - probe), gap => Assert.InRange(gap, 1, (2 * 4) - 1));
        }

        Assert.InRange(probed.IndexOf("e:1"), 7, 7 + 4 - 1);
    }

    [Fact]
    public void Silent_member_is_probed_indirectly_after_the_timeout_and_suspected_at_the_end_of_the_period()
    {
        var driver = WithMembersAndNoPendingUpdates(B, C, D, E, F);
        var (target, token) = FirstProbe(driver);

        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(499)));
        var effects = driver.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([target], effects.ReceiversOf<MembershipMessage.Ping>());
        var requests = effects.Sent<MembershipMessage.PingRequest>();
        Assert.Equal(3, requests.Select(request => request.To).Where(to => to != target).Distinct().Count());
        Assert.All(requests, request => Assert.Equal((target, token), (request.Message.Target.Address, request.Message.Token)));
        Assert.Equal(4, effects.Count);

        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(499)));
        effects = driver.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([new MembershipEffect.NodeSuspected(NodeAt(target))], effects.ExceptMessages());
        var (to, announced) = Assert.Single(effects.Sent<MembershipMessage.Announcement>());
        Assert.Equal((target, UpdateKind.Suspect, OwnAddress), (to, announced.Updates[0].Kind, announced.Updates[0].Accuser));
    }

    [Fact]
    public void Ack_relayed_by_a_helper_keeps_the_target_up()
    {
        var driver = WithMembers(B, C, D, E, F);
        var (target, token) = FirstProbe(driver);
        var helper = driver.Advance(TimeSpan.FromMilliseconds(500)).ReceiversOf<MembershipMessage.PingRequest>()[0];

        driver.Receive(new MembershipMessage.Ack(token, Record(NodeAt(helper)), []));
        driver.Advance(TimeSpan.FromMilliseconds(600));

        Assert.Equal(MemberState.Up, driver.StateOf(target));
    }

    [Fact]
    public void Ack_from_the_wrong_node_or_with_the_wrong_token_is_ignored()
    {
        var driver = WithMembers(B, C, D, E, F);
        var (target, token) = FirstProbe(driver);
        var unrelated = target == "b:1" ? C : B;

        driver.Receive(new MembershipMessage.Ack(token, Record(unrelated), []));
        driver.Receive(new MembershipMessage.Ack(token + 1, Record(NodeAt(target)), []));
        driver.Advance(Second);

        Assert.Equal(MemberState.Suspect, driver.StateOf(target));
    }

    [Fact]
    public void Silent_helpers_slow_down_probing_but_nacks_do_not()
    {
        Assert.Equal(5, PeriodsIn(TimeSpan.FromSeconds(4.5), helpersNack: true));
        Assert.Equal(2, PeriodsIn(TimeSpan.FromSeconds(4.5), helpersNack: false));
    }

    [Fact]
    public void Refuting_a_suspicion_halves_the_probe_rate_until_a_probe_succeeds()
    {
        var driver = WithMembers(B, C, D);
        var (first, token) = FirstProbe(driver);
        driver.Receive(new MembershipMessage.Ack(token, Record(NodeAt(first)), []));
        driver.Receive(UpdateFrom(B, UpdateKind.Suspect, driver.Core.Self.Node));

        // The current period keeps its original length.
        var (next, ping) = Assert.Single(driver.Advance(Second).Sent<MembershipMessage.Ping>());
        driver.Receive(new MembershipMessage.Ack(ping.Token, Record(NodeAt(next)), []));
        Assert.Empty(driver.Advance(Second).Sent<MembershipMessage.Ping>());
        Assert.Equal(3, driver.AdvanceAcking(3 * Second, B, C, D).ReceiversOf<MembershipMessage.Ping>().Count());
    }

    [Fact]
    public void Broken_connection_triggers_an_immediate_probe_at_most_once_per_period()
    {
        var driver = WithMembersAndNoPendingUpdates(B, C, D);
        var (first, token) = FirstProbe(driver);
        driver.Receive(new MembershipMessage.Ack(token, Record(NodeAt(first)), []));
        var others = new[] { B, C, D }.Where(node => node.Address != first).ToList();

        var (to, ping) = driver.Feed(new MembershipInput.PeerUnreachable(others[0].Address)).OnlySent<MembershipMessage.Ping>();
        Assert.Equal(others[0].Address, to);
        driver.Receive(new MembershipMessage.Ack(ping.Token, Record(others[0]), []));
        Assert.Empty(driver.Feed(new MembershipInput.PeerUnreachable(others[1].Address)));

        Assert.Equal(others[1].Address, driver.Advance(Second).ReceiversOf<MembershipMessage.Ping>()[0]);
    }

    [Fact]
    public void Broken_connection_to_an_unknown_or_down_node_is_ignored()
    {
        var driver = WithMembers(B, C);
        driver.MarkDown(C, B);

        Assert.All(["b:1", "z:1"], address => Assert.Empty(driver.Feed(new MembershipInput.PeerUnreachable(address))));
    }

    [Fact]
    public void Probe_that_times_out_during_a_local_pause_causes_no_suspicion()
    {
        var driver = WithMembers(B, C, D);
        FirstProbe(driver);

        driver.Pause(TimeSpan.FromSeconds(20));

        Assert.DoesNotContain(driver.Advance(TimeSpan.FromMilliseconds(400)), effect => effect is MembershipEffect.NodeSuspected);
    }

    [Theory]
    [InlineData(800, true)]
    [InlineData(1_000, true)]
    [InlineData(1_900, true)]
    [InlineData(1_000, false)]
    public void Member_has_the_usual_time_to_answer_the_repeated_probe_after_a_short_local_pause(int pauseMilliseconds, bool answers)
    {
        var driver = WithMembers(B, C, D);
        var (target, token) = FirstProbe(driver);

        driver.Pause(TimeSpan.FromMilliseconds(pauseMilliseconds));

        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(499)).ExceptMessages());
        if (answers)
            driver.Receive(new MembershipMessage.Ack(token, Record(NodeAt(target)), []));
        driver.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(answers ? MemberState.Up : MemberState.Suspect, driver.StateOf(target));
    }

    private static NodeId NodeAt(string address) => new[] { B, C, D, E, F }.Single(node => node.Address == address);

    /// <summary>Advances time until the first probe is sent, and returns its target and token.</summary>
    private static (string Target, ulong Token) FirstProbe(CoreDriver driver)
    {
        for (var step = 0; step <= 1_000; step++)
        {
            if (driver.Advance(TimeSpan.FromMilliseconds(1)).Sent<MembershipMessage.Ping>() is [var (to, ping)])
                return (to, ping.Token);
        }

        throw new InvalidOperationException("No probe was sent within one period.");
    }

    /// <summary>Acks every probe for that many periods, and returns the targets in order.</summary>
    private static List<string> Probed(CoreDriver driver, int periods, params NodeId[] members)
    {
        var probed = driver.AdvanceAcking(periods * Second, members).ReceiversOf<MembershipMessage.Ping>().ToList();
        Assert.Equal(periods, probed.Count);
        return probed;
    }

    /// <summary>Returns how many probes the node starts in that time if no target responds.</summary>
    private static int PeriodsIn(TimeSpan span, bool helpersNack)
    {
        var driver = WithMembers(B, C, D, E, F);
        FirstProbe(driver);
        var tokens = new HashSet<ulong>();
        for (var end = driver.Now + span; driver.Now < end; )
        {
            var effects = driver.Advance(TimeSpan.FromMilliseconds(50));
            tokens.UnionWith(effects.Sent<MembershipMessage.Ping>().Select(sent => sent.Message.Token));
            foreach (var (to, request) in effects.Sent<MembershipMessage.PingRequest>().Where(_ => helpersNack))
            {
                driver.Receive(new MembershipMessage.Nack(request.Token, Record(NodeAt(to), refutation: 1_000_000), []));
            }
        }

        return tokens.Count;
    }
}
