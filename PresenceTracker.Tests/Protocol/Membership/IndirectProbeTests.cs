using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests a node in the role of a helper, which probes a target for another node (SWIM §3.1) and sends nacks (Lifeguard §IV-A). A nack tells
/// the requester that the helper is alive but the target has not responded. An incarnation is one run of a process at an address.
/// </summary>
public sealed class IndirectProbeTests
{
    [Fact]
    public void Helper_probes_the_target_and_relays_the_ack_with_the_token_of_the_requester()
    {
        var driver = WithMembers(B, C);

        var (to, ack) = driver
            .Receive(new MembershipMessage.Ack(RequestProbe(driver, C), Record(C, refutation: 3), []))
            .OnlySent<MembershipMessage.Ack>();

        Assert.Equal(("b:1", 70UL, new MemberUpdate(C, 3, UpdateKind.Alive)), (to, ack.Token, ack.Updates[0]));
        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(400)).Sent<MembershipMessage.Nack>());
    }

    [Fact]
    public void Helper_sends_a_nack_after_80_percent_of_the_timeout_and_still_relays_a_late_ack()
    {
        var driver = WithMembers(B, C);
        var token = RequestProbe(driver, C);

        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(399)).Sent<MembershipMessage.Nack>());
        var (to, nack) = Assert.Single(driver.Advance(TimeSpan.FromMilliseconds(1)).Sent<MembershipMessage.Nack>());

        Assert.Equal(("b:1", 70UL), (to, nack.Token));
        AssertRelayed(driver, token, C);
    }

    /// <summary>
    /// The nack is due after 80% of the probe timeout or of the rest of the period, whichever is shorter: 2 s for WAN, 200 ms for local.
    /// </summary>
    [Theory]
    [InlineData(false, 1_600)]
    [InlineData(true, 160)]
    public void Nack_is_sent_before_the_period_of_the_requester_ends_with_every_preset(bool isLocal, int milliseconds)
    {
        var driver = Started(Options() with { Swim = isLocal ? SwimOptions.Local : SwimOptions.Wan });
        driver.Receive(Hello(B));
        driver.Receive(Hello(C));
        driver.Receive(Request(C));

        Assert.Empty(driver.Advance(TimeSpan.FromMilliseconds(milliseconds - 1)).Sent<MembershipMessage.Nack>());
        Assert.Equal([70UL], NacksIn(driver, TimeSpan.FromMilliseconds(1)).Select(nack => nack.Token));
    }

    [Fact]
    public void Nack_includes_an_accusation_if_the_helper_has_marked_the_target_down()
    {
        var driver = WithMembers(B, C);
        driver.MarkDown(B, C, refutation: 4);
        driver.Receive(Request(C));

        Assert.Equal(
            new MemberUpdate(C, 4, UpdateKind.Suspect, OwnAddress),
            Assert.Single(NacksIn(driver, TimeSpan.FromMilliseconds(400))).Updates[0]
        );
    }

    [Fact]
    public void Concurrent_requests_for_different_targets_are_handled_independently()
    {
        var driver = WithMembers(B, C, D);
        var first = RequestProbe(driver, C);
        RequestProbe(driver, D, requestToken: 71);

        AssertRelayed(driver, first, C);
        Assert.Equal([71UL], NacksIn(driver, TimeSpan.FromMilliseconds(400)).Select(nack => nack.Token));
    }

    [Fact]
    public void Oldest_request_is_dropped_above_the_limit()
    {
        NodeId[] targets = [.. Enumerable.Range(0, 257).Select(i => Node($"m{i:d3}:1", counter: 5))];
        var driver = WithMembers([B, .. targets]);
        var pings = targets.Select(target => RequestProbe(driver, target)).ToList();

        Assert.Empty(driver.Receive(new MembershipMessage.Ack(pings[0], Record(targets[0]), [])));
        AssertRelayed(driver, pings[1], targets[1]);
    }

    [Theory]
    [InlineData("z:1", 5)]
    [InlineData("c:1", 5)]
    public void Request_for_an_unknown_node_or_incarnation_gets_a_nack_without_a_probe(string address, ulong counter)
    {
        Assert.Equal("b:1", WithMembers(B, C).Receive(Request(Node(address, counter))).OnlySent<MembershipMessage.Nack>().To);
    }

    [Fact]
    public void Request_from_an_unknown_node_only_starts_a_handshake() =>
        Assert.Equal("b:1", WithMembers(C).Receive(Request(C)).OnlySent<MembershipMessage.Hello>().To);

    [Fact]
    public void Requester_that_has_left_gets_no_response()
    {
        var driver = WithMembers(B, C);
        var token = RequestProbe(driver, C);
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Empty(driver.Receive(new MembershipMessage.Ack(token, Record(C), [])).Sent<MembershipMessage.Ack>());
        Assert.Empty(NacksIn(driver, TimeSpan.FromMilliseconds(400)));
    }

    [Fact]
    public void Only_the_latest_request_per_requester_and_target_is_kept()
    {
        var driver = WithMembers(B, C);
        var first = RequestProbe(driver, C);
        var second = RequestProbe(driver, C, requestToken: 71);

        Assert.Empty(driver.Receive(new MembershipMessage.Ack(first, Record(C), [])));
        AssertRelayed(driver, second, C, requestToken: 71);
    }

    /// <summary>Delivers a ping request for the target from B.</summary>
    /// <returns>The token of the resulting ping.</returns>
    private static ulong RequestProbe(CoreDriver driver, NodeId target, ulong requestToken = 70)
    {
        var (to, ping) = driver.Receive(Request(target, requestToken)).OnlySent<MembershipMessage.Ping>();
        Assert.Equal(target.Address, to);
        return ping.Token;
    }

    private static void AssertRelayed(CoreDriver driver, ulong token, NodeId target, ulong requestToken = 70)
    {
        var (to, ack) = driver.Receive(new MembershipMessage.Ack(token, Record(target), [])).OnlySent<MembershipMessage.Ack>();
        Assert.Equal(("b:1", requestToken), (to, ack.Token));
    }

    private static IEnumerable<MembershipMessage.Nack> NacksIn(CoreDriver driver, TimeSpan span) =>
        driver.Advance(span).Sent<MembershipMessage.Nack>().Select(sent => sent.Message);

    private static MembershipMessage.PingRequest Request(NodeId target, ulong token = 70) => new(token, Record(B), target, []);
}
