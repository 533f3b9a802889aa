using PresenceTracker.Protocol.Handovers;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// A lease as four last-writer-wins registers (Johnson and Thomas, 1975): its renewal, meta, visibility and duration. A call and another
/// node's copy have the same form. A register that they do not write has the default stamp, which never wins.
/// </summary>
internal readonly record struct LeaseRegisters(LeaseStamps Stamps)
{
    /// <inheritdoc cref="HeldLease.RenewedAt"/>
    public MonotonicTime RenewedAt { get; init; }

    public TimeSpan Duration { get; init; }

    public required Meta Meta { get; init; }

    public bool IsInvisible { get; init; }

    /// <summary>The join time, which changes with the visibility.</summary>
    public long Since { get; init; }

    public HeldLease Held => new(RenewedAt, Duration, Stamps);

    public static LeaseRegisters Of(Presence own, HeldLease held) =>
        Of(own) with
        {
            Stamps = held.Stamps,
            RenewedAt = held.RenewedAt,
            Duration = held.Duration,
        };

    /// <summary>A copy writes no renewal, because only its holder knows the expiry.</summary>
    public static LeaseRegisters Of(Presence copy) =>
        new(copy.Stamps with { Renewal = default })
        {
            Duration = copy.Timing.Duration,
            Meta = copy.Meta,
            IsInvisible = copy.IsInvisible,
            Since = copy.SinceUnixSeconds,
        };

    public static LeaseRegisters Of(WriteOperation.Track track, LeaseStamp stamp, bool writesMeta, MonotonicTime now) =>
        new(
            new LeaseStamps(
                stamp,
                writesMeta ? stamp : default,
                track.IsInvisible is null ? default : stamp,
                track.KeepsDuration ? default : stamp
            )
        )
        {
            RenewedAt = now,
            Duration = track.Lease,
            Meta = track.Meta,
            IsInvisible = track.IsInvisible == true,
            Since = track.Since,
        };

    public static LeaseRegisters Of(OfferedLease lease, MonotonicTime now) =>
        new(lease.Stamps)
        {
            RenewedAt = MonotonicTime.Min(lease.ExpiresAt + -lease.Duration, now),
            Duration = lease.Duration,
            Meta = lease.Meta,
            IsInvisible = lease.IsInvisible,
            Since = lease.Since,
        };

    /// <summary>Takes each register from the side with the later stamp, and from this side if the stamps are equal.</summary>
    public LeaseRegisters Merge(LeaseRegisters other)
    {
        var renewal = other.Stamps.Renewal > Stamps.Renewal ? other : this;
        var meta = other.Stamps.Meta > Stamps.Meta ? other : this;
        var visibility = other.Stamps.Visibility > Stamps.Visibility ? other : this;
        var duration = other.Stamps.Duration > Stamps.Duration ? other : this;

        // A copy from a node of 0.14 has a stamp for its duration, but no value.
        var knownDuration = Duration > TimeSpan.Zero ? Duration : other.Duration;
        return new(new LeaseStamps(renewal.Stamps.Renewal, meta.Stamps.Meta, visibility.Stamps.Visibility, duration.Stamps.Duration))
        {
            RenewedAt = renewal.RenewedAt,
            Duration = duration.Duration > TimeSpan.Zero ? duration.Duration : knownDuration,
            Meta = meta.Meta,
            IsInvisible = visibility.IsInvisible,
            Since = visibility.IsInvisible == IsInvisible ? Since : visibility.Since,
        };
    }

    public bool LooksLike(Presence copy) => IsInvisible == copy.IsInvisible && Meta.StructurallyEquals(copy.Meta);
}
