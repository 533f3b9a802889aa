using PresenceTracker.Owners;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures what a node's peers add to the end of a lease that the node holds itself.</summary>
internal sealed class LeaseEndScenario : Scenario
{
    private const int Leases = 1_000;
    private const int Topics = 40;
    private const int Runs = 31;

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    public override string Name => "lease-ends";

    public override string Title => "Ending leases";

    public override string Method =>
        $"One caller untracks {Leases:n0} leases of its own node in {Topics} topics, awaiting each call. The node runs first alone, and "
        + $"then in a cluster of three processes that all list the leases. The result is the median of {Runs} runs after one warm-up run.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        progress("one node");
        var alone = await MeasureAsync(local.Tracker, []);

        await using var second = await NodeProcess.StartAsync(local.Address);
        await using var third = await NodeProcess.StartAsync(local.Address);
        progress("three nodes");
        var inCluster = await MeasureAsync(local.Tracker, [second, third]);
        return [new ScenarioLine($"{Leases:n0} untracks, three nodes", " ms", inCluster, [new PeerValue("one node", alone)], [])];
    }

    private static Task<double> MeasureAsync(Tracker tracker, NodeProcess[] peers)
    {
        var leases = Presences.Make(Leases, Topics);
        return Callers.MedianAsync(Runs, async () =>
        {
            await tracker.TrackManyAsync([.. leases.Select(lease => new TrackRequest(lease.Topic, lease.Key, Lease, lease.Meta))]);
            await Task.WhenAll(peers.Select(peer => peer.WaitForCountAsync(Leases)));

            var clock = Stopwatch.StartNew();
            foreach (var lease in leases)
                await tracker.UntrackAsync(lease.Topic, lease.Key, Lease);
            var elapsed = clock.Elapsed;

            await Task.WhenAll(peers.Select(peer => peer.WaitForCountAsync(0)));
            return elapsed.TotalMilliseconds;
        });
    }
}
