namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the memory per presence, on its own node and on a replica.</summary>
internal sealed class MemoryScenario : Scenario
{
    private const int Count = 1_000_000;
    private const int Topics = 10_000;
    private const int BatchSize = 1_000;

    public override string Name => "memory";

    public override string Title => "Memory per presence";

    public override string Method =>
        $"Heap growth per presence after a full garbage collection, for {Count:n0} presences with distinct metas in {Topics:n0} "
        + "topics. The replica is a second, fully synchronized node in the same process.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("baseline");
        var baseline = await MeasureAsync(new BaselineStore(), async (store, batch) =>
        {
            foreach (var presence in batch)
            {
                await store.TrackAsync(presence);
            }
        });
        progress("owner");
        await using var owner = await TrackerStore.StartAsync();
        var ours = await MeasureAsync(owner, (store, batch) => store.TrackManyAsync(batch));
        progress("replica");
        var before = Heap.Bytes();
        await using var replica = await TrackerStore.StartAsync(owner.Address);
        await replica.WaitForCountAsync(Count);

        var replicated = (Heap.Bytes() - before) / (double)Count;
        return
        [
            new ScenarioLine("on the owner", " B", ours, [new PeerValue("baseline", baseline)], []),
            new ScenarioLine("on a replica", " B", replicated, [new PeerValue("baseline", baseline)], []),
        ];
    }

    /// <summary>Creates each batch on demand, so that only the memory that the store retains is counted.</summary>
    private static async Task<double> MeasureAsync<TStore>(TStore store, Func<TStore, IReadOnlyCollection<PresenceKey>, Task> track)
        where TStore : IPresenceStore
    {
        var before = Heap.Bytes();
        for (var first = 0; first < Count; first += BatchSize)
        {
            await track(store, Presences.Make(BatchSize, Topics, first));
        }

        var grown = Heap.Bytes() - before;
        GC.KeepAlive(store);
        return grown / (double)Count;
    }
}
