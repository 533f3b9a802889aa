namespace PresenceTracker.Tests.Cluster.Processes;

/// <summary>
/// Measures elapsed time without the stalls of the machine. A shared machine can freeze for a second or two, which must not count against
/// the product. Thread-safe.
/// </summary>
internal static class RunningTime
{
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(10);

    // A longer delay indicates a stall and not CPU contention, because the scheduler favors threads that wake from sleep.
    private static readonly TimeSpan LateMax = TimeSpan.FromMilliseconds(50);

    private static readonly Lock Gate = new();
    private static readonly List<(long From, long To)> Standstills = [];
    private static long _lookedAt = Stopwatch.GetTimestamp();
    private static TimeSpan _collected = GC.GetTotalPauseDuration();

    static RunningTime() => new Thread(LookAgainAndAgain) { IsBackground = true }.Start();

    /// <summary>The current Stopwatch timestamp. Stall detection starts at the first call.</summary>
    public static long Now
    {
        get
        {
            Look();
            return Stopwatch.GetTimestamp();
        }
    }

    /// <summary>Returns the time between two Stopwatch timestamps, minus the stalls.</summary>
    /// <param name="to">Null for the current time.</param>
    public static TimeSpan Between(long from, long? to = null)
    {
        var end = to ?? Stopwatch.GetTimestamp();
        return StandstillsBetween(from, end).Aggregate(Stopwatch.GetElapsedTime(from, end), (ran, still) => ran - still);
    }

    /// <summary>Returns the longest stall since the timestamp, or zero if there was none.</summary>
    public static TimeSpan LongestStandstill(long from) => StandstillsBetween(from, Now).DefaultIfEmpty().Max();

    private static List<TimeSpan> StandstillsBetween(long from, long to)
    {
        Look();
        lock (Gate)
        {
            return
            [
                .. Standstills
                    .Where(still => still.From < to && still.To > from)
                    .Select(still => Stopwatch.GetElapsedTime(Math.Max(from, still.From), Math.Min(to, still.To))),
            ];
        }
    }

    private static void LookAgainAndAgain()
    {
        using var never = new ManualResetEventSlim();
        while (!never.Wait(Beat))
        {
            Look();
        }
    }

    private static void Look()
    {
        lock (Gate)
        {
            var now = Stopwatch.GetTimestamp();

            // A GC pause affects only this process, so it is not a stall of the machine.
            var collected = GC.GetTotalPauseDuration();
            if (Stopwatch.GetElapsedTime(_lookedAt, now) - (collected - _collected) > Beat + LateMax)
                Standstills.Add((_lookedAt, now));
            (_lookedAt, _collected) = (now, collected);
        }
    }
}
