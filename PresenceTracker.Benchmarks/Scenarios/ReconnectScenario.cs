namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures the memory of idle connections, and the time for all of them to reconnect at once.</summary>
internal sealed class ReconnectScenario : Scenario
{
    private const int Users = 5_000;
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    public override string Name => "reconnect";

    public override string Title => "Idle connections and mass reconnect";

    public override string Method =>
        $"5,000 clients are in rooms of ten. Memory is the growth of the server process per client, {IdleTime.TotalSeconds:n0} s after the "
        + "last join. Then all connections drop at once and reconnect, until every client lists its whole room.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        progress("baseline");
        var baseline = await MeasureAsync(HubProcess.StartBaselineAsync);
        progress("ours");
        var ours = await MeasureAsync(HubProcess.StartHostAsync);
        return
        [
            new("memory per idle connection", " KB", ours.Kilobytes, [new("baseline", baseline.Kilobytes)], []),
            new(
                "until all have reconnected",
                " s",
                ours.ReconnectTime.TotalSeconds,
                [new("baseline", baseline.ReconnectTime.TotalSeconds)],
                []
            ),
            new("users missing from a list in the meantime", "", ours.Gone, [], [Target.AtMost("times", ours.Gone, 0)]),
        ];
    }

    private static async Task<Figures> MeasureAsync(Func<Task<HubProcess>> startAsync)
    {
        await using var server = await startAsync();
        var before = server.MemoryBytes;
        using var clients = new EdgeClients(server.Url, Users, roomSize: 10);
        await clients.JoinAsync();
        await Task.Delay(IdleTime);
        var kilobytes = (server.MemoryBytes - before) / 1e3 / Users;
        var gone = clients.Gone;
        clients.Abort();
        return new Figures(kilobytes, await clients.JoinAsync(), clients.Gone - gone);
    }

    private sealed record Figures(double Kilobytes, TimeSpan ReconnectTime, long Gone);
}
