using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how much a mass login to an online list delays other topics.</summary>
internal sealed class MassLoginScenario : Scenario
{
    private static readonly HubWorkload MassLogin = new("mass login", Users: 5_000, RoomSize: null, ChangesPerSecond: 0);
    private static readonly HubWorkload OtherTopics = new("other topics", Users: 100, RoomSize: 10, ChangesPerSecond: 100);

    public override string Name => "mass-login";

    public override string PartOf => "hub";

    public override string Title => "Mass login";

    public override string Method =>
        $"In this part of `hub`, {MassLogin.Users:n0} users connect to `AddPresence<THub>` on new servers. Other topics have "
        + $"{OtherTopics.DescribeRooms()}.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        await using var servers = await HubServers.StartTrackerAsync(withOnlineList: true);
        await using var users = new HubClientsProcess(MassLogin, servers);
        await using var subscribers = new HubClientsProcess(OtherTopics, servers);
        await AlternatingLoad.WarmUpAsync([subscribers]);

        progress("connecting");
        var connecting = users.ConnectAsync();
        await subscribers.MakeChangesUntilAsync(connecting);
        var otherTopics = await subscribers.TakeReportAsync();
        var dropped = otherTopics.Dropped + (await users.TakeReportAsync()).Dropped;
        return
        [
            new("until every client lists all users", " s", (await connecting).TotalSeconds, [], []),
            new("dropped clients", "", dropped, [], [Target.AtMost("clients", dropped, 0)]),
            new("latency in other topics, median", " ms", otherTopics.Median, [], []),
            new("latency in other topics, p99", " ms", otherTopics.Percentile99, [], []),
        ];
    }
}
