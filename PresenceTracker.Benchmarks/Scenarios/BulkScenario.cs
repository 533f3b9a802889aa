using System.Text;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how long a bulk HTTP request takes to track many leases, and what leases of one shared key cost.</summary>
internal sealed class BulkScenario : Scenario
{
    private const int Count = 100_000;
    private const int PerTopic = 100;
    private const int Posts = 4;
    private const int SingleLeases = 10_000;

    public override string Name => "bulk";

    public override string Title => "Bulk tracking over HTTP";

    public override string Method =>
        $"One of three newly started standalone servers receives {Count:n0} leases in one request, as JSON lines. The request is then "
        + $"repeated {Posts - 1} more times with other topics. Each response reports how many leases were accepted.\n\n"
        + $"After a warm-up, {SingleLeases:n0} leases with different owners are then tracked with one request each, and renewed through "
        + "another server. They have either one key, or a key each. CPU time is that of all three servers.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var first = await HubProcess.StartHostAsync();
        await using var second = await HubProcess.StartHostAsync(first.Node);
        await using var third = await HubProcess.StartHostAsync(first.Node);
        using var http = new HttpClient { BaseAddress = first.Url };
        await ReadyAsync(http, nodes: 3);
        var times = new List<double>();
        for (var post = 0; post < Posts; post++)
        {
            progress($"post {post + 1}");
            times.Add(await PostAsync(http, post));
        }

        progress("one key");
        HubProcess[] hosts = [first, second, third];
        await MeasureLeasesAsync(hosts, "warm-up", number => number % 2 == 0 ? "guest" : $"user{number}");
        var separate = await MeasureLeasesAsync(hosts, "separate", number => $"user{number}");
        var shared = await MeasureLeasesAsync(hosts, "shared", _ => "guest");
        return
        [
            new("until all are accepted", " s", times[0], [new("last request", times[^1])], []),
            Ratio("leases", shared.Tracking, separate.Tracking),
            Ratio("renewals", shared.Renewing, separate.Renewing),
        ];

        static ScenarioLine Ratio(string writes, double seconds, double baseline) =>
            new(
                $"CPU time of {SingleLeases:n0} {writes} on one key",
                " s",
                seconds,
                [new($"on {SingleLeases:n0} keys:", baseline)],
                [Target.AtMost("of the baseline", seconds / baseline, 1.5)]
            );
    }

    /// <returns>CPU seconds.</returns>
    private static async Task<(double Tracking, double Renewing)> MeasureLeasesAsync(
        HubProcess[] hosts,
        string topic,
        Func<int, string> keyOf
    )
    {
        return (await PutAllAsync(hosts[0]), await PutAllAsync(hosts[1]));

        async Task<double> PutAllAsync(HubProcess host)
        {
            using var http = new HttpClient { BaseAddress = host.Url };
            var before = hosts.Sum(each => each.ProcessorTime.TotalSeconds);
            await Parallel.ForAsync(0, SingleLeases, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (number, token) =>
            {
                var path = $"/api/topics/{topic}/presences/{keyOf(number)}?owner={number}&lease=10m";
                using var response = await http.PutAsJsonAsync(path, new { }, token);
                response.EnsureSuccessStatusCode();
            });
            return hosts.Sum(each => each.ProcessorTime.TotalSeconds) - before;
        }
    }

    private static async Task ReadyAsync(HttpClient http, int nodes)
    {
        while (
            (await http.GetFromJsonAsync<JsonElement>("/api/nodes"))
                .GetProperty("nodes")
                .EnumerateArray()
                .Count(node => node.GetProperty("state").ValueEquals("up")) < nodes
        )
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }

    private static async Task<double> PostAsync(HttpClient http, int post)
    {
        var lines = new StringBuilder();
        for (var number = 0; number < Count; number++)
        {
            lines
                .Append($$$"""{"topic":"room:{{{post}}}:{{{number / PerTopic}}}","key":"user {{{number}}}","meta":{"n":{{{number}}}}}""")
                .Append('\n');
        }

        using var body = new StringContent(lines.ToString(), Encoding.UTF8, "application/x-ndjson");
        var began = Stopwatch.GetTimestamp();
        using var response = await http.PostAsync("/api/presences?lease=10m", body);
        var taken = (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("tracked").GetInt32();
        return taken == Count
            ? Stopwatch.GetElapsedTime(began).TotalSeconds
            : throw new InvalidOperationException($"Expected {Count} accepted presences, but got {taken}.");
    }
}
