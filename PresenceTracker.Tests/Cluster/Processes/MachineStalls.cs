namespace PresenceTracker.Tests.Cluster.Processes;

/// <summary>A shared machine can freeze for seconds, which breaks assertions about timeouts through no fault of the product.</summary>
internal static class MachineStalls
{
    /// <summary>
    /// Runs <paramref name="attempt"/>, and runs it once more if it failed while the machine stalled for at least
    /// <paramref name="threshold"/>. A failure without a stall, and any failure of the second attempt, fails the test.
    /// </summary>
    public static async Task RetryAsync(ITestOutputHelper output, TimeSpan threshold, Func<Task> attempt)
    {
        var began = RunningTime.Now;
        try
        {
            await attempt();
            return;
        }
        catch (Exception failure) when (RunningTime.LongestStall(began) is var stall && stall >= threshold)
        {
            Figures.Print(
                output,
                $"Retrying a test that failed while the machine stalled for {stall.TotalSeconds:F1} s: {failure.Message}"
            );
        }

        await attempt();
    }
}
