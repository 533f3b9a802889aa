using PresenceTracker.Benchmarks.Hubs;
using static PresenceTracker.Benchmarks.Hubs.AlternatingLoad;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Sends cursor positions as metas, and as the messages that the manual recommends.</summary>
internal sealed class CursorsScenario(bool withPeers, bool isBrief) : Scenario
{
    // Cursors nearly saturate two cores, where the median of a few intervals varies by half.
    private const int Intervals = 10;

    public static readonly HubWorkload Cursors = new("cursors", Users: 200, RoomSize: 20, ChangesPerSecond: 1_500);

    public override string Name => "cursors";

    public override string PartOf => "hub";

    public override string Title => "Cursors";

    public override string Method => $"This part of `hub` measures {Cursors.DescribeRooms()}, for {Intervals} intervals.";

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        [
            .. await CompareAsync(Cursors with { Name = "metas" }, progress),
            .. await CompareAsync(Cursors with { Name = "messages", Display = Display.Messages }, progress),
        ];

    // Each workload has new servers, because dynamic PGO optimizes for the first load that it sees.
    private async Task<ScenarioLine[]> CompareAsync(HubWorkload workload, Action<string> progress)
    {
        progress(workload.Name);
        await using var ours = await HubServers.StartTrackerAsync(withOnlineList: false, usesPgo: true);
        await using var redis = withPeers ? await HubServers.StartRedisAsync(usesPgo: true) : null;
        var result = await HubComparison.RunAsync(workload, ours, redis, PgoWarmUpIntervals, isBrief ? MeasuredIntervals : Intervals);
        return [result.Median.WithRatioTarget(1.2), result.Percentile99.WithRatioTarget(2.5), result.Cpu.WithRatioTarget(1.1)];
    }
}
