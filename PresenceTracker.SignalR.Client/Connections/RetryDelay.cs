namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// The delay before a retry: a random time between zero and a limit that doubles. It is uniformly distributed because all clients of a
/// stopped node start waiting at the same moment. The first attempts fall within the server's leave grace of 3 s, during which other
/// clients are not notified of the absence.
/// </summary>
internal static class RetryDelay
{
    /// <summary>The attempt whose limit is two seconds. Retries that have a deadline stay at it.</summary>
    public const int QuickAttemptMax = 2;

    private static readonly TimeSpan FirstMax = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Max = TimeSpan.FromSeconds(10);

    /// <param name="attempt">The number of consecutive failures so far.</param>
    /// <param name="random">A random number from 0 to 1.</param>
    public static TimeSpan Of(int attempt, double random) =>
        random * TimeSpan.FromTicks((long)Math.Min(Max.Ticks, FirstMax.Ticks * Math.Pow(2, attempt)));
}
