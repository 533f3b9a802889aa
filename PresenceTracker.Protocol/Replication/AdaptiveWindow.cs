namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Computes the flush window: how long a shard collects its changes before it sends them as one message, a delta. The window keeps the
/// deltas of all nodes within a budget. Every node receives every delta, so with a fixed window its message rate would grow with the number
/// of writers.
/// </summary>
/// <remarks>
/// As in RTCP (RFC 3550 §6.2), each sender scales its interval with the number of senders that it receives from. With n writers, a window
/// w and c changes per second in total, a writer sends a delta about every w + n/c seconds. For b deltas per second in total, that gives
/// w = n/b × (1 − b/c). Neither n nor c depends on the window, so there is no feedback that could oscillate.
/// </remarks>
/// <param name="deltasPerSecond">The budget b of this shard.</param>
/// <param name="bulkWindow">The shortest window while this shard's own changes exceed that budget, as during a bulk load.</param>
internal sealed class AdaptiveWindow(double deltasPerSecond, TimeSpan bulkWindow)
{
    /// <summary>
    /// The longest window, and the period over which the load is counted, so that a busy writer appears in every period. A heuristic: it
    /// leaves 100 ms for forwarding and repairs within a target of half a second.
    /// </summary>
    public static readonly TimeSpan Max = TimeSpan.FromMilliseconds(400);

    // An inner node of the broadcast tree forwards each delta to up to four neighbors. With this share, it sends twice the budget.
    private const double BroadcastShare = 0.4;

    private readonly SortedSet<ulong> _writers = [];
    private double _changes;
    private double _ownChanges;
    private bool _isBroadcast;
    private MonotonicTime _periodStart;
    private TimeSpan _previous;

    /// <summary>Counts a delta that another node has pushed or broadcast.</summary>
    public void Count(ReplicaChanges delta, bool isBroadcast, MonotonicTime now)
    {
        Advance(now);
        _isBroadcast |= isBroadcast;
        _writers.Add(delta.Replica.Node.Incarnation.ProcessId);
        _changes += delta.To - delta.From;
    }

    /// <summary>Counts the shard's own changes once for each peer. With three or more, they get the budget of broadcasts.</summary>
    public void CountOwn(ulong changes, int peers, MonotonicTime now)
    {
        Advance(now);
        _ownChanges += changes * Math.Clamp(peers, 1, 1 / BroadcastShare);
    }

    /// <returns>Zero while the cluster makes fewer changes than the budget.</returns>
    public TimeSpan Length(MonotonicTime now)
    {
        Advance(now);

        // The incomplete period can only understate the load. Using it too makes the window grow as soon as a burst begins.
        var current = OfCurrentPeriod();
        return current > _previous ? current : _previous;
    }

    private TimeSpan OfCurrentPeriod()
    {
        var budget = deltasPerSecond * Max.TotalSeconds * (_isBroadcast ? BroadcastShare : 1);
        var window = _changes <= budget ? TimeSpan.Zero : Max * Math.Min(1, _writers.Count / budget * (1 - (budget / _changes)));
        return window < bulkWindow && _ownChanges > deltasPerSecond * Max.TotalSeconds ? bulkWindow : window;
    }

    private void Advance(MonotonicTime now)
    {
        var age = now - _periodStart;
        if (age < Max)
            return;

        _previous = age < 2 * Max ? OfCurrentPeriod() : TimeSpan.Zero;
        _periodStart = now;
        _writers.Clear();
        (_changes, _ownChanges, _isBroadcast) = (0, 0, false);
    }
}
