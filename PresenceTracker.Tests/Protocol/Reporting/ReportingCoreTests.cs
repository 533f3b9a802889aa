using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>
/// Tests one reporter, a node that sends events to the cluster's shared receiver, such as a webhook. Its first reset is in flight when a
/// test begins. A reset makes the receiver discard its earlier state, after which all current presences are reported again. Every node
/// derives the same shared id for an event, so the receiver skips duplicates. A correction sends a key's current state under a unique id.
/// </summary>
/// <remarks>
/// Each reporter registers as a presence whose meta is its status. One reporter owns each topic, and the others keep standby copies of its
/// events in case it fails. A node follows a key that it has reported: it keeps reporting that key until the other reporters have caught
/// up. See docs/internals/reporting.md.
/// </remarks>
public sealed class ReportingCoreTests
{
    private static readonly ReportingOptions Options = new("receiver", "connection:reporter", 1, TimeSpan.FromSeconds(1))
    {
        BytesMax = 100_000,
    };
    private static readonly NodeId Self = new("a:1", new Incarnation(1, 1));

    // Another node, which owns the room once it has registered.
    private static readonly NodeId Peer = Enumerable
        .Range(2, 100)
        .Select(port => new NodeId($"a:{port}", new Incarnation(1, 2)))
        .First(peer => ActingNode.Choose([Self, peer], "room") == peer);

    // A node that never registers.
    private static readonly NodeId Member = new("b:1", new Incarnation(1, 4));

    private readonly NodeDirectory _directory = new(Self);
    private readonly List<ReportingEffect> _effects = [];
    private ReportingCore _core;
    private TopicView _room = TopicView.Empty("room");
    private TopicView _registry = TopicView.Empty("registry");
    private long _seconds = 1_000;
    private ulong _dot;

    public ReportingCoreTests()
    {
        _core = new ReportingCore(Options, _directory);
        Handle(new ReportingInput.Started([], _registry));
    }

    private List<ReportingEffect.Send> Batches => [.. _effects.OfType<ReportingEffect.Send>()];

    private ReporterStatus OwnStatus => ReporterStatus.Read(_effects.OfType<ReportingEffect.Register>().Last().Meta)!;

    private string Status => $"{_effects.OfType<ReportingEffect.Register>().Last().Meta}";

