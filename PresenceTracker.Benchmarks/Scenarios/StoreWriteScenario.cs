using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the CPU time of a Host with and without a store, while users come and go.</summary>
internal sealed class StoreWriteScenario : Scenario
{
    private const int Users = 1_000_000;
    private const int LeavesPerSecond = 5_000;
    private const int Sockets = 120;
    private const int VisitsPerWrite = 25;
    private const int Rooms = 1_000;
    private const int Online = 30_000;
    private const int WarmUpSeconds = 13;
    private const int Seconds = 15;

    public override string Name => "store-write";

    public override string Title => "CPU cost of a store";

    public override string Method =>
        $"Each second, {LeavesPerSecond:n0} of {Users:n0} stored users join one of {Rooms:n0} rooms with an HTTP PUT, in scattered order. "
        + $"They leave with a DELETE after {Online / LeavesPerSecond} s, so both changes are written. No client watches the rooms. After "
        + $"{WarmUpSeconds} s, the server's CPU time is measured for {Seconds} s. It includes SQLite, but not the PostgreSQL server.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("without a store");
        var (baseline, baselineRate) = await MeasureAsync([]);
        List<ScenarioLine> lines = [];
        await foreach (var store in StoredUsers.OfEachProvider())
        {
            progress(store.Provider);
            await store.GrowAsync(Users);
            var (cost, rate) = await MeasureAsync(["--store", store.ConnectionString]);
            lines.Add(
                new(
                    $"{store.Provider}, CPU time per join and leave",
                    " µs",
                    cost,
                    [new("no store", baseline)],
                    [Target.AtMost("of that without a store", cost / baseline, 1.2)]
                )
            );
            lines.Add(new($"{store.Provider}, leaves", "/s", rate, [new("no store", baselineRate)], []));
        }

        return lines;
    }

    /// <returns>Microseconds of CPU time per leave, and leaves per second.</returns>
    private static async Task<(double Cost, double Rate)> MeasureAsync(string[] arguments)
    {
        await using var host = await HubProcess.StartHostAsync(arguments, core: null);
        using var stop = new CancellationTokenSource();
        var load = Task.Run(() => JoinAndLeaveAsync(host, stop.Token));
        await Task.Delay(TimeSpan.FromSeconds(WarmUpSeconds));
        var (leaves, cpu) = (await CountLeavesAsync(host), host.ProcessorTime);
        var watch = Stopwatch.StartNew();
        await Task.Delay(TimeSpan.FromSeconds(Seconds));
        (leaves, cpu) = (await CountLeavesAsync(host) - leaves, host.ProcessorTime - cpu);
        var rate = leaves / watch.Elapsed.TotalSeconds;
        await stop.CancelAsync();
        await load;
        return (cpu.TotalMicroseconds / leaves, rate);
    }

    // Requests are pipelined and responses are discarded late, so that the client takes almost no CPU time away from the Host.
    private static async Task JoinAndLeaveAsync(HubProcess host, CancellationToken stop)
    {
        var sockets = Enumerable.Range(0, Sockets).Select(_ => new TcpClient(host.Url.Host, host.Url.Port)).ToList();
        var (watch, responses) = (Stopwatch.StartNew(), new byte[64 * 1024]);
        for (var first = 0; !stop.IsCancellationRequested; first += VisitsPerWrite)
        {
            while (first > watch.Elapsed.TotalSeconds * LeavesPerSecond)
                await Task.Delay(5, CancellationToken.None);
            var socket = sockets[first / VisitsPerWrite % Sockets].Client;
            while (socket.Available > 0)
                socket.Receive(responses);
            socket.Send(Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(first, VisitsPerWrite).Select(RequestsOf))));
        }

        sockets.ForEach(socket => socket.Dispose());

        string RequestsOf(int visit) =>
            Request(visit, "PUT", "?lease=1h", "{}") + (visit < Online ? "" : Request(visit - Online, "DELETE", "", ""));

        string Request(int visit, string method, string query, string body)
        {
            // A stride near the golden ratio spreads the users evenly over the table.
            var key = StoredUsers.KeyOf((int)(visit * 618_033L % Users));
            return $"{method} /api/topics/room:{visit % Rooms}/presences/{key}{query} HTTP/1.1\r\nHost: {host.Url.Authority}\r\n"
                + $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n\r\n{body}";
        }
    }

    // A store that fails or falls behind would look cheap.
    private static async Task<double> CountLeavesAsync(HubProcess host)
    {
        using var http = new HttpClient();
        var metrics = (await http.GetStringAsync(new Uri(host.Url, "/metrics"))).Split('\n');
        return Sum("presence_store_failures_total{") == 0 && Sum("presence_store_queued{") <= 20 * LeavesPerSecond
            ? Sum("change=\"Left\"")
            : throw new InvalidOperationException("The store has failed or fallen behind.");

        double Sum(string series) =>
            metrics
                .Where(line => line.Contains(series, StringComparison.Ordinal))
                .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }
}
