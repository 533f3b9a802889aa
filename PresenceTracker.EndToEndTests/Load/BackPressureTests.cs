namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A peer that stops reading must not exhaust the memory of a node that keeps writing.</summary>
public sealed class BackPressureTests(ITestOutputHelper output)
{
    private const int ChangesPerSecond = 5_000;
    private const long BytesMax = 50 * 1024 * 1024;

    private static readonly string[] Topics = [.. Enumerable.Range(0, 16).Select(topic => $"room:{topic}")];

    // Long enough for the connection to time out and the peer to be marked down.
    private static readonly TimeSpan PausedFor = TimeSpan.FromSeconds(60);

    // Memory always grows at first, from JIT compilation and heap sizing.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Writer_memory_stays_bounded_while_a_peer_is_paused_and_the_peer_catches_up()
    {
        await using var cluster = await ProcessCluster.StartAsync(2);
        var (writer, reader) = (cluster.Nodes[0], cluster.Nodes[1]);
        await reader.AskAsync(it => it.Subscribe(Topics));
        await writer.AskAsync(it => it.StartChurn(Topics, "user", ChangesPerSecond));
        var before = await PeakAsync(writer, WarmUp);

        reader.Pause();
        var peak = await PeakAsync(writer, PausedFor);
        var churned = await writer.AskAsync(it => it.StopChurn());
        var resumedAt = Stopwatch.GetTimestamp();
        reader.Resume();
        await cluster.WaitForEqualListsAsync(Topics, TimeSpan.FromSeconds(30));

        var took = Stopwatch.GetElapsedTime(resumedAt);
        Figures.Print(
            output,
            $"back-pressure: {churned.Changes / churned.Took.TotalSeconds:F0} changes/s, peer stopped for {PausedFor.TotalSeconds} s: "
                + $"working set {Megabytes(before)} MB before, at most {Megabytes(peak)} MB meanwhile; equal "
                + $"{took.TotalSeconds:F2} s after resuming"
        );

        // A writer that waits for its peer would have stopped soon after the warm-up.
        Assert.True(churned.Changes >= 2 * ChangesPerSecond * WarmUp.TotalSeconds, $"{churned}");
        Assert.True(peak - before <= BytesMax, $"from {Megabytes(before)} MB to {Megabytes(peak)} MB");
        await ProcessCluster.AssertDiffsMatchListsAsync([reader]);
    }

    /// <returns>The largest working set of the process, in bytes, over that time.</returns>
    private static async Task<long> PeakAsync(NodeProcess process, TimeSpan time)
    {
        var began = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var peak = 0L;
        while (Stopwatch.GetElapsedTime(began) < time && await timer.WaitForNextTickAsync())
        {
            peak = Math.Max(peak, process.WorkingSetBytes());
        }

        return peak;
    }

    private static string Megabytes(long bytes) => $"{bytes / (1024.0 * 1024.0):F0}";
}
