namespace PresenceTracker.Protocol.Replication;

/// <summary>What only the holder knows about a lease, because a write that changes nothing for readers is not replicated.</summary>
/// <param name="RenewedAt">Negative if the lease was handed over, and last renewed before this node's clock began.</param>
/// <param name="Duration">The time from the last renewal to the expiry.</param>
internal sealed record HeldLease(MonotonicTime RenewedAt, TimeSpan Duration, LeaseStamps Stamps)
{
    public MonotonicTime ExpiresAt => RenewedAt + Duration;
}

/// <summary>What a <see cref="PresenceSet"/> needs to know about the leases of its own node.</summary>
internal interface ILeaseHolder
{
    /// <summary>Returns the stamps that a new version of the local presence gets.</summary>
    LeaseStamps StampsOf(PresenceId id);

    /// <summary>Returns the timing that a new version of the local presence gets.</summary>
    LeaseTiming TimingOf(PresenceId id);

    /// <summary>Whether the local copy of a lease stays, although a newer one is listed.</summary>
    /// <param name="isNew">Whether the local copy is being tracked now.</param>
    bool Keeps(Presence own, Presence newer, bool isNew);
}
