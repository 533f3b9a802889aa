namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures message delivery between two nodes while a third is paused, killed and restarted.</summary>
internal sealed class LostServerScenario : Scenario
{
    private const int PerSecond = 100;

    private static readonly TimeSpan PauseDuration = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan PhaseDuration = TimeSpan.FromSeconds(4);

    public override string Name => "delivery";

    public override string Title => "Message delivery during a node failure";

    public override string Method =>
        $"One process publishes {PerSecond} numbered messages per second, plus large messages that fill the queues, and a second "
        + $"process reads them. A third subscriber is paused for {PauseDuration.TotalSeconds} s, resumed, killed and restarted.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var local = await TrackerStore.StartAsync();
        await using var sender = await NodeProcess.StartAsync(local.Address);
        await using var messages = await local.Tracker.SubscribeMessagesAsync(NumberedMessages.Topic);
        await using var floods = await local.Tracker.SubscribeMessagesAsync(Flood.Topic);
        using var end = new CancellationTokenSource();
        var reading = NumberedMessages.ReadAsync(messages, end.Token);
        var all = PauseDuration + (4 * PhaseDuration);
        var count = (int)(all.TotalSeconds * PerSecond);
        var lost = await NodeProcess.StartAsync(local.Address);
        await lost.ListenAsync();
        var sent = sender.PublishNumberedAsync(count, TimeSpan.FromSeconds(1.0 / PerSecond));
        await Task.Delay(PhaseDuration);
        progress("paused");
        lost.Signal("STOP");
        await Task.Delay(PauseDuration);
        lost.Signal("CONT");
        await Task.Delay(PhaseDuration);
        var outOfOrderThere = await lost.EndListeningAsync();
        progress("killed");
        await lost.DisposeAsync();
        await Task.Delay(PhaseDuration);
        progress("started again");
        await using var restarted = await NodeProcess.StartAsync(local.Address);
        await restarted.ListenAsync();
        await sent;
        await Task.Delay(TimeSpan.FromSeconds(1));
        await end.CancelAsync();
        var (read, outOfOrder, longest) = await reading;
        return
        [
            new("messages read", "", read, [new("sent", count)], [Target.AtLeast("of those sent", read / (double)count, 1)]),
            new(
                "duplicate or reordered messages",
                "",
                outOfOrder,
                [new("on the paused node", outOfOrderThere)],
                [Target.AtMost("messages", outOfOrder + outOfOrderThere, 0)]
            ),
            new("longest gap between messages", " ms", longest.TotalMilliseconds, [], []),
        ];
    }
}
