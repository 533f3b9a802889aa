using PresenceTracker.Benchmarks.Http;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares the CPU time of the standalone server's HTTP API with that of the same routes over Redis.</summary>
/// <param name="clusterSize">Null for the benchmark with a single server.</param>
internal sealed class HttpScenario(HttpSetup setup, int? clusterSize) : Scenario
{
    public override string Name => clusterSize is null ? "http-single" : "http-cluster";

    public override string PartOf => "http";

    public override string Title => $"HTTP API compared with Redis, on {(clusterSize is null ? "one server" : "a cluster")}";

    public override string Method =>
        clusterSize is null
            ? "The standalone server without a store is compared with a minimal ASP.NET Core application that has the same routes and "
                + "runtime settings. That application keeps a hash and a sorted set per topic in Redis, and has no diffs, limits, bans or "
                + $"metrics. Each has {2 * HttpLoad.Users:n0} leases in rooms of {HttpLoad.RoomSize}, and a room of "
                + $"{HttpLoad.HallSize:n0}. Metas have three fields, with the spaces of Python's `json.dumps`.\n\n"
                + $"`wrk` sends requests over {HttpLoad.Connections} connections as fast as they are answered, and a bulk request has "
                + $"{HttpLoad.Users:n0} leases. After a warm-up, the load alternates between the systems. The figures are the median CPU "
                + "time of all processes, including redis-server, for each request or each lease of a bulk request."
            : $"The load of `http-single` is spread over {clusterSize} servers of each kind. A renewal or an update goes to any server, so "
                + "most must be forwarded to the lease's holder. A user signs in and out through one server, and bulk renewals go to a "
                + "server that holds none of them. CPU time includes replication.";

    private int Servers => clusterSize ?? 1;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        var stores = Directory.CreateTempSubdirectory("presence-benchmarks-");
        try
        {
            await using HttpServers ours = new("ours"),
                other = new("the other build"),
                stored = new("with a store"),
                redis = new("Redis");
            var host = setup.Host ?? await PublishedPrograms.HostAsync();
            await ours.StartHostsAsync(host, Servers, setup.ApiKey);
            if (setup.OtherHost is { } otherHost)
                await other.StartHostsAsync(otherHost, Servers, setup.ApiKey);
            if (setup.WithStore)
                await stored.StartHostsAsync(host, Servers, setup.ApiKey, stores);
            await redis.StartRedisApisAsync(Servers);
            return await CompareAsync([.. new[] { ours, other, stored, redis }.Where(system => system.All.Count > 0)], progress);
        }
        finally
        {
            stores.Delete(recursive: true);
        }
    }

    private static string LabelOf(HttpMode mode) =>
        mode switch
        {
            HttpMode.ListRoom => $"list a room of {HttpLoad.RoomSize}",
            HttpMode.ListHall => $"list a room of {HttpLoad.HallSize:n0}",
            HttpMode.Renew => "renew a lease",
            HttpMode.Update => "update a meta",
            HttpMode.Churn => "sign in or out",
            HttpMode.BulkNew => "new leases in bulk",
            _ => "renewals in bulk",
        };

    private async Task<IReadOnlyList<ScenarioLine>> CompareAsync(HttpServers[] systems, Action<string> progress)
    {
        using var load = new HttpLoad(setup);
        foreach (var system in systems)
            await load.FillAsync(system);

        List<ScenarioLine> lines = [];
        foreach (var mode in setup.Modes)
        {
            progress(LabelOf(mode));
            await AlternateAsync(mode, rounds: 1, seconds: 1); // The warm-up, which also waits for the JIT compiler.
            var medians = await AlternateAsync(mode, setup.Rounds, setup.Seconds);
            var targets = medians.Where(peer => peer.Name == "Redis").Select(redis => TargetOf(mode, medians[0].Value / redis.Value));
            lines.Add(new(LabelOf(mode), " µs", medians[0].Value, [.. medians.Skip(1)], [.. targets.OfType<Target>()]));
        }

        return lines;

        async Task<List<PeerValue>> AlternateAsync(HttpMode mode, int rounds, int seconds)
        {
            List<PeerValue> all = [];
            for (var round = 0; round < rounds; round++)
            {
                foreach (var system in systems)
                    all.Add(new(system.Name, await load.MeasureAsync(system, mode, seconds)));
            }

            return [.. all.GroupBy(run => run.Name, run => run.Value, (name, times) => new PeerValue(name, new Times(times).Median))];
        }
    }

    private Target? TargetOf(HttpMode mode, double ratio)
    {
        double? limit = (mode, Servers) switch
        {
            (HttpMode.ListRoom, _) => 0.8,
            (HttpMode.ListHall, _) => 0.25,
            (HttpMode.Renew or HttpMode.Update or HttpMode.Churn, 1) => 1,
            (HttpMode.BulkRenew, 3) => 1.2,
            (HttpMode.BulkNew or HttpMode.Churn, 3) => 2,
            (HttpMode.Renew, 3) => 3,
            (HttpMode.Update, 3) => 4,
            _ => null,
        };
        return limit is null ? null : Target.AtMost("of Redis", ratio, limit.Value);
    }
}
