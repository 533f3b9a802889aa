namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the network traffic of one change, and of an idle cluster.</summary>
internal sealed class TrafficScenario : Scenario
{
    private const int Changes = 100;
    private const int Held = 10_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(20);

    public override string Name => "traffic";

    public override string Title => "Network traffic between nodes";

    public override string Method =>
        "Proxies in front of the nodes count all bytes in both directions, excluding TCP/IP headers. For the cost of a change, "
        + $"{Changes} presences are tracked between two nodes, one every {Pause.TotalMilliseconds} ms. Acknowledgements and other "
        + $"follow-up traffic are included, and idle traffic is subtracted. For the idle cost, three nodes hold {Held:n0} presences for "
        + $"{Idle.TotalSeconds} s.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using CountingProxy first = new(),
            second = new(),
            third = new();
        CountingProxy[] proxies = [first, second, third];
        await using var one = await TrackerStore.StartAsync(proxy: first);
        await using var two = await TrackerStore.StartAsync(one.Address, second);
        progress("changes");
        await Task.Delay(Settling);
        var quiet = await CountAsync(() => Task.Delay(Changes * Pause));
        var changed = await CountAsync(async () =>
        {
            foreach (var presence in Presences.Make(Changes, topics: 10, first: Held))
            {
                await one.TrackAsync(presence);
                await Task.Delay(Pause);
            }
        });
        progress("idle");
        await using var last = await TrackerStore.StartAsync(one.Address, third);
        await one.TrackManyAsync(Presences.Make(Held, topics: 100));
        await Task.Delay(Settling);
        var idle = await CountAsync(() => Task.Delay(Idle)) / Idle.TotalSeconds / proxies.Length;
        var change = (changed - quiet) / (double)Changes;
        return
        [
            new ScenarioLine("one change to one peer", " B", change, [], [Target.AtMost("B", change, 350)]),
            new ScenarioLine("idle, per node", " B/s", idle, [], [Target.AtMost("B/s", idle, 500)]),
        ];

        async Task<long> CountAsync(Func<Task> what)
        {
            var before = proxies.Sum(proxy => proxy.Bytes);
            await what();
            return proxies.Sum(proxy => proxy.Bytes) - before;
        }
    }
}
