using System.Net.Http.Json;
using System.Text;
using System.Text.Json;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how long a bulk HTTP request takes to track many leases.</summary>
internal sealed class BulkScenario : Scenario
{
    private const int Count = 100_000;
    private const int PerTopic = 100;
    private const int Posts = 4;

    public override string Name => "bulk";

    public override string Title => "Bulk tracking over HTTP";

    public override string Method =>
        $"One of three newly started Hosts receives {Count:n0} leases in one request, as JSON lines. The request is then repeated "
        + $"{Posts - 1} more times with other topics. Each response reports how many leases were accepted.";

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

        return [new("until all are accepted", " s", times[0], [new("last request", times[^1])], [Target.AtMost("s", times[0], 5)])];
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
