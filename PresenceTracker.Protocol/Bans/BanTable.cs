using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Holds the latest decision (a ban or an unban) for each key (user) and topic, within a memory limit. Such a row is called a register. Its
/// <c>Stamp</c> is the time of the decision, and it is active before <c>Until</c>, in UTC ticks. Active bans get
/// <see cref="BanOptions.BytesMax"/>, or twice that from other nodes, as both sides of a partition may have filled their tables. Unbans and
/// expired bans are kept for a while, to override older bans that nodes may still send. They get the same limit, and the oldest go first.
/// </summary>
internal sealed class BanTable(BanOptions options)
{
    // The objects and table slots of one register, here and in the copy for ban checks, which BanPublished keeps up to date.
    private const int RowBytes = 280;

    private long _activeBytes;

    // Inactive registers with a stamp up to this one are evicted, and are not accepted again from other nodes.
    private long _evictedStamp;

    // A ban counts as active if it was in force at this time. That keeps the sum exact between two sweeps.
    private long _sweptAt;

    public ReplicatedTable<BanKey, BanValue> Rows { get; } = new(BanValue.Merge);

    /// <summary>The estimated memory of all registers.</summary>
    public long Bytes { get; private set; }

    public BanValue this[BanKey key] => Rows.Find(key)?.Value ?? BanValue.None;

    /// <summary>Stores a decision of this node.</summary>
    /// <returns>False if there is no room for it.</returns>
    public bool Write(BanKey key, BanValue value, long now, IPartContext context) => Put(key, value, 0, options.BytesMax, now, context);

    /// <summary>Merges a decision made elsewhere. One that a sweep would remove can only update a register, and never adds one.</summary>
    /// <param name="source">The process id of the peer that sent it; 0 if it is from the store.</param>
    public void Merge(BanKey key, BanValue value, ulong source, long now, IPartContext context)
    {
        if (!IsRemovable(value, now) || Rows.Find(key) is not null)
            Put(key, value, source, 2L * options.BytesMax, now, context);
    }

    /// <summary>Removes the registers that are no longer needed, and the oldest inactive ones if those exceed their limit.</summary>
    public void Sweep(long now, IPartContext context)
    {
        var inactive = Rows.After(0).Where(row => row.Value.Until <= now && !IsRemovable(row.Value, now)).ToList();
        var bytes = inactive.Sum(row => SizeOf(row.Key, row.Value));
        if (bytes > options.BytesMax)
        {
            // Evict down to half of the limit, so that sweeps stay rare.
            foreach (var row in inactive.OrderBy(row => row.Value.Stamp).TakeWhile(_ => bytes > options.BytesMax / 2))
            {
                bytes -= SizeOf(row.Key, row.Value);
                _evictedStamp = row.Value.Stamp;
            }
        }

        (_sweptAt, _activeBytes, Bytes) = (now, 0, 0);
        Rows.RemoveAll(row =>
        {
            var isRemoved = IsRemovable(row.Value, now);
            if (isRemoved)
                context.Execute(new BanPublished(row.Key, BanValue.None));
            else
                Count(row.Key, row.Value, 1);
            return isRemoved;
        });

        // A stamp from a clock that runs ahead must not block the decisions that are still to come.
        _evictedStamp = Math.Min(_evictedStamp, now - 1);
    }

    private static long SizeOf(BanKey key, BanValue value) =>
        RowBytes + (sizeof(char) * (key.Key.Length + (key.Topic?.Length ?? 0) + value.Reason.Length));

    // Either it is old, and its ban and all that it replaced have expired (KeepUntil). Or it is inactive and has been evicted.
    private bool IsRemovable(BanValue value, long now) =>
        (value.KeepUntil <= now && value.Stamp <= now - options.KeptFor.Ticks) || (value.Until <= now && value.Stamp <= _evictedStamp);

    private bool Put(BanKey key, BanValue value, ulong source, long activeBytesMax, long now, IPartContext context)
    {
        var merged = BanValue.Merge(this[key], value);
        if (merged.Until > now && this[key].Until <= now && !HasRoom(SizeOf(key, merged), activeBytesMax, now, context))
        {
            context.Execute(new BanRejected());
            return false;
        }

        var before = Rows.Find(key)?.Value;
        if (!Rows.Merge(key, value, source))
            return true;

        if (before is not null)
            Count(key, before, -1);
        Count(key, this[key], 1);
        context.Execute(new BanPublished(key, this[key]));

        // Bans that have expired since the last sweep still count as active, so the total has its own trigger.
        if (Bytes - _activeBytes > options.BytesMax || Bytes > 3L * options.BytesMax)
            Sweep(now, context);
        return true;
    }

    // A sweep finds the bans that have expired. It visits every register, so a full table runs at most one per second.
    private bool HasRoom(long bytes, long activeBytesMax, long now, IPartContext context)
    {
        if (_activeBytes + bytes > activeBytesMax && Math.Abs(now - _sweptAt) >= TimeSpan.TicksPerSecond)
            Sweep(now, context);
        return _activeBytes + bytes <= activeBytesMax;
    }

    private void Count(BanKey key, BanValue value, int sign)
    {
        Bytes += sign * SizeOf(key, value);
        if (value.Until > _sweptAt)
            _activeBytes += sign * SizeOf(key, value);
    }
}