    [Fact]
    public void Node_that_no_longer_reads_changes_leaves_the_joins_after_a_reset_to_another_node()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: false));
        Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        Pass(seconds: 10);
        Handle(new ReportingInput.ReadingEnded());

        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));

        Assert.Single(Batches);
        Assert.Contains("resetBefore", Status, StringComparison.Ordinal);
    }

    [Fact]
    public void Node_that_no_longer_reads_changes_leaves_dropped_keys_to_another_node()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: false));
        Join("bob");
        Pass(seconds: 10);
        Handle(new ReportingInput.ReadingEnded());

        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));

        Assert.Equal(2, Batches.Count);
        Assert.Contains("repairing", Status, StringComparison.Ordinal);
    }

    [Fact]
    public void Join_that_is_delivered_after_a_reset_is_corrected_if_the_key_has_left()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: false));
        Change(PresenceEvent.Left(Join("ann"), LeaveReason.Untracked));
        Pass(seconds: 10);
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));

        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));

        var correction = Batches[^1].Events[^1];
        Assert.Equal((PresenceEventKind.Left, true, _seconds * 1000), (correction.Change.Kind, correction.ChangesKey, correction.At));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void Key_that_always_fails_is_abandoned_only_if_the_receiver_accepts_other_events(bool acceptsOthers, int abandoned)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Join("poison");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: false));
        for (var round = 0; round < 10; round++)
        {
            Join($"user {round}");
            Handle(new ReportingInput.BatchCompleted(Shard: 0, acceptsOthers));
            Pass(seconds: 10);
            Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: false));
        }

        Assert.Equal(abandoned, _effects.OfType<ReportingEffect.KeyAbandoned>().Count());
        Assert.Equal(!acceptsOthers, Status.Contains("repairing", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 3)]
    public void Node_follows_a_key_of_another_reporter_for_as_long_as_replication_stalls(bool isReplicating, int batches)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Pass(seconds: 1);
        var ann = Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        Change(PresenceEvent.Left(ann, LeaveReason.Untracked));
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        AddPeer();

        PassWithPeer(seconds: 300, isReplicating);
        Join("ann");

        Assert.Equal(batches, Batches.Count);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void Standby_copy_is_kept_until_a_later_status_of_its_reporter_arrives(bool isReplicating, int repeated)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        AddPeer();
        Join("ann");
        PassWithPeer(seconds: 300, isReplicating);

        Register(PresenceEvent.Left(_registry.Single(), LeaveReason.NodeDown));

        Assert.Equal(repeated, Batches.Count);
    }

    [Fact]
    public void Second_change_that_two_nodes_report_gets_a_unique_id()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var first = Join("ann");
        AddPeer();

        Change(PresenceEvent.Left(first, LeaveReason.Untracked));
        var second = Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));

        Assert.Equal($"{first.Ref}-left", Batches[^1].Events[0].Change.Id);
        Assert.StartsWith($"{second.Ref}-joined-", Batches[^1].Events[1].Change.Id, StringComparison.Ordinal);
    }

    [Fact]
    public void Key_is_corrected_if_an_unknown_reporter_may_have_reported_it_too()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var peerStartedAt = _seconds * 1000;
        Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        Pass(seconds: 8);

        AddPeer(peerStartedAt);

        var correction = Assert.Single(Batches[^1].Events);
        Assert.Equal(("ann", _seconds * 1000), (correction.Change.Presence.Key, correction.At));
    }

    [Fact]
    public void Stopping_node_leaves_the_changes_of_its_own_presences_to_a_node_that_stays()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var ann = Join("ann");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        AddPeer();
        Handle(new ReportingInput.Stopping());

        Change(PresenceEvent.Left(ann, LeaveReason.Untracked));

        Assert.Single(Batches);
    }

    [Fact]
    public void Join_that_a_reset_may_have_closed_gets_a_unique_id()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var ann = new Presence(new ReplicaId(Peer, 0, 0), 1, new("room", "ann", "connection:1"), "r1", Meta.Empty, default)
        {
            SinceUnixSeconds = _seconds - 1,
        };

        Change(PresenceEvent.Joined(ann));

        Assert.StartsWith("r1-joined-", Assert.Single(Batches[^1].Events).Change.Id, StringComparison.Ordinal);
    }

    [Fact]
    public void Update_back_to_an_earlier_version_gets_a_new_id()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var (first, second, third) = (Join("ann"), PresenceOf("ann"), PresenceOf("ann"));

        Change(PresenceEvent.Updated(first, second));
        Change(PresenceEvent.Updated(second, third));
        Change(PresenceEvent.Updated(third, second));
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));

        Assert.Equal(3, Batches[^1].Events.Select(report => report.Change.Id).Distinct().Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Node_that_reported_all_keys_reports_the_leaves_of_a_member_that_the_owner_no_longer_lists(bool hasOwnerMetIt)
    {
        AddPeer();
        var viewWithoutMember = OwnStatus.View;
        _directory.Apply(new MembershipEffect.NodeUp(new NodeRecord(Member, 0, [])));
        var ann = Join("ann", Member);
        PassWithPeer(seconds: 70, isReplicating: true, hasOwnerMetIt ? null : viewWithoutMember);
        if (hasOwnerMetIt)
            _directory.Apply(new MembershipEffect.NodeDown(Member));
        PassWithPeer(seconds: 1, isReplicating: true, viewWithoutMember);
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        PassWithPeer(seconds: 30, isReplicating: true, viewWithoutMember);
        _directory.Apply(new MembershipEffect.NodeDown(Member));
        PassWithPeer(seconds: 30, isReplicating: true);

        Change(PresenceEvent.Left(ann, LeaveReason.NodeDown));

        Assert.Equal([PresenceEventKind.Joined, PresenceEventKind.Left], Batches.Select(batch => batch.Events.Single().Change.Kind));
    }

    [Theory]
    [InlineData(0, LeaveReason.NodeDown, true)]
    [InlineData(5, LeaveReason.NodeDown, true)]
    [InlineData(5, LeaveReason.NodeLeft, false)]
    [InlineData(70, LeaveReason.NodeDown, false)]
    public void Member_without_a_registration_causes_a_reset_only_if_it_fails_while_it_is_new(int seconds, LeaveReason reason, bool resets)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        _directory.Apply(new MembershipEffect.NodeUp(new NodeRecord(Member, 0, [])));
        Pass(seconds);

        _directory.Apply(new MembershipEffect.NodeRemoved(Member, reason));
        Pass(seconds: 10);

        Assert.Equal(
            resets ? [ResetCause.ReporterLost] : [],
            _effects.OfType<ReportingEffect.SendReset>().Skip(1).Select(reset => reset.Cause)
        );
    }

    [Fact]
    public void Node_reports_the_leaves_of_a_member_that_had_ended_before_it_began_to_report()
    {
        var retained = PresenceOf("ann", Member);
        (_core, _room) = (new ReportingCore(Options, _directory), _room.After([PresenceEvent.Joined(retained)])!);
        Handle(new ReportingInput.Started([_room], _registry));
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        AddPeer();
        PassWithPeer(seconds: 40, isReplicating: true);
        _effects.Clear();

        Change(PresenceEvent.Left(retained, LeaveReason.NodeLeft));

        Assert.True(Assert.Single(Assert.Single(Batches).Events).IsLeave);
    }

    [Fact]
    public void First_reset_closes_the_sessions_of_its_last_second_even_if_other_nodes_are_starting()
    {
        _directory.Apply(new MembershipEffect.NodeUp(new NodeRecord(Member, 0, [])));
        List<ReportingEffect> effects = [];

        new ReportingCore(Options, _directory).Handle(new ReportingInput.Started([], _registry), default, unixNow: 5_000, effects);

        Assert.Equal(4_999, effects.OfType<ReportingEffect.SendReset>().Single().Before);
    }

    [Fact]
    public void Key_is_corrected_if_a_join_is_repeated_under_a_unique_id_and_its_leave_under_a_shared_one()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        AddPeer();
        PassWithPeer(seconds: 20, isReplicating: true);
        var ann = PresenceOf("ann", Peer);
        PassWithPeer(seconds: 5, isReplicating: true);
        Change(PresenceEvent.Joined(ann));
        Change(PresenceEvent.Left(ann, LeaveReason.Untracked));
        var stopping = ReporterStatus.Read(_registry.Single().Meta)! with { IsStopping = true };
        Register(PresenceEvent.Updated(_registry.Single(), RegistrationOfPeer(stopping)));

        Register(PresenceEvent.Left(_registry.Single(), LeaveReason.NodeLeft));

        Assert.StartsWith($"{ann.Ref}-left-", Assert.Single(Batches).Events[^1].Change.Id, StringComparison.Ordinal);
    }

    [Fact]
    public void Reset_is_planned_if_a_key_that_two_nodes_report_no_longer_fits_into_memory()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var meta = Metas.From(new { text = new string('x', 4_000) });
        var older = Enumerable.Range(0, 30).Select(n => PresenceOf($"user {n}", meta: meta)).ToList();
        AddPeer();

        foreach (var presence in older)
        {
            Change(PresenceEvent.Joined(presence));
            Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        }

        Assert.NotNull(OwnStatus.ResetPendingSince);
    }

    [Fact]
    public void Presence_that_a_restarted_shard_lists_again_after_its_leave_gets_new_ids()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var ann = PresenceOf("ann");
        foreach (
            var change in Enumerable
                .Repeat<PresenceEvent[]>([PresenceEvent.Joined(ann), PresenceEvent.Left(ann, LeaveReason.Untracked)], 2)
                .SelectMany(pair => pair)
        )
        {
            Change(change);
            Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
            Pass(seconds: 20);
        }

        Assert.Equal(4, Batches.Select(batch => batch.Events.Single().Change.Id).Distinct().Count());
    }

    [Fact]
    public void Diff_that_exceeds_the_backlog_limit_is_queued_as_a_net_change()
    {
        var meta = Metas.From(new { text = new string('x', 4_000) });
        ImmutableArray<PresenceEvent> joins =
        [
            .. Enumerable.Range(0, 100).Select(n => PresenceEvent.Joined(PresenceOf($"user {n}", meta: meta))),
        ];

        Handle(new ReportingInput.TopicChanged(new TopicDiff(_room, _room = _room.After(joins)!, joins)));

        Assert.InRange(_core.BacklogBytes, 1, Options.BytesMax);
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        Assert.Equal(100, Assert.Single(Batches).Events.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leave_of_a_departed_reporter_keeps_its_shared_id_only_if_the_stop_was_announced(bool isAnnounced)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        AddPeer();
        var ann = Join("ann", Peer);
        PassWithPeer(seconds: 30, isReplicating: true);
        var status = ReporterStatus.Read(_registry.Single().Meta)! with { IsStopping = isAnnounced };
        Register(PresenceEvent.Updated(_registry.Single(), RegistrationOfPeer(status)));

        Register(PresenceEvent.Left(_registry.Single(), LeaveReason.NodeLeft));
        Change(PresenceEvent.Left(ann, LeaveReason.NodeLeft));

        var left = Assert.Single(Batches[^1].Events);
        Assert.Equal((true, !isAnnounced), (left.IsLeave, left.HasUniqueId));
    }

    [Fact]
    public void Correction_of_a_key_with_many_presences_stays_within_the_backlog_limit()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var meta = Metas.From(new { text = new string('x', 4_000) });
        for (var tab = 0; tab < 80; tab++)
        {
            Change(PresenceEvent.Joined(PresenceOf("ann", meta: meta, owner: $"connection:{tab}")));
            Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        }

        Pass(seconds: 20);
        AddPeer(startedAt: (_seconds - 21) * 1000);

        Assert.Equal(81, Batches.Count);
        Assert.True(Batches[^1].Events[0] is { ChangesKey: true, IsLeave: false, HasUniqueId: true });
        Assert.InRange(Batches[^1].Events.Sum(report => report.Bytes), Options.BytesMax / 2, Options.BytesMax);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void Join_that_may_have_overtaken_the_reset_of_another_node_is_repeated_after_it(int resetSeconds)
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var plannedAt = _seconds * 1000;
        Join("before the reset");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        Pass(seconds: 6);
        Join("during the reset");
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        AddPeer();
        AnnounceReset(plannedAt);
        PassWithPeer(resetSeconds, isReplicating: true);
        Assert.Equal(2, Batches.Count);

        AnnounceReset(null);

        var repeated = Assert.Single(Batches.Skip(2).SelectMany(batch => batch.Events));
        Assert.True(repeated is { Presence.Key: "during the reset", ChangesKey: true, IsLeave: false, HasUniqueId: true });

        void AnnounceReset(long? pendingSince)
        {
            var status = ReporterStatus.Read(_registry.Single().Meta)! with { ResetPendingSince = pendingSince };
            Register(PresenceEvent.Updated(_registry.Single(), RegistrationOfPeer(status)));
        }
    }

    /// <summary>If the new presence never replicates, the other nodes need that shared id for the key's last leave.</summary>
    [Fact]
    public void Stopping_node_does_not_report_the_leave_of_a_presence_that_its_own_has_replaced()
    {
        Handle(new ReportingInput.ResetCompleted(IsDelivered: true));
        var replaced = Join("ann", Member);
        Handle(new ReportingInput.BatchCompleted(Shard: 0, IsDelivered: true));
        AddPeer();
        Handle(new ReportingInput.Stopping());

        Change(PresenceEvent.Joined(PresenceOf("ann", owner: "connection:2")));
        Change(PresenceEvent.Left(replaced, LeaveReason.Replaced));

        Assert.Single(Batches);
    }

    private Presence PresenceOf(string key, NodeId? node = null, Meta? meta = null, string owner = "connection:1") =>
        new(new ReplicaId(node ?? Self, 0, 0), ++_dot, new PresenceId("room", key, owner), $"r{_dot}", meta ?? Meta.Empty, default)
        {
            SinceUnixSeconds = _seconds,
        };

    private Presence Join(string key, NodeId? node = null)
    {
        var presence = PresenceOf(key, node);
        Change(PresenceEvent.Joined(presence));
        return presence;
    }

    private void AddPeer(long? startedAt = null)
    {
        Pass(seconds: 1);
        _directory.Apply(new MembershipEffect.NodeUp(new NodeRecord(Peer, 0, [])));
        var status = new ReporterStatus { StartedAt = startedAt ?? _seconds * 1000, Clock = _seconds * 1000 };
        Register(PresenceEvent.Joined(RegistrationOfPeer(status)));
    }

    /// <param name="isReplicating">Whether the peer lists this node and acknowledges its status updates (rounds).</param>
    /// <param name="view">The checksum of the members that the peer knows; null for the same as this node.</param>
    private void PassWithPeer(int seconds, bool isReplicating, ulong? view = null)
    {
        for (var second = 0; second < seconds; second++)
        {
            Pass(seconds: 1);
            if (!isReplicating)
                continue;

            var own = OwnStatus;
            var status = ReporterStatus.Read(_registry.Single().Meta)! with { Round = own.Round, View = view ?? own.View };
            Register(PresenceEvent.Updated(_registry.Single(), RegistrationOfPeer(status)));
        }
    }

    private Presence RegistrationOfPeer(ReporterStatus status) =>
        new(new ReplicaId(Peer, 0, 0), ++_dot, new("registry", "receiver", "connection:reporter"), $"r{_dot}", status.ToMeta(), default);

    private void Register(PresenceEvent change) =>
        Handle(new ReportingInput.RegistryChanged(new TopicDiff(_registry, _registry = _registry.After([change])!, [change])));

    private void Change(PresenceEvent change) =>
        Handle(new ReportingInput.TopicChanged(new TopicDiff(_room, _room = _room.After([change])!, [change])));

    private void Pass(int seconds)
    {
        for (var tick = 0; tick < seconds; tick++)
        {
            _seconds++;
            Handle(new ReportingInput.Tick());
        }
    }

    private void Handle(ReportingInput input) =>
        _core.Handle(input, new MonotonicTime(_seconds * TimeSpan.TicksPerSecond), _seconds * 1000, _effects);
}
