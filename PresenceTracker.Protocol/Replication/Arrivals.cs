namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Counts, for one shard, the users of a departed (suspect, down or gone) node who reconnect elsewhere. An <em>arrival</em> is a join of a
/// key that another node already lists in the topic. Each departed node has a <see cref="DepartureHold"/> (hold), from <see cref="Begin"/>
/// to <see cref="End"/>, which keeps its remaining users listed while arrivals continue. An arrival from a node without a hold may be just
/// a second tab. But clients notice a failure before the cluster does, so it is kept briefly, and counted if a hold then begins.
/// </summary>
internal sealed class Arrivals
{
    private const int RecentMax = 10_000;

    private readonly SortedDictionary<ulong, DepartureHold> _byProcess = [];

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
    /// <param name="isHeld">Whether it is in its leave grace, and so among the presences that the hold still expects to arrive.</param>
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
