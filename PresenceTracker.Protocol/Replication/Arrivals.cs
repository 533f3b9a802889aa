namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Records one shard's <em>arrivals</em>: joins of a key that another node already lists in the topic. If that node has departed (is
/// suspect, down or gone), its user has reconnected. The node's <see cref="DepartureHold"/> counts these arrivals, and keeps the node's
/// remaining users listed while more arrive, so that they do not appear offline.
/// </summary>
internal sealed class Arrivals
{
    private const int RecentMax = 10_000;

    private readonly SortedDictionary<ulong, DepartureHold> _byProcess = [];

    // Presences of nodes that are up, whose key has joined on another node. That is a second tab, unless their node turns out to be gone.
    private readonly Queue<(Presence Earlier, MonotonicTime At)> _recent = [];
    private MonotonicTime _now;

    public DepartureHold? HoldOf(NodeId node) => _byProcess.GetValueOrDefault(node.Incarnation.ProcessId);

    public void Advance(MonotonicTime now)
    {
        _now = now;
        while (_recent.TryPeek(out var oldest) && now - oldest.At > DepartureHold.Lookback)
            _recent.Dequeue();
    }

    /// <summary>Records that the key of <paramref name="earlier"/>, a listed presence, has joined on another node.</summary>
    /// <param name="isHeld">Whether it is in its leave grace, so that the hold has counted its user as missing.</param>
    /// <returns>Whether the presence's node has departed.</returns>
    public bool Add(Presence earlier, bool isHeld)
    {
        if (HoldOf(earlier.Node) is { } hold)
        {
            hold.AddArrival(earlier.Key, _now, wasMissing: isHeld);
            return true;
        }

        if (_recent.Count == RecentMax)
            _recent.Dequeue();
        _recent.Enqueue((earlier, _now));
        return false;
    }

    /// <summary>Starts reporting to the hold, including recent arrivals. Forgets other holds that are past their time limit.</summary>
    /// <returns>The node's presences whose users have already arrived. The caller unlists them, unless they have ended since.</returns>
    public List<Presence> Begin(DepartureHold hold)
    {
        if (_byProcess.GetValueOrDefault(hold.Process) == hold)
            return [];

        _byProcess.Values.Where(other => other.Limit < _now).ToList().ForEach(over => End(over.Process));
        _byProcess[hold.Process] = hold;
        var arrived = _recent.Where(one => one.Earlier.Node.Incarnation.ProcessId == hold.Process).DistinctBy(one => one.Earlier).ToList();
        arrived.ForEach(one => hold.AddArrival(one.Earlier.Key, one.At, wasMissing: false));
        return arrived.ConvertAll(one => one.Earlier);
    }

    public void End(ulong process) => _byProcess.Remove(process);
}
