namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Detects that this process was paused, and then delays its answer to peers that want to show its presences again. Those are outdated
/// until it has handled the connections that closed and the leases that ended meanwhile. So are the changes in its socket buffers.
/// </summary>
/// <remarks>Gossip (replication) detects the pause itself, as it can read those buffers before the failure detector reports it.</remarks>
/// <param name="tickInterval">The longest time between two calls of <see cref="OnInput"/> while the process runs.</param>
internal sealed class PauseRecovery(TimeSpan tickInterval)
{
    // No failure detector preset marks a node down sooner.
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(3);

    // An estimate of the time that a node needs for its overdue timers and its socket buffers. It ends just before peers retry.
    private static readonly TimeSpan BacklogTime = TimeSpan.FromMilliseconds(900);

    // The smallest step by which the delay is extended, because each extension is sent to every shard.
    private static readonly TimeSpan ExtensionMin = TimeSpan.FromMilliseconds(100);

    // How long after a pause a request or a lost connection is attributed to it. Without a limit, a node whose clients keep leaving would
    // never answer.
    private static readonly TimeSpan ReturnsWithin = TimeSpan.FromSeconds(10);

    private MonotonicTime? _lastInputAt;
    private MonotonicTime? _resumedAt;
    private MonotonicTime? _withholdsUntil;
    private TimeSpan _duration;

    public void OnInput(GossipStep step)
    {
        if (step.Now - _lastInputAt is { } silence && silence > tickInterval + PauseMin)
        {
            (_resumedAt, _duration, _withholdsUntil) = (step.Now, silence, null);
            step.Emit(new GossipEffect.ReportPause(silence));
        }

        _lastInputAt = step.Now;
    }

    /// <summary>Whether a message that arrives now may have been sent during the pause.</summary>
    public bool IsReadingBacklog(MonotonicTime now) => now - _resumedAt < BacklogTime;

    /// <summary>
    /// Handles a peer's request for the number of this node's latest operation. The peer had marked this node down, and shows its presences
    /// again once it has caught up to that number. So after a pause, the answer is withheld until outdated presences have ended.
    /// </summary>
    /// <returns>False if it is too early to answer. The peer retries.</returns>
    public bool TryAdmitRequest(GossipStep step)
    {
        if (_withholdsUntil is null && step.Now - _resumedAt < ReturnsWithin)
            Withhold(step);
        return !(step.Now < _withholdsUntil);
    }

    /// <summary>Keeps withholding answers, because a node with thousands of clients needs seconds to find all closed connections.</summary>
    public void OnLostConnectionFound(GossipStep step)
    {
        if (step.Now + BacklogTime - _withholdsUntil >= ExtensionMin && step.Now - _resumedAt < ReturnsWithin)
            Withhold(step);
    }

    // Also notifies the shards: a connection found lost by then broke during the pause, so a leave grace no longer than the pause is over.
    private void Withhold(GossipStep step)
    {
        _withholdsUntil = step.Now + BacklogTime;
        step.Emit(new GossipEffect.EndLeaveGraces(_duration, _withholdsUntil.Value));
    }
}
