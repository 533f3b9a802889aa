using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests the handshake, a hello answered by a welcome, which adds a peer to a node's member list. A joiner is a starting node that has
/// never had a peer. An incarnation identifies one run of a process; a node raises its incarnation to supersede earlier runs at its
/// address. A node confirms that identity before it announces presences. A violation is invalid input from a peer, which the node counts
/// instead of throwing.
/// </summary>
public sealed class HandshakeTests
{
    private static readonly MembershipMessage.Refused Refused = new("cluster name", "theirs", "ours");

    [Fact]
    public void Startup_sends_a_hello_to_every_seed_except_the_node_itself()
    {
        var effects = new CoreDriver(Options("c:1", OwnAddress, "b:1")).Feed(new MembershipInput.Started());

        Assert.Equal(["b:1", "c:1"], effects.ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(["b:1", "c:1"], Unanswered(Assert.Single(effects.ExceptMessages())));
    }

    [Fact]
    public void Node_without_seeds_confirms_its_identity_immediately()
    {
        var driver = new CoreDriver(Options(OwnAddress));

        AssertIdentityConfirmed(driver, driver.Feed(new MembershipInput.Started()));
    }

    [Fact]
    public void Valid_hello_adds_the_member_and_is_answered_with_a_welcome_and_a_hello()
    {
        var driver = WithMembers(C, D);
        driver.AdvanceRefuting(TimeSpan.FromSeconds(10), C);
        Assert.Equal(MemberState.Down, driver.StateOf("d:1"));

        var effects = driver.Receive(Hello(B));

        Assert.Equal([Up(B)], effects.ExceptMessages());
        var (to, welcome) = Assert.Single(effects.Sent<MembershipMessage.Welcome>());
        Assert.Equal(("b:1", driver.Core.Self, OwnAddress, 0UL), (to, welcome.Self, welcome.Target, welcome.KnownCounter));
        Assert.Equal([C, D], welcome.Members.ToArray());
        Assert.Equal(["b:1"], effects.ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(3, effects.Count);
    }

    [Theory]
    [InlineData(3u, 3u, "other", 9, "protocol version", "4", "3", MembershipViolationKind.OtherProtocolVersion)]
    [InlineData(5u, 6u, "other", 9, "protocol version", "4", "5 to 6", MembershipViolationKind.OtherProtocolVersion)]
    [InlineData(4u, 4u, "other", 9, "cluster name", "test", "other", MembershipViolationKind.OtherClusterName)]
    [InlineData(4u, 4u, "test", 9, "shard count", "8", "9", MembershipViolationKind.OtherShardCount)]
    internal void Hello_with_mismatched_settings_is_rejected_with_both_values(
        uint oldest,
        uint newest,
        string cluster,
        int shards,
        string setting,
        string expected,
        string received,
        MembershipViolationKind kind
    )
    {
        var driver = Started();

        var effects = driver.Receive(
            Hello(B) with
            {
                Versions = new ProtocolVersions(oldest, newest),
                ClusterName = cluster,
                ShardCount = shards,
            }
        );

        Assert.Contains(Sent("b:1", new MembershipMessage.Refused(setting, expected, received)), effects);
        Assert.Equal(kind, effects[..^1].OnlyViolation());
        Assert.Empty(driver.Core.Members);
    }

    [Theory]
    [InlineData(3, 4)]
    [InlineData(4, 4)]
    [InlineData(4, 5)]
    public void Node_with_a_common_protocol_version_is_admitted(uint oldest, uint newest)
    {
        var driver = Started();

        driver.Receive(Hello(B) with { Versions = new ProtocolVersions(oldest, newest) });

        Assert.Equal(MemberState.Up, driver.StateOf("b:1"));
    }

    /// <summary>
    /// A hello lists the restart count (epoch) of each restarted shard. Here that is shard 12, which this node does not have.
    /// </summary>
    [Fact]
    public void Joiner_with_more_shards_is_rejected_for_its_shard_count_and_not_for_its_epochs()
    {
        var joiner = Record(B, refutation: 1, new ShardEpoch(Shard: 12, Epoch: 1, CompleteAt: 0));

        var effects = Started().Receive(new MembershipMessage.Hello(joiner, OwnAddress, ProtocolVersions.Own, "test", 16));

        Assert.Equal("shard count", Assert.Single(effects.Sent<MembershipMessage.Refused>()).Message.Setting);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void Rejected_joiner_stops_and_reports_both_values_however_long_it_has_waited(int minutes)
    {
        var driver = Started("b:1");
        driver.Advance(TimeSpan.FromMinutes(minutes));

        Assert.Equal(
            [new MembershipEffect.StopNode(new StopCause.SettingDiffers("cluster name", "theirs", "ours", "b:1"))],
            driver.Receive(Refused)
        );
        Assert.Empty(driver.Advance(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void Rejection_does_not_stop_a_node_that_once_had_a_member()
    {
        var driver = Started("b:1");
        driver.Join(C);
        driver.Receive(new MembershipMessage.Leaving(C));
        Assert.Single(driver.Advance(TimeSpan.FromSeconds(2)).OfType<MembershipEffect.IdentityConfirmed>());

        Assert.Equal(MembershipViolationKind.RefusedWhileRunning, driver.Receive(Refused).OnlyViolation());
        Assert.Contains("b:1", driver.Advance(Second).ReceiversOf<MembershipMessage.Hello>());
    }

    [Fact]
    public void Rejection_does_not_stop_a_node_that_has_no_seeds_or_has_already_joined()
    {
        var joined = Started("b:1", "c:1");
        joined.Receive(Welcome(C));

        Assert.All([Started(), joined], driver =>
            Assert.Equal(MembershipViolationKind.RefusedWhileRunning, driver.Receive(Refused).OnlyViolation())
        );
    }

    /// <summary>This node's incarnation counter is 100, and a younger node has a higher one.</summary>
    [Theory]
    [InlineData(99, 0)]
    [InlineData(101, 1)]
    public void Joiner_rejects_a_mismatched_seed_only_if_the_seed_is_younger(ulong counter, int refusals)
    {
        var effects = Started("b:1").Receive(Hello(Node("b:1", counter)) with { ShardCount = 16 });

        Assert.Equal(refusals, effects.Sent<MembershipMessage.Refused>().Length);
        Assert.Equal(MembershipViolationKind.OtherShardCount, effects[..^refusals].OnlyViolation());
    }

    [Fact]
    public void Identity_is_confirmed_when_all_seeds_have_responded()
    {
        var driver = Started("b:1", "c:1");

        var effects = driver.Receive(Welcome(B));
        Assert.Equal(Up(B), effects[0]);
        Assert.Equal(["c:1"], Unanswered(Assert.Single(effects[1..])));

        effects = driver.Receive(Welcome(C));
        Assert.Equal(Up(C), effects[0]);
        AssertIdentityConfirmed(driver, effects[1..]);

        Assert.Empty(driver.AdvanceRefuting(TimeSpan.FromSeconds(3), B, C).ExceptMessages());
    }

    [Fact]
    public void Identity_is_confirmed_after_the_first_contact_timeout_and_hellos_continue()
    {
        var driver = Started("b:1");

        Assert.Empty(driver.Advance(TimeSpan.FromSeconds(2) - TimeSpan.FromTicks(1)).ExceptMessages());
        Assert.Single(driver.Advance(TimeSpan.FromTicks(1)).OfType<MembershipEffect.IdentityConfirmed>());

        var effects = driver.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(Enumerable.Repeat("b:1", 5), effects.ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(5, effects.Count);
    }

    [Fact]
    public void Seed_that_is_an_alias_of_the_local_address_counts_as_answered_and_is_not_contacted_again()
    {
        var driver = Started("localhost:1");

        AssertIdentityConfirmed(driver, driver.Receive(Hello(driver.Core.Self.Node, target: "localhost:1")));
        Assert.Empty(driver.Advance(TimeSpan.FromMinutes(1)));
        Assert.Empty(driver.Core.Members);
    }

    [Fact]
    public void Seed_that_advertises_a_different_address_is_contacted_again_only_after_it_fails()
    {
        var b = Node("b.example:1", counter: 5);
        var driver = Started("b:1");

        var effects = driver.Receive(Welcome(b) with { Target = "b:1" });
        Assert.Equal(Up(b), effects[0]);
        AssertIdentityConfirmed(driver, effects[1..]);
        Assert.Empty(driver.AdvanceRefuting(TimeSpan.FromSeconds(5), b).Sent<MembershipMessage.Hello>());

        Assert.Contains("b:1", driver.Advance(TimeSpan.FromMinutes(21)).ReceiversOf<MembershipMessage.Hello>());
        Assert.Equal(MemberState.Removed, driver.StateOf("b.example:1"));
    }

    [Fact]
    public void Nodes_listed_in_a_welcome_become_members_only_after_their_own_handshake()
    {
        var driver = Started("b:1");
        driver.Receive(Hello(C));

        Assert.Equal(
            ["d:1"],
            driver.Receive(Welcome(B, knownCounter: 0, Node(OwnAddress, counter: 3), B, C, D)).ReceiversOf<MembershipMessage.Hello>()
        );

        Assert.Null(driver.StateOf("d:1"));
        driver.Receive(Welcome(D));
        Assert.Equal(MemberState.Up, driver.StateOf("d:1"));
    }

    [Fact]
    public void Unsolicited_welcome_is_a_violation_and_changes_nothing()
    {
        var driver = Started("b:1");

        Assert.Equal(MembershipViolationKind.UnaskedWelcome, driver.Receive(Welcome(C, knownCounter: 500, D)).OnlyViolation());
        Assert.Empty(driver.Core.Members);
        Assert.Equal(100UL, driver.Core.Self.Node.Incarnation.Counter);
    }

    [Fact]
    public void Joiner_whose_clock_went_back_raises_its_incarnation_before_confirming_its_identity()
    {
        var driver = Started("b:1");

        var effects = driver.Receive(Welcome(B, knownCounter: 100));

        Assert.Equal([Up(B)], effects.ExceptMessages());
        Assert.Equal(101UL, Assert.Single(effects.Sent<MembershipMessage.Announcement>()).Message.Self.Node.Incarnation.Counter);
        Assert.Equal(101UL, Assert.Single(effects.Sent<MembershipMessage.Hello>()).Message.Self.Node.Incarnation.Counter);
        Assert.Equal(3, effects.Count);
        Assert.Equal(
            101UL,
            Assert.Single(driver.Receive(Welcome(B)).OfType<MembershipEffect.IdentityConfirmed>()).Self.Incarnation.Counter
        );
    }

    [Fact]
    public void Higher_counter_reported_after_startup_raises_the_incarnation_and_emits_an_effect()
    {
        var driver = Started("b:1");
        driver.Advance(TimeSpan.FromSeconds(2));
        var old = driver.Core.Self.Node;
        var raised = Node(OwnAddress, counter: 701, old.Incarnation.ProcessId);

        Assert.Contains(new MembershipEffect.IncarnationRaised(old, raised), driver.Receive(Welcome(B, knownCounter: 700)));
        Assert.Equal(raised, driver.Core.Self.Node);
    }

    /// <summary>
    /// The known incarnation has counter 50. Another process must exceed 50. If the hello is from the same process, it must only exceed 49,
    /// so that it keeps the counter that this node already knows.
    /// </summary>
    [Theory]
    [InlineData(1, 2, 50)]
    [InlineData(7, 7, 49)]
    public void Hello_from_an_earlier_incarnation_gets_the_counter_to_exceed_and_is_not_admitted(
        ulong process,
        ulong earlier,
        ulong knownCounter
    )
    {
        var latest = Node("b:1", counter: 50, process);
        var driver = WithMembers(latest);

        Assert.Equal(
            knownCounter,
            driver.Receive(Hello(Node("b:1", counter: 40, earlier))).OnlySent<MembershipMessage.Welcome>().Message.KnownCounter
        );
        Assert.Equal(latest, Assert.Single(driver.Core.Members).Node);
    }

    [Fact]
    public void Hello_from_a_later_incarnation_removes_the_earlier_one_first()
    {
        var latest = Node("b:1", counter: 60);
        var driver = WithMembers(B);

        var effects = driver.Receive(Hello(latest));

        Assert.Single(effects.Sent<MembershipMessage.Welcome>());
        Assert.Equal([new MembershipEffect.NodeRemoved(B, LeaveReason.NodeDown), Up(latest)], effects.ExceptMessages());
        Assert.Equal(latest, Assert.Single(driver.Core.Members).Node);
    }

    private static string[] Unanswered(MembershipEffect effect) => [.. Assert.IsType<MembershipEffect.SeedsContacted>(effect).Unanswered];

    /// <summary>Asserts that the effects only report that all seeds have responded and that the identity is final.</summary>
    private static void AssertIdentityConfirmed(CoreDriver driver, List<MembershipEffect> effects)
    {
        Assert.Empty(Unanswered(effects[0]));
        Assert.Equal([new MembershipEffect.IdentityConfirmed(driver.Core.Self.Node)], effects[1..]);
    }
}
