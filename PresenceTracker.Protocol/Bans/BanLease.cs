#pragma warning disable RS0030 // DateTimeOffset is only the format of a time in the meta. Nothing here reads a clock.
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Converts between the two forms of a ban. A replicated table has one entry (register) per key and topic, with the latest ban or unban and
/// a timestamp (stamp) that orders them. A ban in force is also listed as a lease: an expiring presence in the bans topic, which
/// applications read. Leases replicate separately from the table, so each one that a node sees is merged into its register:
/// - A stamped lease is a copy of a register's value, and the later stamp wins.
/// - An unstamped lease (stamp 0) is one that an application has tracked itself. Only its expiry identifies it, so the register keeps
///   the expiry of the last one in <c>UnstampedUntil</c>. A lease with that expiry is already merged, and any other is usually a new ban.
/// - A lease that an application ends is an unban.
/// </summary>
internal sealed record BanLease(Presence Presence, BanKey Key, BanValue Value)
{
    public const string Topic = "presence:bans";

    public const string KeyPrefix = "banned:";

    // The protocol's limit for a meta.
    private const int MetaBytesMax = 4 * 1024;

    // The reason with which a node ends a stale lease, so that the end does not count as an unban.
    private const string Superseded = "superseded by a later decision";

    /// <summary>Whether it has the id under which nodes list its ban.</summary>
    internal bool HasStandardId => Presence.Id == IdOf(Key);

    /// <summary>Applies the listed leases to the table's value, so that readers see a ban before the table has processed it.</summary>
    /// <param name="listed">The presences of the register's key in the bans topic.</param>
    public static BanValue Resolve(BanKey key, BanValue known, KeyPresences listed) =>
        listed.Count == 0
            ? known
            : Of(key, listed)
                .OrderBy(lease => lease.Value.Stamp == 0)
                .ThenBy(lease => lease.Value.Until)
                .Aggregate(known, (value, lease) => lease.ApplyTo(value));

    /// <returns>Null if the presence is not a ban.</returns>
    public static BanLease? Read(Presence presence)
    {
        try
        {
            if (!presence.Key.StartsWith(KeyPrefix, StringComparison.Ordinal) || presence.Meta.As<Fields>() is not { } meta)
                return null;

            var until = meta.Until.UtcTicks;
            var value = new BanValue(TimeOf(meta.Stamp), until, meta.Reason ?? "", KeepUntil: until, TimeOf(meta.Unstamped));
            return new BanLease(presence, new BanKey(presence.Key[KeyPrefix.Length..], meta.Topic), value);
        }
        catch (JsonException)
        {
            return null;
        }

        static long TimeOf(long ticks) => Math.Clamp(ticks, 0, UtcTicks.Max);
    }

    internal static IEnumerable<BanLease> Of(BanKey key, KeyPresences listed) =>
        listed.Select(Read).OfType<BanLease>().Where(lease => lease.Key == key);

    /// <summary>Each register has its own owner. The topic is hashed, because it can be longer than an owner's name.</summary>
    internal static PresenceId IdOf(BanKey key)
    {
        var name = key.Topic is null ? "ban" : "ban:" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key.Topic)));
        return new PresenceId(Topic, KeyPrefix + key.Key, WriteOperation.LeasePrefix + name);
    }

    /// <summary>Returns the operation that lists the ban on this node, and takes the lease over from any other node.</summary>
    /// <returns>Null if the ban does not fit into a meta.</returns>
    internal static WriteOperation? Track(BanKey key, BanValue value, long now, string @ref)
    {
        var fields = new Fields(new DateTimeOffset(value.Until, TimeSpan.Zero), value.Reason, key.Topic, value.Stamp, value.UnstampedUntil);
        var json = JsonSerializer.SerializeToUtf8Bytes(fields, ApplicationJson.Options);
        if (json.Length > MetaBytesMax)
            return null;

        // A longer ban is listed again when its lease expires.
        var lease = TimeSpan.FromTicks(Math.Clamp(value.Until - now, TimeSpan.TicksPerSecond, TimeSpan.TicksPerDay));
        var since = new DateTimeOffset(now, TimeSpan.Zero).ToUnixTimeSeconds();
        return new WriteOperation.Track(IdOf(key), @ref, Meta.Of(json), LeaveGrace: TimeSpan.Zero, OrUpdate: true, lease, since);
    }

    // Untrack acts once. WriteOperation.EndLease would be repeated after a network partition, when the same id may list a later ban.
    internal static WriteOperation End(PresenceId id) => new WriteOperation.Untrack(id, RemovalCause.Removed, Superseded);

    /// <summary>Whether an application has ended a lease, or the actor or connection that owned it has ended.</summary>
    internal static bool IsUnban(PresenceEvent change) =>
        change is { LeaveReason: LeaveReason.Untracked or LeaveReason.Removed or LeaveReason.OwnerDied or LeaveReason.ConnectionLost }
        && change.ReasonText != Superseded;

    internal bool Matches(BanValue value) => Value.Until == value.Until && Value.Reason == value.Reason;

    /// <summary>
    /// Merges this lease into the register's value. A new unstamped ban gets its lease's start as its stamp (or just above the known one),
    /// not its arrival time, so that it loses against a later ban or unban that this node has yet to receive.
    /// </summary>
    internal BanValue ApplyTo(BanValue known)
    {
        if (Value.Stamp != 0)
            return BanValue.Merge(known, Value);
        if (Value.Until == known.UnstampedUntil)
            return known;

        var since = UtcTicks.OfUnixSeconds(Presence.SinceUnixSeconds);

        // Until is 0 after an unban. A lease that began before the unban is the ban that it lifted. The lease's start is in whole seconds.
        var isLifted =
            known is { Until: 0, UnstampedUntil: 0 } && Presence.SinceUnixSeconds > 0 && known.Stamp > since + TimeSpan.TicksPerSecond;
        var keepUntil = Math.Max(known.KeepUntil, Value.Until);
        var value = isLifted ? known with { KeepUntil = keepUntil } : known.Next(since, Value.Until, Value.Reason);
        return value with { UnstampedUntil = Value.Until };
    }

    /// <summary>
    /// Merges the end of this lease into the register's value. The unban is dated just after the ban that the lease listed, so that it
    /// cancels only that ban, and every node derives the same value.
    /// </summary>
    internal BanValue ApplyUnbanTo(BanValue known)
    {
        var value = ApplyTo(known);
        return Matches(value) ? value.Next(now: 0, until: 0, reason: "") : value;
    }

    private sealed record Fields(
        DateTimeOffset Until,
        string? Reason,
        string? Topic,
        long Stamp,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] long Unstamped
    );
}
