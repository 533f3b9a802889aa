using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures searches, previews and the first sort of a large topic.</summary>
internal sealed class MemberListsScenario : Scenario
{
    private const int Typists = 500;
    private const int KeystrokesPerSecond = 3;
    private const int SearchRows = 20;
    private const int TableViewers = 200;
    private const int Topics = 100;
    private const int PreviewRows = 3;
    private const int ChangesPerSecond = 100;
    private const int Seconds = 5;

    private static readonly HttpClient Http = new();

    public override string Name => "member-lists";

    public override string Title => "Member lists";

    public override string Method =>
        $"""
            Each workload and each baseline has its own server, which sorts by name with ICU. The first two workloads run with
            {ChangesPerSecond} joins and leaves per second, and are measured for {Seconds} s after a warm-up of the same length.
            Their servers have the recommended `System.GC.Gen0MaxBudget` of 16 MiB, and collect all garbage before the first sort.

            - **Searches.** {Typists} clients type first names, {KeystrokesPerSecond} letters per second, and show {SearchRows} matches.
              Latency is the time until a query's rows arrive. The users who join and leave match no search.
            - **Previews.** {TableViewers} clients show the count and the first {PreviewRows} users of {Topics} topics with about five users
              each: in one counts view, or in {Topics} pages. Opening the views is not measured.
            - **First page.** A new process reads one sorted page of {FirstPageProgram.Keys:n0} keys. Memory is the growth of its live heap.

            The run fails if a client is dropped or a query gets no result.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("searches");
        var (large, small) = (await MeasureSearchesAsync(1_000_000), await MeasureSearchesAsync(10_000));
        progress("previews");
        var topics = Enumerable.Range(0, Topics).Select(number => $"{number}").ToList();
        var previews = await MeasureTableAsync([new { topics, preview = PreviewRows }]);
        var pages = await MeasureTableAsync([.. topics.Select(topic => new { topic, limit = PreviewRows })]);
        progress("first page");
        var firstPage = await FirstPageProgram.StartAsync();
        return
        [
            Ratio("searches in a room of 1,000,000, CPU time", large.Cpu, "room of 10,000:", small.Cpu, ratioMax: 1.5),
            new("searches in a room of 1,000,000, p99 latency", " ms", large.P99, [new("room of 10,000:", small.P99)], []),
            Ratio("previews, CPU time", previews, "pages:", pages, ratioMax: 0.5),
            new("first page, time", " s", firstPage.Seconds, [], []),
            new("first page, index memory per key", " B", firstPage.BytesPerKey, [], []),
        ];
    }

    private static ScenarioLine Ratio(string measure, double seconds, string baseline, double baselineSeconds, double ratioMax) =>
        new(
            measure,
            " s",
            seconds,
            [new(baseline, baselineSeconds)],
            [Target.AtMost("of the baseline", seconds / baselineSeconds, ratioMax)]
        );

    private static async Task<(double Cpu, double P99)> MeasureSearchesAsync(int roomSize)
    {
        await using var server = await StartServerAsync(topics: 1, roomSize);
        var clients = await ViewingClient.ConnectAsync(server, Typists);
        await clients[0].WatchAsync(view: 1, new { topic = "0", limit = SearchRows });
        LatencyHistogram latencies = null!;
        var cpu = await MeasureCpuAsync(server, clients, () =>
        {
            latencies = new();
            return Task.WhenAll([
                ChurnAsync(server, "topics=1&firstName=zed"),
                .. clients.Select((client, user) => TypeAsync(client, user, latencies)),
            ]);
        });
        return (cpu, latencies.Quantile(0.99));
    }

    private static async Task TypeAsync(ViewingClient client, int user, LatencyHistogram latencies)
    {
        var (random, interval) = (new Random(user), TimeSpan.FromSeconds(1.0 / KeystrokesPerSecond));
        var names = Enumerable.Repeat(random, int.MaxValue).Select(NamedMembers.FirstName);
        var prefixes = names.SelectMany(name => Enumerable.Range(1, name.Length).Select(length => name[..length]));
        await Task.Delay(interval * user / Typists);
        using var keystrokes = new PeriodicTimer(interval);
        foreach (var prefix in prefixes.Take(Seconds * KeystrokesPerSecond))
        {
            var since = Stopwatch.StartNew();
            await client.WatchAsync(
                view: 1,
                new
                {
                    topic = "0",
                    limit = SearchRows,
                    prefix,
                }
            );
            lock (latencies)
                latencies.Record(since.Elapsed);
            await keystrokes.WaitForNextTickAsync();
        }
    }

    private static async Task<double> MeasureTableAsync(object[] queries)
    {
        await using var server = await StartServerAsync(Topics, roomSize: PreviewRows);
        var clients = await ViewingClient.ConnectAsync(server, TableViewers);
        foreach (var (view, query) in queries.Index())
            await Task.WhenAll(clients.Select(client => client.WatchAsync(view, query)));
        return await MeasureCpuAsync(server, clients, () => ChurnAsync(server, $"topics={Topics}"));
    }

    /// <summary>Runs the load twice, and then disconnects the clients.</summary>
    /// <returns>The server's CPU seconds during the second run.</returns>
    private static async Task<double> MeasureCpuAsync(HubProcess server, ViewingClient[] clients, Func<Task> load)
    {
        await load();
        var before = server.ProcessorTime;
        await load();
        var used = server.ProcessorTime - before;
        var dropped = clients.Count(client => client.IsDropped);
        Array.ForEach(clients, client => client.Dispose());
        return dropped == 0 ? used.TotalSeconds : throw new InvalidOperationException($"{dropped} clients were dropped.");
    }

    internal static async Task<HubProcess> StartServerAsync(int topics, int roomSize, NameKind names = NameKind.European)
    {
        var server = await HubProcess.StartWithShortWarmUpAsync(
            [PresenceHubProgram.Name, PresenceHubProgram.OursWithViews],
            limitsGen0: true
        );
        for (var topic = 0; topic < topics; topic++)
            await PostAsync(server, $"/named-members?topic={topic}&count={roomSize}&kind={names}");
        await Http.GetStringAsync(new Uri(server.Url, "/heap"));
        return server;
    }

    private static Task ChurnAsync(HubProcess server, string query) =>
        PostAsync(server, $"/churn?perSecond={ChangesPerSecond}&seconds={Seconds}&{query}");

    private static async Task PostAsync(HubProcess server, string path)
    {
        using var response = await Http.PostAsync(new Uri(server.Url, path), content: null);
        response.EnsureSuccessStatusCode();
    }
}
