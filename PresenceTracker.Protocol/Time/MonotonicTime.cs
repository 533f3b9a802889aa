namespace PresenceTracker.Protocol.Time;

/// <summary>
/// An instant on a clock that never goes back and has no date. Only this clock decides liveness, so a jump of the wall clock changes
/// nothing. The caller reads the clock, and the core gets the instant as an argument.
/// </summary>
/// <remarks>Only instants of one node can be compared. A <see cref="LeaseStamp"/> has a meaning on every node.</remarks>
/// <param name="Ticks">Ticks of 100 ns since an arbitrary start.</param>
internal readonly record struct MonotonicTime(long Ticks) : IComparable<MonotonicTime>
{
    public static MonotonicTime operator +(MonotonicTime time, TimeSpan span) => new(time.Ticks + span.Ticks);

    public static TimeSpan operator -(MonotonicTime later, MonotonicTime earlier) => new(later.Ticks - earlier.Ticks);

    public static bool operator <(MonotonicTime left, MonotonicTime right) => left.Ticks < right.Ticks;

    public static bool operator >(MonotonicTime left, MonotonicTime right) => left.Ticks > right.Ticks;

    public static bool operator <=(MonotonicTime left, MonotonicTime right) => left.Ticks <= right.Ticks;

    public static bool operator >=(MonotonicTime left, MonotonicTime right) => left.Ticks >= right.Ticks;

    public int CompareTo(MonotonicTime other) => Ticks.CompareTo(other.Ticks);

    public override string ToString() => TimeSpan.FromTicks(Ticks).ToString("c");

    internal static MonotonicTime Min(MonotonicTime left, MonotonicTime right) => left < right ? left : right;
}
