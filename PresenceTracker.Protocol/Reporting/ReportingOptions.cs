namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// The settings of a <see cref="ReportingCore"/>, which sends presence events to a webhook or handler. The nodes that do so (reporters)
/// divide the topics among them. If events are lost, one sends a reset, which makes the webhook or handler rebuild its state.
/// </summary>
/// <param name="Name">The key of the presence that each reporter tracks, so that the others can find it.</param>
/// <param name="Owner">The owner of those presences. No client can use it, so none can pose as a reporter.</param>
/// <param name="ShardCount">Each shard has its own queue, with one batch in flight.</param>
/// <param name="ProtocolPeriod">The period of the failure detector, from which the time windows are derived.</param>
internal sealed record ReportingOptions(string Name, string Owner, int ShardCount, TimeSpan ProtocolPeriod)
{
    /// <summary>The maximum number of new events in a batch.</summary>
    public const int BatchMax = 100;

    /// <summary>How often the core must receive <see cref="ReportingInput.Tick"/>.</summary>
    public static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a stopping node keeps delivering its queued events. The last node continues while it makes progress.</summary>
    public static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);

    /// <summary>How long a stopping node waits for the other reporters to acknowledge its stop before it leaves the cluster.</summary>
    public static readonly TimeSpan StopNoticeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait before retrying a failed delivery.</summary>
    internal static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>How often reporting has crashed in this process. A crash loses the queued events, so the next run sends a reset.</summary>
    public int Restarts { get; init; }

    /// <summary>
    /// The memory limit for each of: undelivered events, copies of other reporters' events, recently reported keys, and keys to retry.
    /// </summary>
    public long BytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>The part of the undelivered events that can wait for a handler's retries, which leaves room for other keys.</summary>
    internal long WaitingBytesMax => BytesMax / 4 * 3;

    /// <summary>How long the others wait for an unreachable reporter to return and correct its events, before they plan a reset.</summary>
    public TimeSpan WriteOffAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The time in which a crash is detected, and in which all nodes catch up after a fault.</summary>
    internal TimeSpan SettleTime => 10 * Period;

    /// <summary>The time in which a change reaches every node of a healthy cluster, with a wide margin.</summary>
    internal TimeSpan ReplicationLagMax => 3 * Period;

    /// <summary>
    /// How long after an event or a fault a reporter keeps what it needs to resend or correct events. All reporters must then confirm that
    /// they have seen that period's changes, which takes another <c>ReplicationLagMax</c>, so the whole wait is about <c>SettleTime</c>.
    /// </summary>
    internal TimeSpan StabilityWait => SettleTime - ReplicationLagMax;

    /// <summary>The delay before a reset, so that a stopping node can send its last event, and the nodes agree on the sender.</summary>
    internal static TimeSpan ResetDelay => DrainTime + TickInterval;

    private TimeSpan Period => ProtocolPeriod > TickInterval ? ProtocolPeriod : TickInterval;
}
