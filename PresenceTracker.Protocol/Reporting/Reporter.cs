namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// What this node knows about another reporter: a node that sends events to the same webhook or handler. Each event is assigned to one.
/// A new reporter skips the changes that it received before it started, so <see cref="ReporterChoice"/> relies on it only from
/// <c>ActiveSince</c> or <c>CaughtUpSince</c>. When it disappears, this node resends its copies of that reporter's events, and
/// <c>BacklogSince</c>, <c>Stopping</c> and <c>SuspectedSince</c> show which may be undelivered (see <see cref="ReporterMonitor"/>).
/// </summary>
internal sealed class Reporter(NodeId node, long startedAt, ReporterStatus status)
{
    public NodeId Node { get; } = node;

    /// <summary>When the reporter started, in Unix milliseconds.</summary>
    public long StartedAt { get; } = startedAt;

    public ReporterStatus Status { get; private set; } = status;

    /// <summary>The presence in which it publishes its <see cref="Status"/>; null for a node that failed before that arrived.</summary>
    public Presence? Registration { get; private set; }

    public ReporterState State { get; set; }

    /// <summary>When this node first saw its registration; null if it was there before this node.</summary>
    public MonotonicTime? JoinedAt { get; init; }

    /// <summary>Since when this node assigns events to it; null if it does not.</summary>
    public MonotonicTime? ActiveSince { get; set; }

    /// <summary>Since when this node has received every change that the reporter skipped at its start; null until then.</summary>
    public MonotonicTime? CaughtUpSince { get; set; }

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
    public void Update(Presence registration, ReporterStatus next, MonotonicTime activeSince, MonotonicTime now, MonotonicTime? stableTime)
    {
        if (next.BehindSeconds is not { } behind || behind <= 0)
        {
            BacklogSince = null;
        }
        else if (BacklogSince is null || behind < Status.BehindSeconds)
        {
            BacklogSince = now + TimeSpan.FromSeconds(-behind);
        }

        (Registration, Status) = (registration, next);
        if (next.IsStopping)
            Stopping ??= (now, stableTime);

        // A node of release 0.2.0 is assigned topics only once it has announced the age of its backlog.
        if (next.StartedAt is not null || next.BehindSeconds is not null)
            ActiveSince ??= activeSince;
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
