namespace PresenceTracker.Simulator.Time;

/// <summary>The monotonic clock of one process, with an arbitrary origin and a constant drift.</summary>
/// <param name="drift">The error in seconds per second. A positive value makes the clock fast.</param>
internal sealed class SimulatedClock(EventQueue events, TimeSpan beginning, double drift)
{
    private readonly MonotonicTime _startedAt = events.Now;

    public MonotonicTime Now => default(MonotonicTime) + beginning + ((events.Now - _startedAt) * (1 + drift));

    /// <summary>Converts a duration on this clock to simulation time. It rounds up, so that a timer never fires early.</summary>
    public TimeSpan RealTime(TimeSpan span) => (span / (1 + drift)) + TimeSpan.FromTicks(2);
}
