using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the time from a change until a subscriber in another process receives it.</summary>
internal sealed class PropagationScenario : Scenario
{
    private const int WarmUp = 200;
    private const int Changes = 500;
    private const int BusyPerSecond = 10_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    public override string Name => "latency";

    public override string Title => "Replication latency";

    public override string Method =>
        $"Measures the time from a change in one process to a subscriber in another, on a clock that both share. {Changes} presences "
        + $"are tracked, one every {Pause.TotalMilliseconds} ms, first on an idle node, then while ten connections per second send "
        + $"invalid bytes to the receiving node, and then alongside {BusyPerSecond:n0} other changes per second. "
        + "Raw Akka.Remote sends 100-byte messages between two actors in the same way.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var remote = await NodeProcess.StartAsync(local.Address);
        progress("raw Akka.Remote");
        var raw = await RawRemoting.ReceiveAsync(WarmUp, Changes, path => remote.SendAsync(WarmUp + Changes, Pause, path));
        progress("idle");
        await TimestampedPresences.ReceiveAsync(local.Tracker, WarmUp, () => remote.TrackTimestampedAsync(WarmUp, Pause));
        var idle = await TimestampedPresences.ReceiveAsync(local.Tracker, Changes, () => remote.TrackTimestampedAsync(Changes, Pause));
        progress("invalid connections");
        var receiving = TimestampedPresences.ReceiveAsync(local.Tracker, Changes, () => remote.TrackTimestampedAsync(Changes, Pause));
        await SendInvalidBytesAsync(IPEndPoint.Parse(local.Address), until: receiving);
        var disturbed = await receiving;
        progress("busy");
        await remote.ChurnAsync(BusyPerSecond);
        var busy = await TimestampedPresences.ReceiveAsync(local.Tracker, Changes, () => remote.TrackTimestampedAsync(Changes, Pause));
        var reached = await remote.EndChurnAsync();
        return
        [
            new ScenarioLine("idle, median", " ms", idle.Median, [new PeerValue("raw Akka.Remote", raw.Median)], []),
            new ScenarioLine("idle, p99", " ms", idle.Percentile99, [new PeerValue("raw Akka.Remote", raw.Percentile99)], []),
            new ScenarioLine(
                "with invalid connections, p99",
                " ms",
                disturbed.Percentile99,
                [],
                [Target.AtMost("times the idle p99", disturbed.Percentile99 / idle.Percentile99, 2)]
            ),
            new ScenarioLine($"with {reached:n0} changes/s, median", " ms", busy.Median, [], []),
            new ScenarioLine($"with {reached:n0} changes/s, p99", " ms", busy.Percentile99, [], []),
        ];
    }

    private static async Task SendInvalidBytesAsync(IPEndPoint node, Task until)
    {
        while (!until.IsCompleted)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(node);
            await client.GetStream().WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }
}
