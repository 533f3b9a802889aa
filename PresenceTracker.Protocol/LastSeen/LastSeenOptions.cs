using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>The limits and timeouts of the last-seen table.</summary>
internal sealed record LastSeenOptions
{
    /// <summary>The table keeps at least this many of the latest keys, and at most twice as many. Default 100,000.</summary>
    public int KeysMin { get; init; } = 100_000;

    /// <summary>How long changes are batched before they are sent. Default 250 ms, so a busy link carries four batches a second.</summary>
    public TimeSpan FlushInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The minimum wait for the node that held a user to report the last-seen time. After it, this node shares the time that it observed.
    /// Default 15 s: the time that a report needs to reach 120 nodes, each of which passes it to the next.
    /// </summary>
    public TimeSpan ReportTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The longest that detecting a failed node is assumed to take. Default 1 min: twice the maximum on a LAN.</summary>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a starting node that has received the presences waits for its neighbours' last-seen tables before it becomes ready without
    /// them. Default 5 s.
    /// </summary>
    public TimeSpan TransferTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a stopping node waits for its neighbours to acknowledge its times. Default 2 s, which allows one retry.</summary>
    public TimeSpan HandoverTimeout { get; init; } = TimeSpan.FromSeconds(2);

    public PageLimits Pages { get; init; } = new();
}
