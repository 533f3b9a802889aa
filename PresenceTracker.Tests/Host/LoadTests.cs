using System.Net.Http.Json;

namespace PresenceTracker.Tests.Host;

/// <summary>Many presences and many streams at one Host.</summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class LoadTests(ITestOutputHelper output)
{
    private const int Presences = 100_000;
    private const int PresencesPerTopic = 100;
    private const int Streams = 1_000;
    private const string Room = "room:1";
    private const int Burst = 25;
    private const int Megabyte = 1024 * 1024;

    // A change takes about 6 KB per stream. The two stalled streams fill their socket buffers and then their queues. Unbounded queues would
    // retain about 10 KB for each further change.
    private const int FloodStreams = 5;
    private const int FloodChanges = 12_000;
    private const int QueueDiffsMax = 1_024;
    private const int ShortQueueDiffsMax = 64;
    private const int WorkingSetGrowthMegabytesMax = 60;

    // A full short queue holds half a megabyte. The live heap is measured, because the working set depends on GC timing.
    private const int HeapGrowthMegabytesMax = 4;

    private static readonly TimeSpan MedianLatencyMax = TimeSpan.FromMilliseconds(100);

    [LongFact]
    public async Task A_joining_Host_is_ready_only_after_it_has_all_100000_presences()
    {
        await using var cluster = await HostCluster.StartAsync(3);
        var lines = new StringBuilder();
        for (var number = 0; number < Presences; number++)
        {
            lines
                .Append($$$"""{"topic":"room:{{{number / PresencesPerTopic}}}","key":"user {{{number}}}","meta":{"n":{{{number}}}}}""")
                .Append('\n');
        }

        using var body = new StringContent(lines.ToString(), Encoding.UTF8, "application/x-ndjson");
        var began = RunningTime.Now;
        using var response = await cluster.Hosts[0].Http.PostAsync("api/presences?lease=10m", body);
        var posted = RunningTime.Between(began);
        var answer = await response.Content.ReadFromJsonAsync<JsonObject>();
        Assert.Equal(Presences, answer!["tracked"]!.GetValue<int>());
        Assert.Equal(0, answer["failed"]!.GetValue<int>());

        var joiner = cluster.Add();
        var joined = await joiner.ReadyAsync();
        var missing = new List<string>();
        for (var topic = 0; topic < Presences / PresencesPerTopic; topic++)
        {
            if (await joiner.CountAsync($"room:{topic}") != (PresencesPerTopic, PresencesPerTopic))
            {
                missing.Add($"room:{topic}");
            }
        }

        Figures.Print(
            output,
            $"{Presences} presences posted in {posted.TotalSeconds:F2} s; a fourth Host was ready {joined.TotalSeconds:F2} s after "
                + $"its start with all of them"
        );
        Assert.Empty(missing);
    }

    /// <summary>
    /// One of the two stalled streams resumes after the flood, and catches up. <see cref="UnreadEventStreamTests"/> covers dropping a
    /// stream that stays stalled.
    /// </summary>
    [Fact]
    public async Task Stalled_streams_neither_delay_others_nor_grow_memory_during_a_flood()
    {
        await using var host = await HostProcess.StartAsync();
        using var stalled = await UnreadEventStream.OpenAsync(host.Url, Room);
        using var alsoStalled = await UnreadEventStream.OpenAsync(host.Url, Room);
        List<TimeSpan> during;
        long grown;
        await using (var readers = await EventStreams.OpenAsync(host.Url, Room, FloodStreams))
        {
            await FloodAsync(host, readers, 0, FloodChanges / 10);
            var before = host.WorkingSetBytes();
            during = await FloodAsync(host, readers, FloodChanges / 10, FloodChanges);
            grown = (host.WorkingSetBytes() - before) / Megabyte;
        }

        Assert.Equal(2, await host.MetricAsync("presence_subscriptions_lagged_total"));
        Assert.Equal(QueueDiffsMax, await host.MetricAsync("presence_feeds_queued_max"));
        var diffs = await CatchUpAsync(host, stalled);
        Assert.InRange(diffs, QueueDiffsMax, FloodChanges / 2);
        Figures.Print(
            output,
            $"the slowest of {FloodStreams} streams, beside two that do not read, saw a change after {Summarize(during)} in a flood "
                + $"of {FloodChanges}, and {grown} MB more"
        );
        Assert.True(Median(during) <= MedianLatencyMax, $"in the flood the median is {Median(during)}");
        Assert.True(grown <= WorkingSetGrowthMegabytesMax, $"{grown} MB more");
    }

    /// <summary>Uses a short queue, so that it fills after only a few changes.</summary>
    [Fact]
    public async Task A_stalled_stream_does_not_delay_a_thousand_other_streams()
    {
        using var folder = new TestFolder();
        await using var host = await HostProcess.StartAsync(
            "--config",
            folder.Write("node.conf", $"presence.subscriber-queue = {ShortQueueDiffsMax}")
        );
        using var stalled = await UnreadEventStream.OpenAsync(host.Url, Room);
        await using var streams = await EventStreams.OpenAsync(host.Url, Room, Streams);
        await FloodAsync(host, streams, 0, Burst);
        var baseline = await SeenByAllAsync(host, streams, "before");
        var before = await host.HeapAsync();
        var changes = Burst;
        while (await host.MetricAsync("presence_subscriptions_lagged_total") == 0)
        {
            Assert.True(changes < FloodChanges, $"after {changes} changes no queue has overflowed");
            await FloodAsync(host, streams, changes, Burst);
            changes += Burst;
        }

        var after = await SeenByAllAsync(host, streams, "after");
        var grown = ((await host.HeapAsync()).Used - before.Used) / Megabyte;
        Figures.Print(
            output,
            $"beside a stream that lags for ever, since {changes} changes, the slowest of {Streams} saw a change after "
                + $"{Summarize(after)}, and before after {Summarize(baseline)}, with {grown:F1} MB more in use"
        );
        Assert.Equal(1, await host.MetricAsync("presence_subscriptions_lagged_total"));
        Assert.Equal(ShortQueueDiffsMax, await host.MetricAsync("presence_feeds_queued_max"));
        Assert.True(Median(after) <= 2 * Median(baseline), $"a median of {Median(after)}, and before of {Median(baseline)}");
        Assert.True(grown <= HeapGrowthMegabytesMax, $"{grown} MB more");

        // Each burst ends with one extra change. The changes after the queue overflowed are merged into one diff.
        var published = changes + (changes / Burst) + baseline.Count + after.Count;
        Assert.InRange(await CatchUpAsync(host, stalled), ShortQueueDiffsMax, published - 1);
    }

    /// <summary>Resumes reading, and waits until the stream has caught up.</summary>
    /// <returns>The number of diffs that it received.</returns>
    private static async Task<int> CatchUpAsync(HostProcess host, UnreadEventStream stalled)
    {
        await using var resumed = stalled.Read();
        var list = Text(await host.ListAsync(Room));
        await Eventually.HoldsAsync("the resumed stream to match the Host's list", TimeSpan.FromSeconds(20), () =>
            Task.FromResult(Text(resumed.Refs) == list ? null : Text(resumed.Refs))
        );
        return resumed.TakeAll().Count;
    }

    /// <summary>Updates large metas in bursts. After each burst, tracks a marker key and waits for it.</summary>
    /// <returns>For each marker, the time until every stream had received it.</returns>
    private static async Task<List<TimeSpan>> FloodAsync(HostProcess host, EventStreams streams, int from, int changes)
    {
        var filler = new string('x', 3_000);
        var times = new List<TimeSpan>();
        for (var change = from; change < from + changes; change++)
        {
            await host.PutAsync(Room, $"user {change % 10}", lease: "10m", meta: $$"""{"n":{{change}},"text":"{{filler}}"}""");
            if (change % Burst == Burst - 1)
            {
                times.Add(await streams.SeenByAllAsync(host, Room, $"after change {change}"));
            }
        }

        return times;
    }

    /// <summary>Measures the latency of 20 joins, one at a time.</summary>
    private static async Task<List<TimeSpan>> SeenByAllAsync(HostProcess host, EventStreams streams, string name)
    {
        var times = new List<TimeSpan>();
        for (var change = 0; change < 20; change++)
        {
            times.Add(await streams.SeenByAllAsync(host, Room, $"{name} {change}"));
        }

        return times;
    }

    private static TimeSpan Median(List<TimeSpan> times) => times.Order().ElementAt(times.Count / 2);

    private static string Summarize(List<TimeSpan> times) =>
        $"a median of {Median(times).TotalMilliseconds:F0} ms and at worst {times.Max().TotalMilliseconds:F0} ms";

    private static string Text(SortedDictionary<string, string[]> refs) =>
        string.Join("; ", refs.Select(entry => $"{entry.Key}: {string.Join(' ', entry.Value)}"));
}
