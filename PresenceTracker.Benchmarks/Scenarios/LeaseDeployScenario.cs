using System.Text.Json;
using PresenceTracker.Benchmarks.Deployments;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Replaces every Host of a cluster that holds many leases, with and without a handover.</summary>
/// <param name="host">The Host's DLL; null to publish it.</param>
internal sealed class LeaseDeployScenario(string? host) : Scenario
{
    private const int Leases = 100_000;
    private const int Rooms = 20;
    private const int Servers = 3;

    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(2);

    public override string Name => "deploy-leases";

    public override string PartOf => "deploy";

    public override string Title => "Rolling deployment with leases";

    public override string Method =>
        $"Three standalone servers with a webhook hold {Leases:n0} leases in {Rooms} rooms, which are never "
        + "renewed. Three times, a new server starts and an old one gets SIGTERM. Event streams follow all rooms on another server.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        const string Baseline = "without a handover";
        var program = host ?? await PublishedPrograms.HostAsync();
        progress("with a handover");
        var on = await DeployAsync([program]);
        progress(Baseline);
        var off = await DeployAsync([program, "--lease-handover=false"]);
        return
        [
            Users($"users shown offline, of {Leases:n0}", on.Absences.ShownOffline, off.Absences.ShownOffline),
            Users("users reported to the webhook as gone", on.Absences.ReportedGone, off.Absences.ReportedGone),
            new(
                "SIGTERM until the slowest server has exited",
                " s",
                on.Seconds,
                [new(Baseline, off.Seconds)],
                [Target.AtMost("s longer", on.Seconds - off.Seconds, 5)]
            ),
        ];

        static ScenarioLine Users(string what, int count, int baseline) =>
            new(what, "", count, [new(Baseline, baseline)], [Target.AtMost("in all", count, 0)]);
    }

    private static async Task<(Absences Absences, double Seconds)> DeployAsync(string[] command)
    {
        using var http = new HttpClient();
        var (backend, balancer) = (new Backend(), new Balancer(http));
        await backend.StartAsync(balancer);
        List<DeployedServer> servers = [];
        try
        {
            while (servers.Count < Servers)
                await AddServerAsync();
            for (var index = 0; index < Servers; index++)
                await TrackAsync(http, servers[index], Enumerable.Range(0, Leases).Where(user => user % Servers == index));
            using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            while (backend.ReportedOnline < Leases)
                await Task.Delay(100, timeout.Token);

            var (offline, seconds) = (0, 0.0);
            for (var index = 0; index < Servers; index++)
            {
                await AddServerAsync();
                using var end = new CancellationTokenSource();
                var rooms = Enumerable
                    .Range(0, Rooms)
                    .Select(room => new RoomStream(http, $"{servers[index + 1].Url}/api/topics/room:{room}/events", end.Token))
                    .ToList();
                await Task.WhenAll(rooms.Select(room => room.Opened));
                await Task.Delay(Settling);
                var began = Stopwatch.GetTimestamp();
                await servers[index].TerminateAsync();
                seconds = Math.Max(seconds, Stopwatch.GetElapsedTime(began).TotalSeconds);
                await Task.Delay(Settling);
                await end.CancelAsync();
                offline += (await Task.WhenAll(rooms.Select(room => room.ShownOffline))).Sum();
            }

            // The last webhooks need time to arrive.
            await Task.Delay(Settling);
            return (new Absences(offline, backend.ReportedGone), seconds);
        }
        finally
        {
            servers.ForEach(server => server.Dispose());
        }

        Task AddServerAsync()
        {
            servers.Add(new DeployedServer([.. command, .. backend.WebhookArguments], servers.Where(server => !server.IsStopping)));
            return balancer.AddAsync(servers[^1]);
        }
    }

    private static async Task TrackAsync(HttpClient http, DeployedServer server, IEnumerable<int> users)
    {
        var lines = users.Select(user => $$$"""{"topic":"room:{{{user % Rooms}}}","key":"user {{{user}}}","meta":{"n":{{{user}}}}}""");
        using var body = new StringContent(string.Join('\n', lines));
        using var response = await http.PostAsync($"{server.Url}/api/presences?lease=1h", body);
        if ((await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("failed").GetInt32() is > 0 and var failed)
            throw new InvalidOperationException($"A Host rejected {failed} leases.");
    }
}
