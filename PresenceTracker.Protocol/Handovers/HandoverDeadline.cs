namespace PresenceTracker.Protocol.Handovers;

/// <summary>Decides how long a shutdown waits for the leases that a shard held when the handover was requested.</summary>
internal sealed class HandoverDeadline
{
    // Covers a receiver that accepts and then stalls: 3 s for its presences, 1 s for a repeated offer, and the offer to the next peer.
    private static readonly TimeSpan WithoutProgressMin = TimeSpan.FromSeconds(4.5);

    // An application that keeps tracking new leases never lets the handover become idle.
    private static readonly TimeSpan AfterLastRelease = TimeSpan.FromSeconds(1);

    private readonly LookupTable<PresenceId, bool> _unreleased = new();
    private readonly MonotonicTime _latest;
    private readonly TimeSpan _withoutProgress;
    private MonotonicTime _due;

    public HandoverDeadline(List<PresenceId> leases, TimeSpan timeout, MonotonicTime now)
    {
        Leases = leases;
        leases.ForEach(id => _unreleased[id] = true);
        _latest = now + timeout;

        // A node that needs more time in total also makes progress less often.
        _withoutProgress = WithoutProgressMin * Math.Max(1, timeout / LeaseHandoverRequested.Timeout);
        Extend(now);
    }

    public List<PresenceId> Leases { get; }

    public bool HasPassed(MonotonicTime now) => now >= _due || now >= _latest;

    public void OnAccepted(List<PresenceId> leases, MonotonicTime now)
    {
        if (leases.Exists(_unreleased.Contains))
            Extend(now);
    }

    public void OnReleased(PresenceId lease, MonotonicTime now)
    {
        if (_unreleased.Remove(lease))
            Extend(now);
    }

    private void Extend(MonotonicTime now) => _due = now + (_unreleased.Count > 0 ? _withoutProgress : AfterLastRelease);
}
