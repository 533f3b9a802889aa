namespace PresenceTracker.Tests.Cluster.Processes;

/// <summary>
/// Measures elapsed time without the stalls of the machine. A shared machine can freeze for a second or two, which must not count against
/// the product. Thread-safe.
/// </summary>
internal static class RunningTime
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(10);

    // A longer delay indicates a stall and not CPU contention, because the scheduler favors threads that wake from sleep.
    private static readonly TimeSpan LateMax = TimeSpan.FromMilliseconds(50);

    private static readonly Lock Gate = new();
    private static readonly List<(long From, long To)> Stalls = [];
    private static long _sampledAt = Stopwatch.GetTimestamp();
    private static TimeSpan _gcPauses = GC.GetTotalPauseDuration();

    static RunningTime() => new Thread(SampleForever) { IsBackground = true }.Start();

    /// <summary>The current Stopwatch timestamp. Stall detection starts at the first call.</summary>
    public static long Now
    {
        get
        {
            Sample();
            return Stopwatch.GetTimestamp();
        }
    }

    /// <summary>Returns the time between two Stopwatch timestamps, minus the stalls.</summary>
    /// <param name="to">Null for the current time.</param>
    public static TimeSpan Between(long from, long? to = null)
    {
        var end = to ?? Stopwatch.GetTimestamp();
        return StallsBetween(from, end).Aggregate(Stopwatch.GetElapsedTime(from, end), (ran, stall) => ran - stall);
    }

    /// <summary>Returns the longest stall since the timestamp, or zero if there was none.</summary>
    public static TimeSpan LongestStall(long from) => StallsBetween(from, Now).DefaultIfEmpty().Max();

    private static List<TimeSpan> StallsBetween(long from, long to)
    {
        Sample();
        lock (Gate)
        {
            return
            [
                .. Stalls
                    .Where(stall => stall.From < to && stall.To > from)
                    .Select(stall => Stopwatch.GetElapsedTime(Math.Max(from, stall.From), Math.Min(to, stall.To))),
            ];
        }
    }

    private static void SampleForever()
    {
        using var never = new ManualResetEventSlim();
        while (!never.Wait(SampleInterval))
        {
            Sample();
        }
    }

    private static void Sample()
    {
        lock (Gate)
        {
            var now = Stopwatch.GetTimestamp();

            // A GC pause affects only this process, so it is not a stall of the machine.
            var gcPauses = GC.GetTotalPauseDuration();
            if (Stopwatch.GetElapsedTime(_sampledAt, now) - (gcPauses - _gcPauses) > SampleInterval + LateMax)
                Stalls.Add((_sampledAt, now));
            (_sampledAt, _gcPauses) = (now, gcPauses);
        }
    }
}
