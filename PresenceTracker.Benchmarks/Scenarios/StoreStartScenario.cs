using System.Text.Json.Nodes;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Checks that startup time and memory do not depend on the number of stored users.</summary>
internal sealed class StoreStartScenario : Scenario
{
    private const int FewUsers = 1_000_000;
    private const int ManyUsers = 10_000_000;
    private const int Starts = 5;

    public override string Name => "store-start";

    public override string Title => "Startup with a large store";

    public override string Method =>
        $"A standalone server starts on a store with {FewUsers:n0} users, and then with {ManyUsers:n0}. Startup lasts until it returns "
        + "the last-seen time of the oldest user, and memory is its working set at that point. "
        + $"Each figure is the median of {Starts} starts.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await PublishedPrograms.HostAsync();
        List<ScenarioLine> lines = [];
        await foreach (var store in StoredUsers.OfEachProvider())
        {
            var few = await MeasureAsync(store, FewUsers, progress);
            var many = await MeasureAsync(store, ManyUsers, progress);
            lines.Add(Line($"{store.Provider}, startup", " s", many.Seconds, few.Seconds));
            lines.Add(Line($"{store.Provider}, memory", " MB", many.Megabytes, few.Megabytes));
        }

        return lines;
    }

    private static ScenarioLine Line(string what, string unit, double many, double few) =>
        new(what, unit, many, [new("1 million users", few)], [Target.AtMost("of that with 1 million users", many / few, 1.2)]);

    private static async Task<(double Seconds, double Megabytes)> MeasureAsync(StoredUsers store, int users, Action<string> progress)
    {
        progress($"{store.Provider} with {users:n0} users");
        await store.GrowAsync(users);
        using var http = new HttpClient();
        var (seconds, megabytes) = (new double[Starts], new double[Starts]);
        for (var start = 0; start < Starts; start++)
        {
            var watch = Stopwatch.StartNew();
            await using var host = await HubProcess.StartHostAsync(["--store", store.ConnectionString], core: null);
            while (!await HasOldestUserAsync(http, host))
            {
                if (watch.Elapsed > TimeSpan.FromMinutes(1))
                    throw new TimeoutException("The Host did not return a stored last-seen time.");

                await Task.Delay(10);
            }

            (seconds[start], megabytes[start]) = (watch.Elapsed.TotalSeconds, host.MemoryBytes / 1e6);
        }

        return (seconds.Order().ElementAt(Starts / 2), megabytes.Order().ElementAt(Starts / 2));
    }

    private static async Task<bool> HasOldestUserAsync(HttpClient http, HubProcess host)
    {
        using var response = await http.GetAsync(new Uri(host.Url, $"/api/keys/{StoredUsers.KeyOf(0)}"));
        return (await response.Content.ReadFromJsonAsync<JsonObject>())!["lastSeen"] is not null;
    }
}
