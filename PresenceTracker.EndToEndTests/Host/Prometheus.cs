namespace PresenceTracker.EndToEndTests.Host;

/// <summary>A Prometheus server that scrapes Hosts and evaluates the shipped alert rules, once per second.</summary>
internal sealed class Prometheus : IAsyncDisposable
{
    private static readonly string Program = Path.Combine(Repository.Root, "artifacts", "prometheus", "bin", "prometheus");

    private readonly TestFolder _folder = new();
    private readonly HttpClient _http;
    private readonly ChildProcess _process;

    public Prometheus(params (string Name, HostProcess[] Hosts)[] jobs)
    {
        Assert.True(File.Exists(Program), $"{Program} is missing. Run .ci/long Host, which installs it.");
        var scrapes = jobs.Select(job =>
            $$"""{ job_name: {{job.Name}}, static_configs: [{ targets: {{JsonSerializer.Serialize(job.Hosts.Select(InstanceOf))}} }] }"""
        );
        var settings = $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: ["{{Path.Combine(Repository.Root, "packaging", "prometheus-alerts.yaml")}}"]
            scrape_configs: [{{string.Join(", ", scrapes)}}]
            """;
        var address = $"127.0.0.1:{FreePorts.Take()}";
        _http = new HttpClient { BaseAddress = new($"http://{address}/api/v1/") };
        string[] arguments =
        [
            $"--config.file={_folder.Write("prometheus.yml", settings)}",
            $"--storage.tsdb.path={Path.Combine(_folder.FullName, "data")}",
            $"--web.listen-address={address}",
        ];
        _process = new ChildProcess("prometheus", Program, arguments);
    }

    public static string InstanceOf(HostProcess host) => host.Url.Authority;

    public Task ReadyAsync() =>
        Expect.UntilAsync(() => _process.Log.Contains("Server is ready", StringComparison.Ordinal), "Prometheus", () => _process.Log);

    public async Task<List<(JsonNode Labels, string Value)>> QueryAsync(string query)
    {
        var answer = JsonNode.Parse(await _http.GetStringAsync($"query?query={Uri.EscapeDataString(query)}"))!;
        return [.. answer["data"]!["result"]!.AsArray().Select(series => (series!["metric"]!, (string)series["value"]![1]!))];
    }

    /// <summary>Waits until the query has exactly these results.</summary>
    public Task ReturnsAsync(string query, Func<(JsonNode Labels, string Value), string> format, params string[] expected) =>
        Eventually.HoldsAsync($"{query}: [{string.Join(", ", expected)}]", TimeSpan.FromSeconds(60), async () =>
        {
            var results = (await QueryAsync(query)).Select(format).Order().ToList();
            return results.SequenceEqual(expected.Order()) ? null : $"[{string.Join(", ", results)}]";
        });

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _process.DisposeAsync();
        _folder.Dispose();
    }
}
