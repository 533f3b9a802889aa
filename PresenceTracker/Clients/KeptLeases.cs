using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Clients;

/// <summary>The leases (presences that expire unless renewed) that a <see cref="PresenceClient"/> keeps alive, by next renewal.</summary>
internal sealed class KeptLeases(TimeSpan leaseDuration)
{
    // Renewing three times per lease duration tolerates missed renewals.
    private const int RenewalsPerLease = 3;

    // After a node is replaced, its leases reappear only at their next renewal. So even long leases are renewed this often.
    private static readonly TimeSpan RenewalIntervalMax = TimeSpan.FromMinutes(1);

    // All leases have the same renewal interval, so appending each renewed lease keeps the list in order.
    private readonly LinkedList<KeptLease> _byRenewal = [];
    private readonly Dictionary<PresenceId, LinkedListNode<KeptLease>> _leases = [];

    public IEnumerable<PresenceId> Ids => _leases.Keys;

    /// <summary>Records a renewal. The next one is due after a third of the duration, or after a minute if that is sooner.</summary>
    public KeptLease Keep(PresenceId id, Meta meta, TimeSpan now)
    {
        var lease = _leases.GetValueOrDefault(id)?.Value ?? new KeptLease(id) { Meta = meta };
        var interval = leaseDuration / RenewalsPerLease;
        (lease.Meta, lease.RenewAt) = (meta, now + (interval < RenewalIntervalMax ? interval : RenewalIntervalMax));
        Forget(id);
        _leases[id] = _byRenewal.AddLast(lease);
        return lease;
    }

    public void Forget(PresenceId id)
    {
        if (_leases.Remove(id, out var node))
            _byRenewal.Remove(node);
    }

    /// <param name="refusal">The reason for a rejection, or null if the call succeeded.</param>
    public void RecordResponse(ClientCall.WriteLease call, string? refusal)
    {
        if (call is not { Lease: { } lease, Call: LeaseCall.Renewal renewal })
            return;

        (lease.IsInFlight, lease.Refusal) = (false, refusal);
        if (refusal is not null)
        {
            // A rejected call changes nothing. Go back to the last accepted meta, unless a newer call has replaced it.
            call.Abandon();
            if (lease.Accepted is { } before && ReferenceEquals(lease.Meta, renewal.Meta))
                lease.Meta = before;
        }
        else
        {
            lease.Accepted = renewal.Meta;
        }
    }

    /// <summary>Forgets a lease if all of its calls were rejected or abandoned, and none is still in flight.</summary>
    /// <returns>The call that ends the lease if the cluster lists it; otherwise null.</returns>
    public LeaseCall? EndIfUnwanted(KeptLease lease)
    {
        if (lease.Callers > 0 || lease.IsInFlight || _leases.GetValueOrDefault(lease.Id)?.Value != lease)
            return null;

        Forget(lease.Id);
        return lease.Accepted is null ? null : new LeaseCall.End(lease.Id);
    }

    /// <summary>The earliest due renewal, or null if none is due. It is returned until the lease is kept again or forgotten.</summary>
    public LeaseCall.Renewal? NextDue(TimeSpan now) =>
        _byRenewal.First?.Value is { } lease && lease.RenewAt <= now ? new LeaseCall.Renewal(lease.Id, leaseDuration, lease.Meta) : null;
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

    /// <summary>The number of application calls that want this lease. A call that is rejected or abandoned no longer counts.</summary>
    public int Callers { get; set; }

    public bool IsInFlight { get; set; }
}
