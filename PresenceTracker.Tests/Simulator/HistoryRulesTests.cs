using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulator;

/// <summary>
/// The history rules detect lost and ghost presences, and exempt only what an injected fault explains. A history records what clients
/// requested and saw. A ghost is listed although it should not be. The holder is the node that tracks a presence, and the viewer is the
/// node from which it is read. Times are in seconds, and leases last 30 s. The number after a key identifies its meta, and a write with a
/// null meta ends the lease.
/// </summary>
public sealed class HistoryRulesTests
{
    private const string Topic = "room";
    private static readonly TimeSpan End = At(100);

    private readonly History _history = new();

    [Fact]
    public void Tracked_key_that_disappears_is_reported_as_lost()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 15, "alice", 1).Joins(at: 20, "alice", 1);

        Assert.Contains(
            "alice is lost on node 1 for 15.00–20.00",
            Assert.Single(LostRule.Check(_history, End).Violations),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    public void Brief_gap_is_allowed_only_when_the_holder_changes(int next, bool isExempt)
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 15, "alice", 1).Joins(at: 15.5, "alice", 2, holder: next);

        Assert.Equal(isExempt ? 0 : 1, LostRule.Check(_history, End).Violations.Count);
    }

    [Fact]
    public void Tracked_key_that_a_node_never_lists_is_reported_as_lost()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1);
        Watch(node: 2);

        Assert.Contains("lost on node 2 for 12.", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Later_fault_does_not_exempt_an_earlier_violation()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: null, At(20), node: 0, isAcknowledged: true);
        Watch(node: 1).Joins(at: 30, "alice", 1).Leaves(at: 32, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Suspend, 1, null, new Span(At(50), At(60))));

        Assert.Contains("for 12.00–20.00", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
        Assert.Contains("for 30.00–32.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Key_may_leave_after_an_end_request_or_lease_expiry()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: null, At(15), node: 0, isAcknowledged: false);
        Track("bob", meta: 2, At(10), node: 0);
        Track("carol", meta: 3, At(10), node: 0);
        Track("carol", meta: 3, At(15), node: 0);
        Write("carol", meta: null, At(15.5), node: 0, isAcknowledged: true);
        Watch(node: 1)
            .Joins(at: 10, "alice", 1)
            .Joins(at: 10, "bob", 2)
            .Joins(at: 10, "carol", 3)
            .Leaves(at: 15.5, "carol", 3)
            .Leaves(at: 16, "alice", 1)
            .Leaves(at: 40.5, "bob", 2);

        Assert.Empty(LostRule.Check(_history, End).Violations);
    }

    [Theory]
    [InlineData(DisturbanceKind.Suspend, 0, null, true)]
    [InlineData(DisturbanceKind.Suspend, 1, null, true)]
    [InlineData(DisturbanceKind.ResetLink, 0, 1, true)]
    [InlineData(DisturbanceKind.Suspend, 2, null, false)]
    [InlineData(DisturbanceKind.BlackholeLink, 0, 2, false)]
    public void Loss_is_exempt_only_during_a_fault_of_the_holder_the_viewer_or_their_link(
        DisturbanceKind kind,
        int node,
        int? other,
        bool isExempt
    )
    {
        Track("alice", meta: 1, At(10), node: 0);
        Track("alice", meta: 1, At(35), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 14, "alice", 1).Joins(at: 20, "alice", 1);
        _history.Add(new Disturbance(kind, node, other, new Span(At(12), At(15))));

        Assert.Equal(isExempt, !LostRule.Check(_history, End).Violations.Any());
    }

    [Fact]
    public void Key_that_stays_missing_after_a_fault_is_reported_as_lost()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 14, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Suspend, 0, null, new Span(At(12), At(15))));

        Assert.Contains("for 20.00–40.00", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Key_that_disappears_with_its_killed_holder_is_reported_as_lost()
    {
        Track("alice", meta: 1, At(11.9), node: 0);
        Watch(node: 1).Joins(at: 11.9, "alice", 1).Leaves(at: 21, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.KillAndRestart, 0, null, new Span(At(12), At(14))));

        Assert.Contains("for 21.00–41.90", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Key_whose_track_returned_during_the_kill_of_its_holder_may_be_missing_until_it_is_renewed()
    {
        Track("alice", meta: 1, At(12.5), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 21, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.KillAndRestart, 0, null, new Span(At(12), At(14))));
        Assert.Empty(LostRule.Check(_history, End).Violations);

        Track("alice", meta: 1, At(25), node: 2);
        Assert.Contains("for 27.00–55.00", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Crash_of_a_former_holder_does_not_exempt_a_later_loss()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Track("alice", meta: 2, At(15), node: 2);
        Watch(node: 1)
            .Joins(at: 10, "alice", 1)
            .Joins(at: 15, "alice", 2, holder: 2)
            .Leaves(at: 18, "alice", 1)
            .Leaves(at: 19, "alice", 2)
            .Joins(at: 22, "alice", 2, holder: 2);
        _history.Add(new Disturbance(DisturbanceKind.KillAndRestartLate, 0, null, new Span(At(12), At(20))));

        Assert.Contains("for 19.00–22.00", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Presence_that_was_never_tracked_is_a_ghost()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 2);

        Assert.Contains("which was never tracked", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Ended_presence_that_reappears_without_a_fault_is_a_ghost()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: null, At(15), node: 2, isAcknowledged: true);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 15.1, "alice", 1).Joins(at: 50, "alice", 1).Leaves(at: 52, "alice", 1);
        Assert.Contains("for 50.00–52.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);

        _history.Add(new Disturbance(DisturbanceKind.ResetLink, 0, 1, new Span(At(14), At(48))));
        Assert.Empty(GhostRule.Check(_history, End).Violations);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void Stale_meta_is_exempt_during_a_fault_of_the_new_holder(int holder, bool isExempt)
    {
        Track("alice", meta: 1, At(10), node: 0);
        Track("alice", meta: 2, At(15), node: 0);
        Watch(node: 0).Joins(at: 10, "alice", 1).Joins(at: 15, "alice", 2, holder: holder).Leaves(at: 30, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Suspend, 1, null, new Span(At(16), At(26))));

        Assert.Equal(isExempt, GhostRule.Check(_history, End).Violations.Count == 0);
    }

    [Fact]
    public void Fault_of_a_future_holder_does_not_exempt_a_stale_meta()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Track("alice", meta: 2, At(15), node: 0);
        Track("alice", meta: 3, At(40), node: 2);
        Watch(node: 0)
            .Joins(at: 10, "alice", 1)
            .Joins(at: 15, "alice", 2)
            .Leaves(at: 30, "alice", 1)
            .Joins(at: 40, "alice", 3, holder: 2)
            .Leaves(at: 40, "alice", 2);
        _history.Add(new Disturbance(DisturbanceKind.Suspend, 2, null, new Span(At(16), At(26))));

        Assert.Contains("for 20.00–30.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, 22, 27)]
    [InlineData(null, 22, 21)]
    [InlineData(null, 18, 45)]
    public void Meta_of_a_partitioned_holder_may_stay_until_the_next_write_unless_the_lease_was_ended(
        int? secondMeta,
        int next,
        int ghostFrom
    )
    {
        Track("alice", meta: 1, At(14), node: 1);
        Write("alice", secondMeta, At(15), node: 0, isAcknowledged: true);
        Track("alice", meta: 3, At(next), node: 0);
        Track("alice", meta: 4, At(40), node: 0);
        Watch(node: 2).Joins(at: 19, "alice", 1, holder: 1).Leaves(at: 50, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Isolate, 1, null, new Span(At(12), At(16))));

        Assert.Contains($"for {ghostFrom}.00–50.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Lease_may_stay_until_expiry_if_its_holder_missed_the_end_and_the_ending_node_crashed()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: null, At(15), node: 2, isAcknowledged: true);
        Watch(node: 1)
            .Joins(at: 10, "alice", 1)
            .Leaves(at: 15.1, "alice", 1)
            .Joins(at: 40, "alice", 1)
            .Leaves(at: 44, "alice", 1)
            .Joins(at: 50, "alice", 1)
            .Leaves(at: 52, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.KillAndRestart, 2, null, new Span(At(16), At(20))));
        Assert.Equal(2, GhostRule.Check(_history, End).Violations.Count);

        _history.Add(new Disturbance(DisturbanceKind.Suspend, 0, null, new Span(At(14), At(30))));
        Assert.Contains("for 50.00–52.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, 45)]
    [InlineData(1, 25)]
    public void Ended_lease_may_stay_until_expiry_if_an_earlier_track_waited_on_a_paused_node(int suspended, int ghostFrom)
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: 2, At(11), node: 2, isAcknowledged: false);
        Write("alice", meta: null, At(12), node: 1, isAcknowledged: true);
        Watch(node: 3).Joins(at: 10, "alice", 1).Leaves(at: 12, "alice", 1).Joins(at: 21, "alice", 1).Leaves(at: 50, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Isolate, 0, null, new Span(At(8), At(20))));
        _history.Add(new Disturbance(DisturbanceKind.Suspend, suspended, null, new Span(At(9), At(18))));

        Assert.Contains($"for {ghostFrom}.00–50.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    /// <summary>
    /// The threshold is 33 ms: 20 ms for the round trip, plus 0.1% clock drift over the 13 s until the holder learns of the end.
    /// </summary>
    [Theory]
    [InlineData(0.032, 45)]
    [InlineData(0.034, 23)]
    public void Ended_lease_may_stay_until_expiry_if_its_last_renewal_is_too_close_to_a_delayed_end(double before, int ghostFrom)
    {
        Track("alice", meta: 1, At(10), node: 0);
        Write("alice", meta: null, At(10 + before), node: 1, isAcknowledged: true);
        Watch(node: 2).Joins(at: 10, "alice", 1).Leaves(at: 10.1, "alice", 1).Joins(at: 21, "alice", 1).Leaves(at: 50, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Isolate, 0, null, new Span(At(8), At(18))));

        Assert.Contains($"for {ghostFrom}.00–50.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Checked_time_excludes_exempt_periods()
    {
        Track("alice", meta: 1, At(8), node: 0);
        Write("alice", meta: null, At(30), node: 0, isAcknowledged: true);
        Watch(node: 1).Joins(at: 9, "alice", 1).Leaves(at: 30, "alice", 1);
        Watch(node: 2).Joins(at: 9, "alice", 1).Leaves(at: 30, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.Suspend, 2, null, new Span(At(15), At(20))));

        var lost = LostRule.Check(_history, End);
        Assert.Equal((At(40), At(30)), (lost.Required, lost.Checked));
        var ghosts = GhostRule.Check(_history, End);
        Assert.Equal((At(130), At(130)), (ghosts.Required, ghosts.Checked));
    }

    [Fact]
    public void Replaced_meta_that_stays_is_a_ghost_unless_one_of_its_writes_was_unacknowledged()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Track("alice", meta: 2, At(15), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Joins(at: 15, "alice", 2).Leaves(at: 30, "alice", 1);
        Assert.Contains("alice ref1", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);

        Write("alice", meta: 1, At(12), node: 1, isAcknowledged: false);
        Assert.Empty(GhostRule.Check(_history, End).Violations);
    }

    [Fact]
    public void Presence_of_a_killed_node_is_a_ghost_after_the_detection_deadline()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 40, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.KillAndRestart, 0, null, new Span(At(12), At(14))));

        Assert.Contains(
            "for 27.00–40.00 s, after KillAndRestart",
            Assert.Single(GhostRule.Check(_history, End).Violations),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(25, 1)]
    [InlineData(31, 0)]
    public void Presence_that_ended_during_a_partition_must_not_join_again_even_briefly(double endedAt, int violations)
    {
        Track("eve", meta: 1, At(10), node: 0);
        Watch(node: 0).Joins(at: 10, "eve", 1).Leaves(endedAt, "eve", 1);
        Watch(node: 1).Joins(at: 10, "eve", 1).Leaves(at: 20, "eve", 1).Joins(at: 31, "eve", 1).Leaves(at: 31.1, "eve", 1);
        _history.Add(new Disturbance(DisturbanceKind.Isolate, 0, null, new Span(At(12), At(30))));

        Assert.Equal(violations, GhostRule.Check(_history, End).Violations.Count);
    }

    [Fact]
    public void Same_ref_with_different_holders_is_a_violation()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1);
        Watch(node: 2).Joins(at: 10, "alice", 1, holder: 1);

        Assert.Contains("one ref is shown as", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void Key_that_disappears_in_a_graceful_stop_is_lost_unless_another_fault_hinders_the_handover()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 13, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.TerminateAndRestart, 0, null, new Span(At(12), At(14))));
        Assert.Contains("for 13.00–40.00", Assert.Single(LostRule.Check(_history, End).Violations), StringComparison.Ordinal);

        _history.Add(new Disturbance(DisturbanceKind.Suspend, 2, null, new Span(At(12), At(20))));
        Assert.Empty(LostRule.Check(_history, End).Violations);
    }

    [Fact]
    public void Lease_outlives_a_graceful_stop_only_on_another_node_and_ends_with_that_node()
    {
        Track("alice", meta: 1, At(10), node: 0);
        Watch(node: 1).Joins(at: 10, "alice", 1).Leaves(at: 39, "alice", 1);
        _history.Add(new Disturbance(DisturbanceKind.TerminateAndRestart, 0, null, new Span(At(12), At(14))));
        Assert.Contains("for 15.00–39.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);

        _history.Add(new SeenHolder("ref1", 2, At(13)));
        Assert.Empty(GhostRule.Check(_history, End).Violations);

        _history.Add(new Disturbance(DisturbanceKind.KillAndRestart, 2, null, new Span(At(20), At(22))));
        Assert.Contains("for 35.00–39.00", Assert.Single(GhostRule.Check(_history, End).Violations), StringComparison.Ordinal);
    }

    [Fact]
    public void List_must_match_the_event_stream_at_that_time()
    {
        Watch(node: 1).Joins(at: 10, "alice", 1).Joins(at: 20, "bob", 2).Leaves(at: 30, "alice", 1);
        void Read(double at, params string[] refs) => _history.Add(new ListRead(1, Topic, At(at), At(at), WatchSession.Digest(refs)));

        Read(12, "ref1");
        Read(19, "ref1", "ref2");
        Read(40, "ref2");
        Assert.Empty(ListRule.Violations(_history, End));

        Read(40, "ref1", "ref2");
        Assert.Single(ListRule.Violations(_history, End));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Track(string key, int meta, TimeSpan at, int node) => Write(key, meta, at, node, isAcknowledged: true);

    private void Write(string key, int? meta, TimeSpan at, int node, bool isAcknowledged) =>
        _history.Add(new LeaseWrite(Topic, key, meta, node, at, at, isAcknowledged));

    private Stream Watch(int node)
    {
        var session = new WatchSession(node, Topic);
        session.State([], At(0));
        _history.Add(session);
        return new Stream(session);
    }

    /// <summary>A builder that adds joins and leaves to a session.</summary>
    private sealed class Stream(WatchSession session)
    {
        public Stream Joins(double at, string key, int meta, int holder = 0)
        {
            session.Diff([new ShownPresence(key, $"ref{meta}", meta, holder, At(at))], [], At(at));
            return this;
        }

        public Stream Leaves(double at, string key, int meta)
        {
            Assert.Contains(session.Shown, shown => shown.Key == key && shown.Number == meta);
            session.Diff([], [(key, $"ref{meta}")], At(at));
            return this;
        }
    }
}
