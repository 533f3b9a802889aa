namespace PresenceTracker.EndToEndTests.Load;

/// <summary>One room with 2,000 hub connections and 200 joins and leaves per second. Without long tests, a tenth of that.</summary>
public sealed class BigRoomTests(ITestOutputHelper output)
{
    private const int Megabyte = 1024 * 1024;

    // Applies to the live heap. The working set varies by twice as much with the timing of garbage collections.
    private const int ChurnGrowthMegabytesMax = 30;

    // Heap growth that is allowed after the room has emptied: first-use caches, grown hash tables and the change log. Leaking 2,000
    // connections would take several times as much.
    private const double RetainedMegabytesMax = 8;

    private const int QueueDiffsMax = 1_024;

    // Repeating with more rooms separates objects that survived by chance from a leak, which grows with each room.
    private const int RoomsMax = 4;

    private static readonly int Clients = LongTests.AreOn ? 2_000 : 200;
    private static readonly int JoinsPerSecond = Clients / 10;

    // Later rooms reuse what the first one allocated. This allows a few kilobytes per connection, far less than a leaked one takes.
    private static readonly double LaterGrowthMegabytesMax = LongTests.AreOn ? 3 : 1;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(LongTests.AreOn ? 30 : 2);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(LongTests.AreOn ? 10 : 2);

    /// <summary>The default batching window per connection. Long tests also run without batching, for comparison.</summary>
    public static TheoryData<string> Windows => LongTests.AreOn ? ["00:00:00.000100", "00:00:00"] : ["00:00:00.000100"];

    [Theory]
    [MemberData(nameof(Windows))]
    public async Task A_big_room_with_churn_has_bounded_queues_and_leaks_no_memory(string window)
    {
        using var folder = new HostFolder($$$$"""{"Presence":{"hub":{"DiffWindowPerConnection":"{{{{window}}}}"}}}""");
        await using var host = await HostProcess.StartAsync(new HostProcessOptions { Program = folder.Program });
        var baseline = await HeapAfterAsync(host, await BigRoom.OpenAsync(host.Url, Clients / 10, JoinsPerSecond / 10));
        var began = Stopwatch.GetTimestamp();
        await using var room = await BigRoom.OpenAsync(host.Url, Clients, JoinsPerSecond);
        var opened = Stopwatch.GetElapsedTime(began);
        await room.ChurnAsync(WarmUp);
        var warm = await host.HeapAsync();

        using var stopSampling = new CancellationTokenSource();
        var (before, memory, cpuTime) = (await FeedCounts.OfAsync(host), host.WorkingSetBytes(), host.ProcessorTime());
        var queues = LongestQueuesAsync(host, stopSampling.Token);
        var waits = await room.ChurnAsync(Duration);
        await stopSampling.CancelAsync();
        var (feeds, grown) = (await FeedCounts.OfAsync(host) - before, (host.WorkingSetBytes() - memory) / Megabyte);
        cpuTime = host.ProcessorTime() - cpuTime;
        var (feedQueue, subscriptionQueue, shardQueue) = await queues;

        Figures.Print(
            output,
            $"a room of {Clients} hub connections, opened in {opened.TotalSeconds:F1} s, {waits.Joins / Duration.TotalSeconds:F0} "
                + $"joins and leaves a second for {Duration.TotalSeconds} s, "
                + $"window {window} per connection: from join to event {waits.Median.TotalMilliseconds:F0} ms at the median, "
                + $"{waits.Percentile99.TotalMilliseconds:F0} ms at the 99th percentile, "
                + $"{waits.Waits[^1].TotalMilliseconds:F0} ms at worst; {feeds}; longest queues: {feedQueue} messages of a "
                + $"connection, {subscriptionQueue} diffs of the room, {shardQueue} at a shard; "
                + $"{feeds.Lagged} connections fell behind; the Host was busy for {cpuTime.TotalSeconds:F1} s, and had "
                + $"{memory / Megabyte} MB and {grown} MB more at the end"
        );
        Assert.InRange(subscriptionQueue, 0, QueueDiffsMax - 1);

        // Each client has at most one call in flight.
        Assert.InRange(shardQueue, 0, Clients);
        await Eventually.HoldsAsync("no queue when all is quiet", TimeSpan.FromSeconds(10), async () =>
            await QueuesAsync(host) is var rest && rest == (0, 0, 0) ? null : rest.ToString()
        );

        var full = await host.HeapAsync();
        Assert.InRange((full.Used - warm.Used) / Megabyte, double.MinValue, ChurnGrowthMegabytesMax);
        var afterFirstRoom = await WaitForHeapAsync(host, await HeapAfterAsync(host, room), baseline, RetainedMegabytesMax);
        var afterMoreRooms = afterFirstRoom;
        for (var round = 0; round == 0 || (round < RoomsMax && LaterGrowth() > LaterGrowthMegabytesMax); round++)
        {
            afterMoreRooms = await HeapAfterAsync(host, await BigRoom.OpenAsync(host.Url, Clients, JoinsPerSecond));
        }

        afterMoreRooms = await WaitForHeapAsync(host, afterMoreRooms, afterFirstRoom, LaterGrowthMegabytesMax);
        Figures.Print(
            output,
            $"of a room of {Clients} hub connections, {(full.Used - baseline.Used) / Megabyte:F1} MB were in use on the heap of "
                + $"the Host, {(afterFirstRoom.Used - baseline.Used) / Megabyte:F1} MB "
                + $"when all had left, and {(afterMoreRooms.Used - baseline.Used) / Megabyte:F1} MB after more such rooms; "
                + $"{baseline.Used / Megabyte:F1} MB before. Beside that the web server "
                + $"kept {baseline.Pooled / Megabyte:F1}, {afterFirstRoom.Pooled / Megabyte:F1} and {afterMoreRooms.Pooled / Megabyte:F1} MB of "
                + $"buffers for later connections"
        );

        double LaterGrowth() => (afterMoreRooms.Used - afterFirstRoom.Used) / Megabyte;
    }

