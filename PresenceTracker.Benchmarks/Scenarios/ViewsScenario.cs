using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures whether a client's cost follows what it displays, instead of the size of its room.</summary>
internal sealed class ViewsScenario : Scenario
{
    private static readonly HubWorkload FirstPage = new(
        "first page",
        Users: 10_000,
        RoomSize: 10_000,
        ChangesPerSecond: 0,
        Display.FirstPage
    );
    private static readonly HubWorkload FullLists = FirstPage with { Name = "full lists", Display = Display.FullList };

    private static readonly HubWorkload LargeRoom = new(
        "room of 1,000,000",
        Users: 2_000,
        RoomSize: 1_000_000,
        ChangesPerSecond: 1_000,
        Display.SpreadPages
    );
    private static readonly HubWorkload SmallRoom = LargeRoom with { Name = "room of 10,000", RoomSize = 10_000 };

    // Both deliver 5,000 changes per second.
    private static readonly HubWorkload Friends = new("friends", Users: 10_000, RoomSize: 10_000, ChangesPerSecond: 25, Display.Friends);
    private static readonly HubWorkload RoomsOfTen = new("rooms of ten", Users: 10_000, RoomSize: 10, ChangesPerSecond: 500);

    private static readonly HubWorkload Hiding = new(
        "hidden keys",
        Users: 2_000,
        RoomSize: 100,
        ChangesPerSecond: 200,
        Display.ListWithHiddenKeys
    );
    private static readonly HubWorkload NoHiding = Hiding with { Name = "without hiding", Display = Display.FullList };

    public override string Name => "views";

    public override string Title => "Views and hidden keys";

    public override string Method =>
        $"""
            SignalR clients are split evenly over two servers, which sort pages by a meta field. CPU time covers both servers.

            - **First page.** {FirstPage.Users:n0} clients connect to new servers and join one room in random key order. Each displays the
              first {ClientPlans.PageSize} members.
            - **Room of 1,000,000.** {LargeRoom.Users:n0} clients display {ClientPlans.Pages} pages that are spread over the room. Of the
              {LargeRoom.ChangesPerSecond:n0} changes per second, half update a displayed member, and are timed. The others are joins and
              leaves at random positions, which shift all later pages. Both rooms therefore send their viewers the same number of changes.
            - **Friends.** {Friends.Users:n0} clients in one topic each watch {ClientPlans.Friends} random members. The same number of
              clients in rooms of ten receive as many changes: 5,000 per second. Memory is the difference between the two live heaps.
            - **Hidden keys.** {Hiding.Users:n0} clients in rooms of {Hiding.RoomSize} make {Hiding.ChangesPerSecond} updates per second.
              Every tenth client hides its own random choice of {ClientPlans.HiddenKeys} members of its room.

            The last three alternate with their baselines, as in the hub benchmark. The run fails if a client is dropped or misses an update.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [
            .. await MeasureFirstPageAsync(progress),
            .. await MeasureLargeRoomAsync(progress),
            .. await MeasureFriendsAsync(progress),
            await MeasureHidingAsync(progress),
        ];

    private static async Task<ScenarioLine[]> MeasureFirstPageAsync(Action<string> progress)
    {
        var joins = new Comparison(FirstPage, await JoinAsync(FirstPage), FullLists, await JoinAsync(FullLists));
        return
        [
            joins.Line("bytes sent", " MB", result => result.Report.Bytes / 1e6, ratioMax: 0.05),
            joins.Line("CPU time", " s", result => result.CpuTime.TotalSeconds, ratioMax: 0.4),
        ];

        async Task<LoadResult> JoinAsync(HubWorkload workload)
        {
            progress(workload.Name);
            await using var servers = await HubServers.StartWithViewsAsync();
            await using var clients = new HubClientsProcess(workload, servers);
            var before = servers.ProcessorTime;
            await clients.ConnectAsync();
            return LoadResult.Of(servers.ProcessorTime - before, await clients.TakeReportAsync());
        }
    }

    private static async Task<ScenarioLine[]> MeasureLargeRoomAsync(Action<string> progress)
    {
        progress(LargeRoom.Name);
        await using var large = await HubServers.StartWithViewsAsync();
        await using var small = await HubServers.StartWithViewsAsync();
        await large.FillRoomAsync(LargeRoom);
        await small.FillRoomAsync(SmallRoom);
        await using var largeClients = new HubClientsProcess(LargeRoom, large);
        await using var smallClients = new HubClientsProcess(SmallRoom, small);
        var rooms = await CompareAsync(largeClients, smallClients);
        return
        [
            rooms.Line("CPU time", " s", result => result.CpuTime.TotalSeconds, ratioMax: 1.5),
            rooms.Line("p99 latency", " ms", result => result.Report.Percentile99),
        ];
    }

    private static async Task<ScenarioLine[]> MeasureFriendsAsync(Action<string> progress)
    {
        progress(Friends.Name);
        await using var friendServers = await HubServers.StartWithViewsAsync();
        await using var roomServers = await HubServers.StartWithViewsAsync();
        await using var friendClients = new HubClientsProcess(Friends, friendServers);
        await using var roomClients = new HubClientsProcess(RoomsOfTen, roomServers);
        var friends = await CompareAsync(friendClients, roomClients);
        double viewBytes = await friendServers.MeasureHeapBytesAsync() - await roomServers.MeasureHeapBytesAsync();
        return
        [
            friends.Line("CPU time per delivered change", " µs", result => result.MicrosecondsPerDelivery, ratioMax: 1.5),
            friends.Line("p99 latency", " ms", result => result.Report.Percentile99),
            new($"{Friends.Name}, memory per watched key", " B", viewBytes / (Friends.Users * ClientPlans.Friends), [], []),
        ];
    }

    private static async Task<ScenarioLine> MeasureHidingAsync(Action<string> progress)
    {
        progress(Hiding.Name);
        await using var servers = await HubServers.StartWithViewsAsync();
        await using var hiding = new HubClientsProcess(Hiding, servers);
        await using var plain = new HubClientsProcess(NoHiding, servers);
        return (await CompareAsync(hiding, plain)).Line("CPU time", " s", result => result.CpuTime.TotalSeconds, ratioMax: 1.2);
    }

    private static async Task<Comparison> CompareAsync(HubClientsProcess measured, HubClientsProcess baseline)
    {
        await AlternatingLoad.WarmUpAsync([measured, baseline]);
        var results = await AlternatingLoad.MeasureAsync([measured, baseline]);
        return new Comparison(measured.Workload, results[0], baseline.Workload, results[1]);
    }

    private sealed record Comparison(HubWorkload Workload, LoadResult Result, HubWorkload Baseline, LoadResult BaselineResult)
    {
        public ScenarioLine Line(string measure, string unit, Func<LoadResult, double> value, double? ratioMax = null) =>
            new(
                $"{Workload.Name}, {measure}",
                unit,
                value(Result),
                [new PeerValue($"{Baseline.Name}:", value(BaselineResult))],
                ratioMax is { } limit ? [Target.AtMost("of the baseline", value(Result) / value(BaselineResult), limit)] : []
            );
    }
}
