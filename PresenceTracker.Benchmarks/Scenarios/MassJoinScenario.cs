namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how quickly a large room fills, and the latency of a single join afterwards.</summary>
internal sealed class MassJoinScenario : Scenario
{
    private const int Users = 2_000;
    private const int Reconnects = 10;

    public override string Name => "mass-join";

    public override string Title => "Mass join into one large room";

    public override string Method =>
        $"{Users:n0} clients connect to a newly started server and join one room as fast as it accepts them, until every client lists "
        + $"all members. Then {Reconnects} connections drop and reconnect, one at a time, in the otherwise idle room.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var server = await HubProcess.StartHostAsync();
        using var clients = new EdgeClients(server.Url, Users, Users);
        progress("mass join");
        var massJoin = await clients.JoinAsync();
        progress("joins");
        var joins = await clients.ReconnectEachAsync(Reconnects, pause: TimeSpan.FromSeconds(1));
        return
        [
            new("until every client lists all members", " s", massJoin.TotalSeconds, [], []),
            new("latency of one join to all members, median", " ms", joins.Median, [], []),
        ];
    }
}
