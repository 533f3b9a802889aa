namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Decides how many clients a stopping node moves to other nodes in each <see cref="Interval"/>. It spreads them over the available time,
/// at up to twice the planned rate to catch up, and waits while too many have not arrived.
/// </summary>
/// <param name="timeout">The time for the whole drain.</param>
internal sealed class DrainPace(int connections, TimeSpan timeout)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    // A rejoin costs a few milliseconds of CPU time, so even one small peer absorbs this rate.
    private const double PerSecondMin = 200;

    // Some clients wait for a second before they reconnect. Longer delays mean that the other nodes are behind.
    private const double SecondsInFlight = 1.5;

    /// <summary>How long load balancers get to notice that the node is not ready, before the first connection moves.</summary>
    public TimeSpan Notice { get; } = TimeSpan.FromSeconds(Math.Min(2, timeout.TotalSeconds * 2 / 5));

    /// <param name="elapsed">The time since the drain began.</param>
    /// <param name="inFlight">The clients that recently began to move, and have not arrived.</param>
    public int NextSlice(TimeSpan elapsed, int remaining, int inFlight)
    {
        // The last slice needs time to arrive.
        var end = timeout - TimeSpan.FromSeconds(Math.Min(2, timeout.TotalSeconds / 10));
        var planned = Math.Max(PerSecondMin, connections / (end - Notice).TotalSeconds);
        var needed = remaining / Math.Max(Interval.TotalSeconds, (end - elapsed).TotalSeconds);
        var slice = Math.Clamp(needed, planned, 2 * planned) * Interval.TotalSeconds;
        return (int)Math.Clamp(Math.Min(Math.Ceiling(slice), (planned * SecondsInFlight) - inFlight), 0, remaining);
    }
}
