namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// What this node knows about another reporter: a node that sends events to the same webhook or handler. Each event is assigned to one.
/// When it disappears, this node resends its copies of that reporter's events, and <c>BacklogSince</c>, <c>Stopping</c> and
/// <c>SuspectedSince</c> show which may be undelivered (see <see cref="ReporterMonitor"/>).
/// </summary>
internal sealed class Reporter(NodeId node, ReporterStatus status)
{
    private MonotonicTime _listedSince;
    private MonotonicTime? _caughtUpSince;

    public NodeId Node { get; } = node;

    /// <summary>When the reporter first started, in Unix milliseconds.</summary>
    public long StartedAtUnix { get; } = status.StartedAt;

    public ReporterStatus Status { get; private set; } = status;

    /// <summary>The presence in which it publishes its <see cref="Status"/>; null for a node that failed before that arrived.</summary>
    public Presence? Registration { get; private set; }

    public ReporterState State { get; set; }

    /// <summary>When this node first saw its registration; null if it was there before this node.</summary>
    public MonotonicTime? JoinedAt { get; init; }

    /// <summary>Whether it started to report before this node.</summary>
    public bool IsOlder => JoinedAt is null;

    /// <summary>Whether this node has received every change that the reporter skipped (see <see cref="ReliableSince"/>).</summary>
    public bool IsCaughtUp => _caughtUpSince is not null;

    /// <summary>The earliest time from which it may have undelivered events; null if it keeps up.</summary>
    public MonotonicTime? BacklogSince { get; private set; }

    /// <summary>
    /// When this node learned that the reporter is stopping, and the time up to which all reporters had then seen every change. The
    /// reporter may leave later events unsent.
    /// </summary>
    public (MonotonicTime Since, MonotonicTime? StableTime)? Stopping { get; private set; }

    /// <summary>Since when it has been suspected or missing.</summary>
    public MonotonicTime? SuspectedSince { get; set; }

    /// <summary>Whether its port is closed or it is no longer a member.</summary>
    public bool HasExited { get; set; }

    /// <summary>Takes a status. <c>BehindSeconds</c> bounds the age of its oldest undelivered event; only a fall shows progress.</summary>
    public void Update(Presence registration, ReporterStatus next, MonotonicTime now, MonotonicTime? stableTime)
    {
        if (next.BehindSeconds <= 0)
            BacklogSince = null;
        else if (BacklogSince is null || next.BehindSeconds < Status.BehindSeconds)
            BacklogSince = now + TimeSpan.FromSeconds(-next.BehindSeconds);

        (Registration, Status) = (registration, next);
        if (next.IsStopping)
            Stopping ??= (now, stableTime);
    }

    /// <summary>Records that its registration has appeared or returned, so that this node assigns topics to it.</summary>
    public void MarkListed(MonotonicTime since, bool isCaughtUp)
    {
        (State, SuspectedSince, HasExited) = (ReporterState.Listed, null, false);
        (_listedSince, _caughtUpSince) = (since, isCaughtUp ? since : null);
    }

    /// <summary>This node has all changes that the reporter skipped once the time at which it was listed is stable.</summary>
    public void CatchUp(MonotonicTime? stableTime, MonotonicTime now)
    {
        if (_listedSince <= stableTime)
            _caughtUpSince ??= now;
    }

    /// <summary>
    /// A reporter is relied on from when it is listed. But it skips changes that it received before it started, which may reach this node
    /// later. So for a presence older than the reporter, wait one more tick, or, for a key's first join or last leave (<c>ChangesKey</c>),
    /// until this node has caught up with those changes. Meanwhile both may send an event, with the same id.
    /// </summary>
    /// <returns>Null if it cannot be relied on for such an event yet.</returns>
    public MonotonicTime? ReliableSince(KeyEvent seen)
    {
        if (seen.Presence.SinceUnixSeconds >= StartedAtUnix / 1000)
            return _listedSince;

        return seen.ChangesKey ? _caughtUpSince : _listedSince + ReportingOptions.TickInterval;
    }

    /// <summary>Whether the reporter may have seen the event. It cannot have seen the leaves that the end of its own node causes.</summary>
    public bool MayHaveSeen(KeyEvent seen) =>
        seen.Change.LeaveReason is not (LeaveReason.NodeLeft or LeaveReason.NodeDown)
        || seen.Presence.Node.Incarnation.ProcessId != Node.Incarnation.ProcessId;
}

internal enum ReporterState
{
    /// <summary>Its registration is listed.</summary>
    Listed,

    /// <summary>It has crashed, or it is still reporting from the other side of a partition.</summary>
    Missing,

    /// <summary>It has been missing too long to wait for it to correct its events, so the receiver must rebuild its state.</summary>
    WrittenOff,

    /// <summary>Its process has ended.</summary>
    Ended,
}
