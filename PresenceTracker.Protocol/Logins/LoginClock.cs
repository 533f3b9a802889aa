namespace PresenceTracker.Protocol.Logins;

/// <summary>
/// Issues the stamps that order logins. A stamp is above every stamp that this node has seen, plus the time that has passed since
/// (Lamport, 1978, "Physical clocks"). A node with a slow wall clock thus keeps pace with the others, even during a network partition.
/// Not thread-safe.
/// </summary>
internal sealed class LoginClock
{
    private long _highest;
    private MonotonicTime? _advancedAt;

    public void Observe(long stamp, MonotonicTime now)
    {
        AdvanceTo(now);
        _highest = Math.Max(_highest, stamp);
    }

    /// <param name="listed">The key's presences. Readers can see one before it is passed to <see cref="Observe"/>.</param>
    public long Next(long utcTicks, MonotonicTime now, IEnumerable<Presence> listed)
    {
        AdvanceTo(now);
        foreach (var presence in listed)
            Observe(presence.LoginStamp, now);

        var successor = SaturatingAdd(_highest, 1);
        return _highest = Math.Max(utcTicks, successor);
    }

    private void AdvanceTo(MonotonicTime now)
    {
        if (_advancedAt is { } previous && now > previous)
            _highest = SaturatingAdd(_highest, (now - previous).Ticks);
        _advancedAt = now;
    }

    // Real stamps never reach the maximum. This prevents an overflow if a peer sends it.
    private static long SaturatingAdd(long stamp, long ticks) => stamp + Math.Min(ticks, long.MaxValue - stamp);
}
