using System.Globalization;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Identity;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Measures shard stalls by repeatedly sending each shard a request that does no work.</summary>
internal sealed class ShardProbe
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task<TimeSpan[]> _running;

    private ShardProbe(Tracker tracker) =>
        _running = Task.WhenAll(TopicsOf(tracker.Settings.ShardCount).Select(topic => Task.Run(() => AskAsync(tracker, topic))));

    public static ShardProbe Start(Tracker tracker) => new(tracker);

    /// <returns>The longest response time of any shard.</returns>
    public async Task<TimeSpan> StopAsync()
    {
        await _stop.CancelAsync();
        var longest = (await _running).Max();
        _stop.Dispose();
        return longest;
    }

    private static IEnumerable<string> TopicsOf(int shardCount) =>
        Enumerable
            .Range(0, int.MaxValue)
            .Select(i => $"probe:{i.ToString(CultureInfo.InvariantCulture)}")
            .DistinctBy(topic => StableHash.ShardOf(topic, shardCount))
            .Take(shardCount);

    private async Task<TimeSpan> AskAsync(Tracker tracker, string topic)
    {
        var longest = TimeSpan.Zero;
        var nobody = Owner.Connection("nobody");

        // The first call is not timed, because it waits for the shards to start.
        await tracker.UntrackAsync(topic, "nobody", nobody);
        while (!_stop.IsCancellationRequested)
        {
            var before = Stopwatch.GetTimestamp();
            await tracker.UntrackAsync(topic, "nobody", nobody);
            var taken = Stopwatch.GetElapsedTime(before);
            longest = taken > longest ? taken : longest;
            await Task.Delay(Pause);
        }

        return longest;
    }
}
