namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// A presence's owner (a connection or a lease) is silent once it is lost or has expired. The presence ends later, but the user's last-seen
/// time should be the owner's last sign of life. This class keeps that time until the presence is tracked again or ends.
/// </summary>
internal sealed class SilentOwners
{
    private readonly LookupTable<PresenceId, MonotonicTime> _aliveAt = new();
    private readonly List<(PresenceId Id, TimeSpan Silence)> _ended = [];

    /// <summary>Records the last sign of life. Only the first report counts, because a lost connection is reported repeatedly.</summary>
    public void Add(PresenceId id, MonotonicTime aliveAt)
    {
        if (!_aliveAt.Contains(id))
            _aliveAt[id] = aliveAt;
    }

    /// <returns>Null if the owner is not known to be silent.</returns>
    public TimeSpan? SilenceOf(PresenceId id, MonotonicTime now) => _aliveAt.TryGet(id, out var aliveAt) ? now - aliveAt : null;

    public void OnTracked(PresenceId id)
    {
        if (_aliveAt.Count > 0)
            _aliveAt.Remove(id);
    }

    public void OnEnded(PresenceId id, MonotonicTime now)
    {
        if (_aliveAt.Count > 0 && _aliveAt.Remove(id, out var aliveAt))
            _ended.Add((id, now - aliveAt));
    }

    /// <summary>Adds the silent presences that ended in this batch of changes, each with how long its owner had been silent.</summary>
    public ChangeBatch Annotate(ChangeBatch batch, MonotonicTime now)
    {
        foreach (var id in batch.EndedAutomatically)
            OnEnded(id, now);
        if (_ended.Count == 0)
            return batch;

        batch = batch with { TimedOut = [.. _ended] };
        _ended.Clear();
        return batch;
    }
}
