using PresenceTracker.Messages;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures whether a flood of messages delays presences or causes false suspicions.</summary>
internal sealed class FloodScenario : Scenario
{
    private const double Megabyte = 1e6;
    private static readonly TimeSpan Duration = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    public override string Name => "flood";

    public override string Title => "Presence latency during a message flood";

    public override string Method =>
        $"Of three processes, one publishes {Flood.MessageBytes / 1024} KB messages for {Duration.TotalSeconds:n0} s as fast as the "
        + $"others accept them, and another tracks a presence every {Pause.TotalMilliseconds} ms. The third reads both, and checks every "
        + "50 ms whether it suspects a node. Memory is that of the publishing process, and its heap is measured after a full garbage "
        + "collection.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var tracking = await NodeProcess.StartAsync(local.Address);
        await using var flooding = await NodeProcess.StartAsync(local.Address);
        var (before, heapBefore) = (flooding.MemoryBytes, await flooding.HeapBytesAsync());
        await using var messages = await local.Tracker.SubscribeMessagesAsync(Flood.Topic);
        using var end = new CancellationTokenSource();
        var reading = CountAsync(messages, end.Token);
        var watching = WatchAsync(local.Tracker, () => flooding.MemoryBytes, end.Token);
        progress("flood");
        var flood = flooding.FloodAsync(Duration);
        var times = await TimestampedPresences.ReceiveAsync(local.Tracker, (int)(Duration / Pause / 2), () =>
            tracking.TrackTimestampedAsync((int)(Duration / Pause / 2), Pause)
        );
        var published = await flood;
        await Task.Delay(TimeSpan.FromSeconds(5), CancellationToken.None);
        var heap = await flooding.HeapBytesAsync();
        await end.CancelAsync();
        var (suspicions, peak) = await watching;
        return
        [
            new("messages published", "/s", published, [new("read by a subscriber", await reading / Duration.TotalSeconds)], []),
            new("presence latency, median", " ms", times.Median, [], []),
            new("presence latency, p99", " ms", times.Percentile99, [], []),
            new("checks that found a suspect node", "", suspicions, [], [Target.AtMost("checks", suspicions, 0)]),
            new("peak memory", " MB", peak / Megabyte, [new("before", before / Megabyte)], []),
            new(
                "heap 5 s after the flood",
                " MB",
                heap / Megabyte,
                [new("before", heapBefore / Megabyte)],
                [Target.AtMost("MB more", (heap - heapBefore) / Megabyte, 5)]
            ),
        ];
    }

    private static async Task<long> CountAsync(MessageSubscription messages, CancellationToken end)
    {
        var count = 0L;
        try
        {
            await foreach (var _ in messages.Messages(end))
            {
                count++;
            }
        }
        catch (OperationCanceledException) { }

        return count;
    }

    private static async Task<(int Suspicions, long PeakBytes)> WatchAsync(Tracker tracker, Func<long> memory, CancellationToken end)
    {
        var (suspicions, peak) = (0, 0L);
        while (!end.IsCancellationRequested)
        {
            if (tracker.Nodes.Any(node => node.State != NodeState.Up))
                suspicions++;

            peak = Math.Max(peak, memory());
            await Task.Delay(TimeSpan.FromMilliseconds(50), CancellationToken.None);
        }

        return (suspicions, peak);
    }
}
