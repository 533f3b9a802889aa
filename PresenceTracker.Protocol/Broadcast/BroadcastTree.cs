namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// State for Plumtree broadcast: payloads travel over a tree of "eager" links. Other links carry only announcements, after which a node can
/// request a missing payload. A duplicate payload prunes its link from the tree, but only if it comes from the root that this class picks:
/// the origin (publishing node) with the lowest address. After 10 s of silence, the next origin to publish takes its place.
/// </summary>
/// <remarks>
/// Deviation from Plumtree, where the broadcasts of every origin shape the tree. Here all origins share one tree. Concurrent broadcasts
/// would each prune a different link of the same cycle, until the tree falls apart. So all nodes agree on one origin, as bridges agree on
/// the root of their spanning tree.
/// </remarks>
internal sealed class TreeRoot
{
    // A heuristic. It must be long enough for an origin that publishes only now and then, because nodes that disagree on the root may each
    // prune a different link. It must be short, because without a root new links stay eager.
    private static readonly TimeSpan SilentMax = TimeSpan.FromSeconds(10);

    private NodeId? _root;
    private MonotonicTime _lastBroadcastAt;

    public bool Is(NodeId origin) => origin == _root;

    /// <summary>Records that a broadcast of that origin has arrived for the first time, or was published here.</summary>
    public void OnBroadcast(NodeId origin, MonotonicTime now)
    {
        if (_root is null || origin.CompareTo(_root) <= 0 || now - _lastBroadcastAt > SilentMax)
            (_root, _lastBroadcastAt) = (origin, now);
    }
}

/// <summary>
/// Measures how long payloads take to arrive after their announcement or request. A node waits that long before it asks the next announcer.
/// </summary>
/// <remarks>
/// Deviation from Plumtree, whose timeout is fixed. Across continents, a timeout that suits a LAN requests payloads that are still in
/// flight, so they arrive twice and the link becomes eager. Asking too early costs more than asking too late, so the timeout is the slowest
/// delay of the last minutes. It has no margin on top: if several nodes on a path had to ask, each would wait longer than the previous one.
/// </remarks>
internal sealed class TreeDelay
{
    // The length of a measurement window. A heuristic: long enough to have samples in a cluster with few changes, and short enough that
    // one latency spike is soon forgotten.
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private MonotonicTime _windowStart;
    private TimeSpan _slowest;
    private TimeSpan _slowestBefore;

    /// <returns>From <see cref="BroadcastOptions.GraftTimeout"/> to <see cref="BroadcastOptions.GraftTimeoutMax"/>.</returns>
    public TimeSpan Timeout(MonotonicTime now)
    {
        AdvanceWindow(now);
        var slowest = Math.Max(_slowest.Ticks, _slowestBefore.Ticks);
        return TimeSpan.FromTicks(Math.Clamp(slowest, BroadcastOptions.GraftTimeout.Ticks, BroadcastOptions.GraftTimeoutMax.Ticks));
    }

    public void Record(TimeSpan time, MonotonicTime now)
    {
        AdvanceWindow(now);
        if (time > _slowest)
            _slowest = time;
    }

    private void AdvanceWindow(MonotonicTime now)
    {
        if (now - _windowStart < Window)
            return;

        _slowestBefore = now - _windowStart < 2 * Window ? _slowest : TimeSpan.Zero;
        _slowest = TimeSpan.Zero;
        _windowStart = now;
    }
}

/// <summary>A node with which this node exchanges broadcasts directly, and the state of that link.</summary>
internal sealed class BroadcastPeer(NodeId id)
{
    public NodeId Id { get; } = id;

    /// <summary>Whether the neighbor gets payloads immediately, instead of announcements. Every link starts eager.</summary>
    public bool IsEager { get; set; } = true;

    /// <summary>Whether the neighbor may be dead, or too slow for its messages.</summary>
    public bool IsSuspect { get; set; }

    /// <summary>Sent after the next <see cref="BroadcastOptions.AnnounceInterval"/>, even if the link is eager by then.</summary>
    public List<Announcement> Announcements { get; } = [];
}
