namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Extends the leave graces of this node's lost connections while new connections wait for admission. After a proxy has dropped them all,
/// the node's own queue would otherwise make users appear offline who have reconnected in time.
/// </summary>
internal sealed class AdmissionHold
{
    // Covers the interval between two reports, and the time that the last admitted clients need to join. It equals the default leave
    // grace, so a burst of connections does not delay the leave of a user who goes after it.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(3);

    // As for a DepartureHold. A flood of connections must not keep those listed who have left.
    private static readonly TimeSpan DurationMax = TimeSpan.FromSeconds(60);

    private MonotonicTime _limit;

    /// <summary>When the latest hold ends or ended; null if there was none.</summary>
    public MonotonicTime? End { get; private set; }

    /// <summary>Begins or prolongs a hold. First complete the leaves that are due, or the next hold would extend them too.</summary>
    public void OnClientsWaiting(MonotonicTime now)
    {
        if (!(now < End))
            _limit = now + DurationMax;
        End = now + Margin < _limit ? now + Margin : _limit;
    }
}
