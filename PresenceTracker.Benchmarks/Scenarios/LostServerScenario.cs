namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures message delivery between two nodes while a third is paused, killed and restarted.</summary>
internal sealed class LostServerScenario : Scenario
{
    private const int PerSecond = 100;

    // The longest time until one of three nodes is suspected: two periods to probe it, one to time out, and one to spread the update.
    private const double SuspicionMax = 4_000;
    private static readonly TimeSpan Paused = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(4);

    public override string Name => "delivery";

    public override string Title => "Message delivery during a node failure";

    public override string Method =>
        $"One process publishes {PerSecond} numbered messages per second, plus large messages that fill the queues, and a second "
        + $"process reads them. A third subscriber is paused for {Paused.TotalSeconds} s, resumed, killed and restarted.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var here = await TrackerStore.StartAsync();
        await using var sender = await NodeProcess.StartAsync(here.Address);
        await using var messages = await here.Tracker.SubscribeMessagesAsync(Ticks.Topic);
        await using var floods = await here.Tracker.SubscribeMessagesAsync(Flood.Topic);
        using var end = new CancellationTokenSource();
        var reading = Ticks.ReadAsync(messages, end.Token);
        var all = Paused + (4 * Calm);
        var count = (int)(all.TotalSeconds * PerSecond);
        var lost = await NodeProcess.StartAsync(here.Address);
        await lost.ListenAsync();
        var sent = sender.TickAsync(count, TimeSpan.FromSeconds(1.0 / PerSecond));
        await Task.Delay(Calm);
        progress("paused");
        lost.Signal("STOP");
        await Task.Delay(Paused);
        lost.Signal("CONT");
        await Task.Delay(Calm);
        var outOfOrderThere = await lost.EndListeningAsync();
        progress("killed");
        await lost.DisposeAsync();
        await Task.Delay(Calm);
        progress("started again");
        await using var again = await NodeProcess.StartAsync(here.Address);
        await again.ListenAsync();
        await sent;
        await Task.Delay(TimeSpan.FromSeconds(1));
        await end.CancelAsync();
        var (read, outOfOrder, longest) = await reading;
        return
        [
            new("messages read", "", read, [new("sent", count)], [Bar.AtLeast("of those sent", read / (double)count, 1)]),
            new(
                "duplicate or reordered messages",
                "",
                outOfOrder,
                [new("on the paused node", outOfOrderThere)],
                [Bar.AtMost("messages", outOfOrder + outOfOrderThere, 0)]
            ),
            new(
                "longest gap between messages",
                " ms",
                longest.TotalMilliseconds,
                [],
                [Bar.AtMost("ms", longest.TotalMilliseconds, SuspicionMax)]
            ),
        ];
    }
}
