namespace PresenceTracker.Protocol.Replication;

/// <summary>The meta and the visibility of a copy of a lease, with its stamps.</summary>
/// <param name="Since">The join time, which changes with the visibility.</param>
internal readonly record struct LeaseContent(Meta Meta, bool IsInvisible, long Since, LeaseStamps Stamps)
{
    public static LeaseContent Of(Presence copy, LeaseStamps stamps) => new(copy.Meta, copy.IsInvisible, copy.SinceUnixSeconds, stamps);

    /// <summary>Takes the other copy's meta and visibility, where they are later. The renewal stays, as a copy has no expiry.</summary>
    public LeaseContent Merge(LeaseContent other)
    {
        var merged = this;
        if (other.Stamps.Meta > Stamps.Meta)
            merged = merged with { Meta = other.Meta, Stamps = merged.Stamps with { Meta = other.Stamps.Meta } };
        if (other.Stamps.Visibility > Stamps.Visibility)
        {
            var since = other.IsInvisible == IsInvisible ? Since : other.Since;
            merged = new(merged.Meta, other.IsInvisible, since, merged.Stamps with { Visibility = other.Stamps.Visibility });
        }

        return merged;
    }

    public bool LooksLike(Presence copy) => IsInvisible == copy.IsInvisible && Meta.StructurallyEquals(copy.Meta);
}