    /// <summary>Closing connections and the runtime's array pool release their memory gradually, but a leak never does.</summary>
    private static async Task<HostHeap> WaitForHeapAsync(HostProcess host, HostHeap heap, HostHeap earlier, double growthMegabytesMax)
    {
        await Eventually.HoldsAsync($"heap growth of at most {growthMegabytesMax} MB", TimeSpan.FromMinutes(3), async () =>
        {
            if (Growth() > growthMegabytesMax)
                heap = await host.HeapAsync();
            return Growth() > growthMegabytesMax ? $"{Growth():F1} MB" : null;
        });
        return heap;

        double Growth() => (heap.Used - earlier.Used) / Megabyte;
    }

    /// <returns>The Host's heap after all clients have left and disconnected.</returns>
    private static async Task<HostHeap> HeapAfterAsync(HostProcess host, BigRoom room)
    {
        await room.LeaveAsync();
        await room.DisposeAsync();
        await Eventually.HoldsAsync("nobody in the room", TimeSpan.FromSeconds(30), async () =>
            await host.CountAsync(BigRoom.Room) is var count && count == (0, 0) ? null : count.ToString()
        );
        return await host.HeapAsync();
    }

    private static async Task<(double Feeds, double Subscriptions, double Shards)> QueuesAsync(HostProcess host) =>
        (
            await host.MetricAsync("presence_feeds_queued_max"),
            await host.MetricAsync("presence_subscriptions_queued_max"),
            await host.MetricAsync("presence_shards_queued")
        );

    /// <summary>Samples the queue lengths until canceled, and returns their maximums.</summary>
    private static async Task<(double Feeds, double Subscriptions, double Shards)> LongestQueuesAsync(
        HostProcess host,
        CancellationToken stopSampling
    )
    {
        var (feeds, subscriptions, shards) = (0.0, 0.0, 0.0);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        try
        {
            while (await timer.WaitForNextTickAsync(stopSampling))
            {
                var queues = await QueuesAsync(host);
                (feeds, subscriptions, shards) = (
                    Math.Max(feeds, queues.Feeds),
                    Math.Max(subscriptions, queues.Subscriptions),
                    Math.Max(shards, queues.Shards)
                );
            }
        }
        catch (OperationCanceledException) when (stopSampling.IsCancellationRequested)
        {
            // Sampling has ended.
        }

        return (feeds, subscriptions, shards);
    }
}
