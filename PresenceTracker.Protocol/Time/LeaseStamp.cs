namespace PresenceTracker.Protocol.Time;

/// <summary>
/// A reading of the <see cref="LeaseClock"/>. The default is earlier than every reading. Once a stamp has left its node, it never changes,
/// so all nodes order any two stamps alike, whatever steps their clocks make.
/// </summary>
/// <remarks>
/// A node that has never had a peer cannot know the cluster's time. Its stamps refer to the <see cref="ClockCorrection"/> that is still to
/// come, and so all move by the same amount at the same instant, wherever they are stored. Do not use one as a hash key until then.
/// </remarks>
internal readonly struct LeaseStamp(long ticks, ClockCorrection? correction = null) : IEquatable<LeaseStamp>, IComparable<LeaseStamp>
{
    private readonly long _ticks = ticks;
    private readonly ClockCorrection? _correction = correction;

    /// <summary>Ticks of 100 ns.</summary>
    public long Ticks => _ticks + (_correction?.Ticks ?? 0);

    /// <summary>The least value that <see cref="Ticks"/> can still take. It is above the default, which stands for no write.</summary>
    public long TicksMin => _correction is { MayBeNegative: true } ? 1 : Ticks;

    public static LeaseStamp operator +(LeaseStamp stamp, TimeSpan span) => new(stamp._ticks + span.Ticks, stamp._correction);

    public static LeaseStamp operator -(LeaseStamp stamp, TimeSpan span) => stamp + -span;

    // Another thread can set the correction between two reads of it.
    public static TimeSpan operator -(LeaseStamp later, LeaseStamp earlier) =>
        new(later._correction == earlier._correction ? later._ticks - earlier._ticks : later.Ticks - earlier.Ticks);

    public static bool operator ==(LeaseStamp left, LeaseStamp right) => left.Equals(right);

    public static bool operator !=(LeaseStamp left, LeaseStamp right) => !left.Equals(right);

    public static bool operator <(LeaseStamp left, LeaseStamp right) => left.CompareTo(right) < 0;

    public static bool operator >(LeaseStamp left, LeaseStamp right) => left.CompareTo(right) > 0;

    public static bool operator <=(LeaseStamp left, LeaseStamp right) => left.CompareTo(right) <= 0;

    public static bool operator >=(LeaseStamp left, LeaseStamp right) => left.CompareTo(right) >= 0;

    public static LeaseStamp Min(LeaseStamp left, LeaseStamp right) => left < right ? left : right;

    public static LeaseStamp Max(LeaseStamp left, LeaseStamp right) => left > right ? left : right;

    /// <param name="limit">Null for no limit.</param>
    public LeaseStamp AtMost(LeaseStamp? limit) => Min(this, limit ?? this);

    public int CompareTo(LeaseStamp other) => Math.Sign((this - other).Ticks);

    public bool Equals(LeaseStamp other) => CompareTo(other) == 0;

    public override bool Equals(object? obj) => obj is LeaseStamp other && Equals(other);

    public override int GetHashCode() => Ticks.GetHashCode();

    public override string ToString() => TimeSpan.FromTicks(Ticks).ToString("c");
}

/// <summary>How far a <see cref="LeaseClock"/> moves when it first hears from a peer. Only that clock writes it.</summary>
internal sealed class ClockCorrection
{
    public long Ticks
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>True until a peer may know a reading of the clock.</summary>
    public bool MayBeNegative
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = true;
}
