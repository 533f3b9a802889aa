using System.Globalization;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>The entry point of the child process that a <see cref="NodeProcess"/> controls.</summary>
internal static class NodeProgram
{
    public const string Name = "node";

    public static async Task RunAsync(string port, string isWatched, string? seed)
    {
        await using var store = TrackerStore.Start(seed, port: Number(port));
        var stalls = bool.Parse(isWatched) ? new StallWatch(store.Tracker) : null;
        await store.Tracker.Ready;
        await Console.Out.WriteLineAsync(store.Address);
        Churn? churn = null;
        ShardProbe? probe = null;
        Task<(int, int OutOfOrder, TimeSpan)>? ticks = null;
        using var listening = new CancellationTokenSource();
        while (await Console.In.ReadLineAsync() is { } request)
        {
            var answer = "done";
            switch (request.Split(' '))
            {
                case ["preload", var count, var topics]:
                    foreach (var batch in Presences.Make(Number(count), Number(topics)).Chunk(1_000))
                    {
                        await store.TrackManyAsync(batch);
                    }

                    // Two collections promote the presences to generation 2, as on a long-running node.
                    GC.Collect();
                    GC.Collect();
                    break;
                case ["track", var first, var count, var topics]:
                    foreach (var batch in Enumerable.Range(Number(first), Number(count)).Chunk(1_000))
                    {
                        await store.TrackManyAsync(Presences.Make(batch.Length, Number(topics), batch[0]));
                    }

                    break;
                case ["lists", var count]:
                    await store.WaitForCountAsync(Number(count));
                    break;
                case ["subscribe", var first, var count]:
                    await Parallel.ForAsync(
                        Number(first),
                        Number(first) + Number(count),
                        new ParallelOptions { MaxDegreeOfParallelism = 64 },
                        async (topic, cancellation) => await store.Tracker.SubscribeMessagesAsync(Presences.TopicOf(topic), cancellation)
                    );
                    break;
                case ["id"]:
                    answer = store.Tracker.Self.Incarnation.ProcessId.ToString(CultureInfo.InvariantCulture);
                    break;
                case ["stalls"]:
                    answer = JsonSerializer.Serialize(stalls!.Stop());
                    stalls = new StallWatch(store.Tracker);
                    break;
                case ["track-timestamped", var count, var pause]:
                    await TimestampedPresences.TrackAsync(store.Tracker, Number(count), ParseDuration(pause));
                    break;
                case ["send", var count, var pause, var path]:
                    await RawRemoting.SendAsync(path, Number(count), ParseDuration(pause));
                    break;
                case ["flood", var duration]:
                    answer = (await Flood.PublishAsync(store.Tracker, ParseDuration(duration))).ToString(CultureInfo.InvariantCulture);
                    break;
                case ["publish-numbered", var count, var pause]:
                    var flood = Flood.PublishAsync(store.Tracker, ParseDuration(pause) * Number(count));
                    await NumberedMessages.PublishAsync(store.Tracker, Number(count), ParseDuration(pause));
                    await flood;
                    break;
                case ["listen"]:
                    await store.Tracker.SubscribeMessagesAsync(Flood.Topic);
                    ticks = NumberedMessages.ReadAsync(await store.Tracker.SubscribeMessagesAsync(NumberedMessages.Topic), listening.Token);
                    break;
                case ["end-listen"]:
                    await listening.CancelAsync();
                    answer = (await ticks!).OutOfOrder.ToString(CultureInfo.InvariantCulture);
                    break;
                case ["heap"]:
                    answer = Heap.Bytes().ToString(CultureInfo.InvariantCulture);
                    break;
                case ["churn", var perSecond]:
                    churn = Churn.Start(store, Presences.Make(Churn.PresenceCount, topics: 100), Number(perSecond));
                    break;
                case ["end-churn"]:
                    answer = (await churn!.StopAsync()).ToString(CultureInfo.InvariantCulture);
                    break;
                case ["probe"]:
                    probe = ShardProbe.Start(store.Tracker);
                    break;
                case ["end-probe"]:
                    answer = (await probe!.StopAsync()).TotalMilliseconds.ToString(CultureInfo.InvariantCulture);
                    break;
                default:
                    throw new InvalidOperationException($"Unknown request '{request}'.");
            }

            await Console.Out.WriteLineAsync(answer);
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan ParseDuration(string ticks) => TimeSpan.FromTicks(long.Parse(ticks, CultureInfo.InvariantCulture));
}
