using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using PresenceTracker.Benchmarks.Hubs;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how long one client takes to join many rooms when the authorizer queries a database.</summary>
internal sealed class ManyRoomsScenario : Scenario
{
    private const int Rooms = 50;
    private const int Runs = 5;

    public override string Name => "many-rooms";

    public override string Title => "Joining many rooms with a slow authorizer";

    public override string Method =>
        $"The .NET client connects and joins {Rooms} rooms at once, until it has every list. `MayJoinAsync` and `MayShowAsync` each take "
        + $"{SlowAuthorizer.QueryMilliseconds} ms. The result is the median of {Runs} runs. "
        + "For comparison, a plain SignalR client sends the same joins "
        + "without enabling concurrent calls. The server and the clients share one process.";

    private static IEnumerable<string> Topics => Enumerable.Range(0, Rooms).Select(room => $"room:{room}");

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddPresenceTracker(node => node.InMemory = true).AddSignalR().AddPresence();
        builder.Services.AddSingleton<IPresenceAuthorizer, SlowAuthorizer>();
        await using var app = builder.Build();
        app.MapPresenceHub();
        await app.StartAsync();
        var url = $"{app.Urls.Single()}/hubs/presence";

        List<double> times = [];
        for (var run = 0; run < Runs; run++)
            times.Add(await JoinConcurrentlyAsync(url, $"user-{run}"));
        progress("one call at a time");
        var (ours, sequential) = (times.Order().ElementAt(Runs / 2), await JoinSequentiallyAsync(url));
        return [new("until all rooms are joined", " s", ours, [new("one call at a time", sequential)], [])];
    }

    private static async Task<double> JoinConcurrentlyAsync(string url, string key)
    {
        await using var client = new PresenceHubClient(url);
        var watch = Stopwatch.StartNew();
        await client.StartAsync();
        await Task.WhenAll(Topics.Select(topic => new PresenceRoom(client, topic).JoinAsync(key)));
        return watch.Elapsed.TotalSeconds;
    }

    private static async Task<double> JoinSequentiallyAsync(string url)
    {
        await using var connection = new HubConnectionBuilder().WithUrl(url).Build();
        var watch = Stopwatch.StartNew();
        await connection.StartAsync();
        await Task.WhenAll(Topics.Select(topic => connection.InvokeCoreAsync("Join", [topic, "plain", null])));
        return watch.Elapsed.TotalSeconds;
    }
}
