using System.Collections.Concurrent;

namespace PresenceTracker.Benchmarks.Deployments;

/// <summary>
/// Measures latency with a few clients of each server, in a child process. In the crowd's process, their replies would wait for seconds
/// behind thousands of reconnecting clients.
/// </summary>
internal sealed class ProbeProcess() : LoadProcess(Command([Name], core: null))
{
    public const string Name = "deployment-probes";
    public const int ClientsPerServer = 10;
    public const int UpdatesPerSecond = 25;

    private const string Take = "take";

    public Task ConnectAsync(DeployedServer server) => AskAsync<bool>($"{server.Port}");

    /// <summary>Returns the p99 latency of the updates since the last call, in milliseconds.</summary>
    public Task<double> TakeLatencyAsync() => AskAsync<double>(Take);

    /// <summary>The entry point of the child.</summary>
    public static async Task ServeAsync()
    {
        var (clients, updates) = (new ConcurrentQueue<ProbeClient>(), new ConcurrentQueue<Task<TimeSpan?>>());
        _ = UpdateAsync(clients, updates);
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } request)
        {
            if (request == Take)
            {
                Console.WriteLine(await TakePercentileAsync(updates));
                continue;
            }

            for (var index = 0; index < ClientsPerServer; index++)
            {
                var client = new ProbeClient($"probes:{index % 3}", isPhoenix: index % 2 == 0);
                await client.JoinAsync(int.Parse(request), $"{ProbeClient.KeyPrefix}{request}-{index}");
                clients.Enqueue(client);
            }

            Console.WriteLine("true");
        }
    }

    // Does not wait for earlier updates, so that a stall counts for every update that was due meanwhile.
    private static async Task UpdateAsync(ConcurrentQueue<ProbeClient> clients, ConcurrentQueue<Task<TimeSpan?>> updates)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1) / UpdatesPerSecond);
        for (var tick = 0; await timer.WaitForNextTickAsync(); tick++)
        {
            if (clients.Where(client => client.IsOpen).ToArray() is [_, ..] open)
                updates.Enqueue(open[tick % open.Length].TimeUpdateAsync());
        }
    }

    private static async Task<double> TakePercentileAsync(ConcurrentQueue<Task<TimeSpan?>> updates)
    {
        var taken = updates.ToArray();
        updates.Clear();
        var latencies = await Task.WhenAll(taken);
        var worst = latencies.Chunk(2 * UpdatesPerSecond).Select(chunk => $"{chunk.Max()?.TotalMilliseconds:f0}");
        Console.Error.WriteLine($"...   highest latency in each 2 s, in ms: {string.Join(' ', worst)}");
        var sorted = latencies.OfType<TimeSpan>().Order().ToArray();
        return sorted[(int)(sorted.Length * 0.99)].TotalMilliseconds;
    }
}
