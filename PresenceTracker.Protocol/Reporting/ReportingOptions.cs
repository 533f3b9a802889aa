namespace PresenceTracker.Protocol.Reporting;

/// <summary>The settings of a <see cref="ReportingCore"/>.</summary>
/// <param name="Name">The key under which the reporters (the nodes that send events to one webhook or handler) register.</param>
/// <param name="Owner">The owner of the presences that register them. No client can use it, so none can pose as a reporter.</param>
/// <param name="ShardCount">Each shard has its own queue, with one batch in flight.</param>
/// <param name="ProtocolPeriod">The period of the failure detector, from which the time windows are derived.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ReportingOptions(string Name, string Owner, int ShardCount, TimeSpan ProtocolPeriod)
{
    /// <summary>The maximum number of events in a batch.</summary>
    public const int BatchMax = 100;

    /// <summary>How often the core must receive <see cref="ReportingInput.Tick"/>.</summary>
    public static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a stopping node keeps delivering its backlog.</summary>
    public static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);

    /// <summary>How long a stopping node waits for <see cref="ReportingCore.IsStopAcknowledged"/> before it leaves the cluster.</summary>
    public static readonly TimeSpan StopNoticeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait before retrying a failed delivery.</summary>
    internal static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>How many earlier reporters of this process have failed with an exception.</summary>
    public int Restarts { get; init; }

    /// <summary>
    /// The memory limit for each of: undelivered events, copies of other reporters' events, recently reported keys, and keys to retry.
    /// </summary>
    public long BytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>How long a reporter may be unreachable before the others stop waiting for it to correct its own reports.</summary>
    public TimeSpan WriteOffAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The time in which a crash is detected, and in which all nodes catch up after a fault.</summary>
    internal TimeSpan SettleTime => 10 * Period;

    /// <summary>The time in which a change reaches every node of a healthy cluster, with a wide margin.</summary>
    internal TimeSpan ReplicationLagMax => 3 * Period;

    /// <summary>
    /// The length of a period that counts as over only once all reporters have confirmed the changes made in it. The confirmation takes
    /// another <c>ReplicationLagMax</c>, so the whole wait is about <c>SettleTime</c>.
    /// </summary>
    internal TimeSpan StabilityWait => SettleTime - ReplicationLagMax;

    /// <summary>
    /// The delay before a reset, which makes the webhook or handler rebuild its state. It lets a stopping node send its last event, and
    /// lets the nodes agree which one sends the reset.
    /// </summary>
    internal static TimeSpan ResetDelay => DrainTime + TickInterval;

    private TimeSpan Period => ProtocolPeriod > TickInterval ? ProtocolPeriod : TickInterval;
}
