using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Tests.Host.Events;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>
/// Event streams that stop reading during a flood of changes. The server's clock is frozen, so they never time out, and a stream that
/// waited for them would hang. <see cref="UnreadEventStreamTests"/> covers the timeout. Runs alone, to measure the heap of this process.
/// </summary>
public sealed class StalledStreamTests(ITestOutputHelper output)
{
    private const string Room = "room:1";
    private const string Lagged = "presence.subscriptions.lagged";
    private const int Burst = 25;

    // Both queues fill up before a stream reaches its limit in bytes.
    private const int LongQueueDiffs = 1_024;
    private const int ShortQueueDiffs = 64;

    // A change takes about 6 KB in a stream. Unbounded queues would retain about 10 KB for each, or 50 MB for the flood.
    private const int FloodChanges = 5_000;
    private const int HeapGrowthMegabytesMax = 20;

    // A full short queue holds half a megabyte. The 1,000 streams must retain nothing of what they have sent.
    private const int CrowdHeapGrowthMegabytesMax = 4;

    private static readonly string Filler = new('x', 3_000);
    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    private HubApp _app = null!;
    private int _changes;

    [Fact]
    public async Task Stalled_streams_neither_block_others_nor_grow_memory_during_a_flood()
    {
        await using var app = _app = await HubApp.StartAsync($"presence.subscriber-queue = {LongQueueDiffs}", add: FreezeClock);
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var stalled = await UnreadEventStream.OpenAsync(app.Url, Room);
        using var alsoStalled = await UnreadEventStream.OpenAsync(app.Url, Room);
        await using var readers = await EventStreams.OpenAsync(app.Url, Room, 5);
        var changesToOverflow = await OverflowAsync(readers, metrics, queues: 2);

        var before = GC.GetTotalMemory(forceFullCollection: true);
        while (_changes < changesToOverflow + FloodChanges)
            await SendBurstAsync(readers);
        var grown = (GC.GetTotalMemory(forceFullCollection: true) - before) / 1e6;

        Figures.Print(output, $"with two stalled streams, the heap grew by {grown:F1} MB in {FloodChanges} changes");
        Assert.True(grown <= HeapGrowthMegabytesMax, $"The heap grew by {grown:F1} MB.");
        Assert.Equal(2, metrics.Read(Lagged));
        await AssertCatchesUpAsync(stalled, metrics, LongQueueDiffs, changesToOverflow);
    }

    [Fact]
    public async Task A_stalled_stream_neither_blocks_a_thousand_other_streams_nor_grows_memory()
    {
        await using var app = _app = await HubApp.StartAsync($"presence.subscriber-queue = {ShortQueueDiffs}", add: FreezeClock);
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var stalled = await UnreadEventStream.OpenAsync(app.Url, Room);
        await using var readers = await EventStreams.OpenAsync(app.Url, Room, 1_000);
        await SendBurstAsync(readers);

        var before = await MedianLatencyAsync(readers);
        var heap = HeapMegabytes();
        var changesToOverflow = await OverflowAsync(readers, metrics, queues: 1);
        var after = await MedianLatencyAsync(readers);
        var grown = HeapMegabytes() - heap;

        Figures.Print(
            output,
            $"a join reached 1000 streams after a median of {after.TotalMilliseconds:F0} ms beside a stream with a full queue, "
                + $"and {before.TotalMilliseconds:F0} ms before; the heap grew by {grown:F1} MB"
        );
        Assert.True(grown <= CrowdHeapGrowthMegabytesMax, $"The heap grew by {grown:F1} MB.");
        Assert.Equal(1, metrics.Read(Lagged));
        await AssertCatchesUpAsync(stalled, metrics, ShortQueueDiffs, changesToOverflow);
    }

    private static void FreezeClock(IServiceCollection services) => services.AddSingleton<TimeProvider>(new FakeTimeProvider());

    /// <summary>The live objects, without the pinned heap, in which Kestrel pools buffers for the peak demand.</summary>
    private static double HeapMegabytes()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: true, compacting: true);
        var unpinned = GC.GetGCMemoryInfo(GCKind.FullBlocking).GenerationInfo[..^1].ToArray();
        return unpinned.Sum(generation => generation.SizeAfterBytes - generation.FragmentationAfterBytes) / 1e6;
    }

    private static string Text(SortedDictionary<string, string[]> refs) =>
        string.Join("; ", refs.Select(entry => $"{entry.Key}: {string.Join(' ', entry.Value)}"));

    /// <summary>Fills the socket buffers of the stalled streams, and then their queues.</summary>
    /// <returns>The number of changes so far.</returns>
    private async Task<int> OverflowAsync(EventStreams readers, MeterProbe metrics, int queues)
    {
        while (metrics.Read(Lagged) < queues)
        {
            Assert.True(_changes < FloodChanges, $"After {_changes} changes, {metrics.Read(Lagged)} of {queues} queues have overflowed.");
            await SendBurstAsync(readers);
        }

        return _changes;
    }

    /// <summary>Resumes reading. The stream must receive its full queue, and then all later changes as one diff.</summary>
    private async Task AssertCatchesUpAsync(UnreadEventStream stalled, MeterProbe metrics, int queueDiffs, int changesToOverflow)
    {
        // The socket may have accepted a few more diffs since the overflow.
        Assert.InRange(metrics.Read("presence.feeds.queued.max"), queueDiffs - Burst, queueDiffs);
        var list = Text(ClientPresenceList.RefsOf(await HostProcess.StateAsync(_app.Http, Room)));
        await using var resumed = stalled.Read();
        await Eventually.HoldsAsync("the resumed stream to match the server's list", TimeSpan.FromMinutes(1), () =>
            Task.FromResult(Text(resumed.Refs) == list ? null : Text(resumed.Refs))
        );
        Assert.InRange(resumed.TakeAll().Count, queueDiffs, changesToOverflow);
    }

    /// <summary>Updates large metas, and waits for the readers, so that their own queues never fill.</summary>
    private async Task SendBurstAsync(EventStreams readers)
    {
        for (var update = 0; update < Burst; update++)
            await TrackAsync($"user {update % 10}", Filler);
        await JoinAsync(readers);
    }

    private async Task<TimeSpan> MedianLatencyAsync(EventStreams readers)
    {
        List<TimeSpan> times = [];
        while (times.Count < 20)
            times.Add(await JoinAsync(readers));
        return times.Order().ElementAt(times.Count / 2);
    }

    /// <summary>Updates a marker. Its key is always the same, so that the readers' lists do not grow.</summary>
    /// <returns>The time until every reader has received its new meta.</returns>
    private async Task<TimeSpan> JoinAsync(EventStreams readers)
    {
        var (key, began) = ("marker", Stopwatch.GetTimestamp());
        await TrackAsync(key, text: "");
        return Stopwatch.GetElapsedTime(began, await readers.JoinedAsync(key));
    }

    private async Task TrackAsync(string key, string text) =>
        await _app.Tracker.TrackOrUpdateAsync(Room, key, Lease, new { n = _changes++, text }).InTime();
}
