using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>Identifies the register that holds the latest ban or unban of a key in a topic.</summary>
/// <param name="Topic">Null for all topics.</param>
internal readonly record struct BanKey(string Key, string? Topic) : IComparable<BanKey>
{
    /// <summary>The limit of wire version 4, and of stored format 1.</summary>
    public const int KeyBytesMax = 249;

    public int CompareTo(BanKey other) =>
        string.CompareOrdinal(Key, other.Key) is var byKey and not 0 ? byKey : string.CompareOrdinal(Topic, other.Topic);
}

/// <summary>A decision to ban or unban: the value of a last-writer-wins register. All times are UTC ticks.</summary>
/// <param name="Stamp">Orders the decisions of one register. See <see cref="Next"/>.</param>
/// <param name="Until">When the ban ends; 0 for an unban.</param>
/// <param name="KeepUntil">When the longest ban that this decision has replaced would have ended. Until then that ban could return.</param>
/// <param name="UnstampedUntil">Only nodes of 0.14 set it. It is part of the stored format, and of the order of equal stamps.</param>
internal sealed record BanValue(long Stamp, long Until, string Reason, long KeepUntil, long UnstampedUntil)
{
    /// <summary>The value of a register that was never written.</summary>
    public static BanValue None { get; } = new(0, 0, "", 0, 0);

    /// <summary>
    /// Returns the decision that replaces this one. Its stamp is a hybrid logical clock (Kulkarni et al., 2014): the physical time, or
    /// one tick above this stamp if that is later. Deviation: each register has its own clock, so a node with a wrong clock affects only
    /// the registers that it writes.
    /// </summary>
    internal BanValue Next(long now, long until, string reason) =>
        new(Math.Min(Math.Max(now, Stamp + 1), UtcTicks.Max), until, reason, Math.Max(KeepUntil, until), UnstampedUntil);

    /// <summary>Returns the later decision. Equal stamps are ordered by content, so that all nodes choose the same one.</summary>
    internal static BanValue Merge(BanValue one, BanValue other)
    {
        var order = (one.Stamp, one.Until, one.UnstampedUntil).CompareTo((other.Stamp, other.Until, other.UnstampedUntil));
        var later = (order != 0 ? order : string.CompareOrdinal(one.Reason, other.Reason)) >= 0 ? one : other;
        return later with { KeepUntil = Math.Max(one.KeepUntil, other.KeepUntil) };
    }
}
