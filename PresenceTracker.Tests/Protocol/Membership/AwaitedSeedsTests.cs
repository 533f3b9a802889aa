using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests a node whose discovery is still searching for seeds. It must not conclude that it is alone. A node confirms its identity (its node
/// id) before it announces presences. A joiner is a starting node that has never had a peer.
/// </summary>
public sealed class AwaitedSeedsTests
{
    private static readonly MembershipOptions Awaiting = Options() with { AwaitsMoreSeeds = true };

    [Fact]
    public void Seeds_are_not_reported_as_contacted_until_discovery_completes()
    {
        var driver = new CoreDriver(Awaiting);
        Assert.Empty(driver.Feed(new MembershipInput.Started()));
        Assert.Empty(driver.Feed(new MembershipInput.SeedsChanged([], AwaitsMore: true)));

        Assert.Collection(
            driver.Feed(new MembershipInput.SeedsChanged([OwnAddress])),
            effect => Assert.Empty(Assert.IsType<MembershipEffect.SeedsContacted>(effect).Unanswered),
            effect => Assert.IsType<MembershipEffect.IdentityConfirmed>(effect)
        );
    }

    [Fact]
    public void Responses_from_all_known_seeds_do_not_end_the_wait_while_discovery_continues()
    {
        var driver = Started(Options("b:1") with { AwaitsMoreSeeds = true });
        Assert.Equal([Up(B)], driver.Receive(Welcome(B)));

        var effects = driver.Feed(new MembershipInput.SeedsChanged(["b:1", "c:1"]));

        Assert.Equal(["c:1"], Assert.IsType<MembershipEffect.SeedsContacted>(Assert.Single(effects.ExceptMessages())).Unanswered.ToArray());
        Assert.Equal(["c:1"], effects.ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(2, effects.Count);
    }

    [Fact]
    public void Identity_is_confirmed_after_the_first_contact_timeout_even_if_discovery_continues() =>
        Assert.IsType<MembershipEffect.IdentityConfirmed>(Assert.Single(Started(Awaiting).Advance(TimeSpan.FromSeconds(2))));

    [Fact]
    public void Node_stops_if_it_is_rejected_during_discovery() =>
        Assert.IsType<StopCause.SettingDiffers>(
            Started(Awaiting).Receive(new MembershipMessage.Refused("shard count", "16", "8")).CauseOfStop()
        );

    // A rejected joiner stops. If the settings differ, the younger node should be the one that stops, so it answers an older node's hello
    // (handshake request) with its own hello, for the older node to reject. This node's counter is 100, and a lower counter is older.
    [Theory]
    [InlineData(99, 0, 1)]
    [InlineData(101, 1, 0)]
    public void Joiner_with_mismatched_settings_rejects_a_younger_node_but_sends_a_hello_to_an_older_one(
        ulong counter,
        int refusals,
        int handshakes
    )
    {
        var effects = Started(Awaiting).Receive(Hello(Node("b:1", counter)) with { ShardCount = 16 });

        Assert.Equal(refusals, effects.Sent<MembershipMessage.Refused>().Length);
        Assert.Equal(handshakes, effects.Sent<MembershipMessage.Hello>().Length);
        Assert.Equal(MembershipViolationKind.OtherShardCount, effects[..^1].OnlyViolation());
    }
}
