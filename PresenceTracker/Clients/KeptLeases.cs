using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Clients;

/// <summary>The leases that a <see cref="PresenceClient"/> keeps alive, ordered by their next renewal.</summary>
internal sealed class KeptLeases(TimeSpan leaseDuration)
{
    // Renewing three times per lease duration tolerates missed renewals.
    private const int RenewalsPerLease = 3;

    private const int CompactionThreshold = 1_000;

    // After a node is replaced, its leases reappear only at their next renewal. So even long leases are renewed this often.
    private static readonly TimeSpan RenewalIntervalMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<PresenceId, KeptLease> _leases = [];

    // One entry per lease. An entry is stale if the lease has been renewed or forgotten since it was queued.
    private readonly PriorityQueue<KeptLease, TimeSpan> _renewals = new();

    public IEnumerable<PresenceId> Ids => _leases.Keys;

    /// <summary>Records a renewal. The next one is due after a third of the duration, or after a minute if that is sooner.</summary>
    public KeptLease Keep(PresenceId id, Meta meta, TimeSpan now)
    {
        var interval = leaseDuration / RenewalsPerLease;
        var renewAt = now + (interval < RenewalIntervalMax ? interval : RenewalIntervalMax);
        if (_leases.TryGetValue(id, out var lease))
        {
            (lease.Meta, lease.RenewAt) = (meta, renewAt);
        }
        else
        {
            _leases[id] = lease = new KeptLease(id) { Meta = meta, RenewAt = renewAt };
            _renewals.Enqueue(lease, renewAt);
        }

        return lease;
    }

    public void Forget(PresenceId id)
    {
        _leases.Remove(id);
        if (_renewals.Count < CompactionThreshold || _renewals.Count < 2 * _leases.Count)
            return;

        // Rebuild the queue, because the entries of forgotten leases would otherwise stay until they are due.
        _renewals.Clear();
        foreach (var lease in _leases.Values)
            _renewals.Enqueue(lease, lease.RenewAt);
    }

    /// <param name="refusal">The reason for a rejection, or null if the call succeeded.</param>
    public void RecordResponse(ClientCall.WriteLease call, string? refusal)
    {
        if (call.Lease is not { } lease)
            return;

        (lease.IsInFlight, lease.Refusal) = (false, refusal);
        if (refusal is not null)
        {
            // A rejected call changes nothing. Go back to the last accepted meta, unless a newer call has replaced it.
            call.Abandon();
            if (lease.Accepted is { } before && ReferenceEquals(lease.Meta, call.Call.Meta))
                lease.Meta = before;
        }
        else
        {
            lease.Accepted = call.Call.Meta;
        }
    }

    /// <summary>Forgets a lease if all of its calls were rejected or abandoned, and none is still in flight.</summary>
    /// <returns>The call that ends the lease if the cluster lists it; otherwise null.</returns>
    public LeaseCall? EndIfUnwanted(KeptLease lease)
    {
        if (lease.Callers > 0 || lease.IsInFlight || !IsKept(lease))
            return null;

        Forget(lease.Id);
        return lease.Accepted is null ? null : LeaseCall.End(lease.Id);
    }

    /// <summary>The earliest due renewal, or null if none is due. It is returned until the lease is kept again or forgotten.</summary>
    public LeaseCall? NextDue(TimeSpan now)
    {
        while (_renewals.TryPeek(out var lease, out var at) && at <= now)
        {
            if (IsKept(lease) && lease.RenewAt <= now)
            {
                return LeaseCall.Renewal(lease.Id, leaseDuration, lease.Meta);
            }

            _renewals.Dequeue();
            if (IsKept(lease))
            {
                _renewals.Enqueue(lease, lease.RenewAt);
            }
        }

        return null;
    }

    private bool IsKept(KeptLease lease) => _leases.GetValueOrDefault(lease.Id) == lease;
}

/// <summary>One lease that a program outside the cluster keeps, from its first call until its end.</summary>
internal sealed class KeptLease(PresenceId id)
{
    public PresenceId Id { get; } = id;

    /// <summary>The meta to send with renewals: the latest one that was requested and not rejected.</summary>
    public required Meta Meta { get; set; }

    /// <summary>The latest meta that the cluster accepted, or null if there is none yet.</summary>
    public Meta? Accepted { get; set; }

    /// <summary>Why the cluster rejected the latest call, or null if it succeeded.</summary>
    public string? Refusal { get; set; }

    public TimeSpan RenewAt { get; set; }

    /// <summary>The number of calls for this lease that were neither rejected nor abandoned.</summary>
    public int Callers { get; set; }

    /// <summary>Whether a call for this lease has been sent and not answered yet.</summary>
    public bool IsInFlight { get; set; }
}
