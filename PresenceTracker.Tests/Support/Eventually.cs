using Xunit.Sdk;

namespace PresenceTracker.Tests.Support;

/// <summary>Polls for a condition in other processes or actor systems.</summary>
internal static class Eventually
{
    // Polling is needed because no event signals that several processes agree.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Waits until a condition holds.</summary>
    /// <param name="difference">Returns null if the condition holds, or else a description of the actual state.</param>
    /// <returns>The elapsed time.</returns>
    public static async Task<TimeSpan> HoldsAsync(string expected, TimeSpan timeout, Func<Task<string?>> difference)
    {
        var began = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(FirstInterval);
        while (true)
        {
            var seen = await difference();
            var took = Stopwatch.GetElapsedTime(began);
            if (seen is null)
            {
                return took;
            }

            if (took > timeout)
            {
                throw new XunitException($"Expected within {timeout}: {expected}\nSeen after {took}: {seen}");
            }

            // A poll costs CPU time in several processes, so a long wait polls less often. That adds at most 5% to the elapsed time.
            if (took / 20 > FirstInterval)
                timer.Period = took / 20;
            await timer.WaitForNextTickAsync();
        }
    }
}
