namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a slow receiver stays right while leases move: it gets no reset, learns of a new user in time, and knows the listed refs.
/// </summary>
internal sealed class SlowReceiverChecker(SortedDictionary<string, ExpectedLease> leases) : Checker
{
    private static readonly TimeSpan JoinReportedWithin = TimeSpan.FromSeconds(10);

    // What a receiver has that follows refs instead of keys.
    private readonly SortedSet<string> _refs = new(StringComparer.Ordinal);
    private int? _resets;

    public override string Rule => "a move is no news to a receiver";

    /// <summary>Call it once the receiver has every lease.</summary>
    public void Begin(SimulatedCluster cluster) => _resets = cluster.Receiver.Resets;

    /// <summary>Call it after the last move, when nothing is left to report.</summary>
    public void End(SimulatedNode remaining)
    {
        _resets = null;
        if (!_refs.SetEquals(remaining.Reporter!.Presences.Select(presence => presence.Ref)))
            throw Violation($"the receiver has other refs than {remaining} lists");
    }

    /// <summary>Returns the visible leases that the receiver does not have online.</summary>
    public IEnumerable<ExpectedLease> MissingAt(SimulatedReceiver receiver)
    {
        var online = new SortedSet<string>(receiver.Fold.Online, StringComparer.Ordinal);
        return leases.Values.Where(lease => !lease.IsInvisible && !online.Contains(ReceiverState.NameOf(lease.Id.Topic, lease.Id.Key)));
    }

    public override void Reported(SimulatedNode node, KeyEvent report)
    {
        if (report.Change.Kind != PresenceEventKind.Joined)
            _refs.Remove((report.Change.Previous ?? report.Presence).Ref);
        if (!report.IsLeave)
            _refs.Add(report.Presence.Ref);
    }

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (_resets is null)
            return;

        if (cluster.Receiver.Resets > _resets)
            throw Violation("the receiver gets a reset");
        if (MissingAt(cluster.Receiver).FirstOrDefault(lease => cluster.Events.Now - lease.WrittenAt > JoinReportedWithin) is { } missing)
            throw Violation($"the receiver has {missing.Id} offline");
    }
}
