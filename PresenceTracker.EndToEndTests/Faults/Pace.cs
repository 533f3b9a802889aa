namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Delays that are part of a scenario, such as the length of a fault. Do not use it to wait for a result.</summary>
internal static class Pace
{
    /// <summary>Completes when the time has passed, or earlier if the test ends.</summary>
    public static async Task DelayAsync(TimeSpan span, CancellationToken end = default)
    {
        if (span > TimeSpan.Zero)
        {
            using var timer = new PeriodicTimer(span);
            await ((Task)timer.WaitForNextTickAsync(end).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
