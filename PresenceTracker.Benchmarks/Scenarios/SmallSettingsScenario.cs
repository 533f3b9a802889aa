using PresenceTracker.Benchmarks.Hubs;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Repeats one run of <see cref="SmallScenario"/> with two runtime settings in turn, because equal runs differ.</summary>
/// <param name="create">Returns the benchmark of <see cref="Run"/>, given whether its servers are precompiled.</param>
internal sealed class SmallSettingsScenario(Func<bool, SmallScenario> create) : Scenario
{
    public static readonly SmallScenario.Run Run = new(Senders.Metas, Warmup.Cold);

    private const int Rounds = 3;

    public override string Name => "small-settings";

    public override string Title => "Runtime settings for small containers";

    public override string Method =>
        $"""
            Cold servers receive the meta updates of `small`. The precompiled ones use ReadyToRun, `DOTNET_TieredPGO=0` and
            `DOTNET_TC_DelaySingleProcMultiplier=1`. The settings alternate {Rounds} times. Counts of clients are those of the worst run, and
            the other figures are medians. Figures in parentheses are for SignalR with presence in Redis, with the same settings.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        List<ScenarioLine> lines = [];
        for (var round = 1; round <= Rounds; round++)
        {
            foreach (var (setting, isPrecompiled) in new[] { ("default settings", false), ("precompiled", true) })
            {
                progress($"round {round} of {Rounds}, {setting}");
                var ofRun = await create(isPrecompiled).RunAsync(progress);
                lines.AddRange(ofRun.Select(line => line with { What = setting + line.What[Run.Name.Length..] }));
            }
        }

        return [.. lines.GroupBy(line => line.What).Select(rounds => Combine([.. rounds]))];
    }

    public override string TableOf(IReadOnlyList<ScenarioLine> lines) => ResultTableText.ByRun(lines);

    private static ScenarioLine Combine(ScenarioLine[] rounds)
    {
        var isCount = rounds[0].Unit == "";
        var rank = isCount ? Rounds - 1 : Rounds / 2;
        var peers = rounds.SelectMany(line => line.Peers).OrderBy(peer => peer.Value).Skip(rank).Take(1);
        var combined = rounds.OrderBy(line => line.Ours).ElementAt(rank) with { Peers = [.. peers] };
        return !isCount && combined.Targets is [var ratio] ? combined.WithRatioTarget(ratio.Limit) : combined;
    }
}
