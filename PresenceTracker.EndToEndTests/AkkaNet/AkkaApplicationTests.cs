namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>A tracker must not change how an Akka.NET application reacts when one of its nodes is paused.</summary>
public sealed class AkkaApplicationTests
{
    [Theory]
    [InlineData(AkkaProgramKind.Clustering, 12)]
    [InlineData(AkkaProgramKind.Clustering, 40)] // Akka.Cluster removes the node after about 26 s, and later on a busy machine.
    [InlineData(AkkaProgramKind.Hocon, 12)]
    [InlineData(AkkaProgramKind.Remoting, 8)]
    [InlineData(AkkaProgramKind.Remoting, 30)]
    public async Task Pause_has_the_same_outcome_with_and_without_a_tracker(AkkaProgramKind kind, int seconds)
    {
        var (withoutTracker, withTracker) = await PauseAsync(kind, seconds);

        Assert.True(
            Describe(withoutTracker) == Describe(withTracker),
            $"without a tracker:\n{Describe(withoutTracker)}\nwith one:\n{Describe(withTracker)}\n{withTracker.Log}"
        );
        AssertNoMoreQuarantines(withoutTracker, withTracker);
        AssertLists(withTracker);
    }

    [Fact]
    public async Task Pause_has_the_same_outcome_with_the_recommended_remoting_settings()
    {
        var advised = string.Join(
            '\n',
            RemotingSetting
                .All.Where(setting => setting.Scope == SettingScope.Every)
                .Select(setting => $"{setting.Key} = \"{setting.Value}\"")
        );

        var (withoutTracker, withTracker) = await PauseAsync(AkkaProgramKind.Clustering, 12, advised);

        Assert.True(
            Describe(withoutTracker) == Describe(withTracker),
            $"without a tracker:\n{Describe(withoutTracker)}\nwith one, and its settings:\n{Describe(withTracker)}\n{withTracker.Log}"
        );
        AssertNoMoreQuarantines(withoutTracker, withTracker);
        AssertLists(withTracker);
    }

    /// <summary>
    /// 12 s equals the timeout of Akka.Remote's death watch, so some runs end in a quarantine, with or without a tracker.
    /// </summary>
    [Fact]
    public async Task Borderline_pause_causes_a_quarantine_only_through_Akka_death_watch()
    {
        var (withoutTracker, withTracker) = await PauseAsync(AkkaProgramKind.Remoting, 12);

        foreach (var outcome in new[] { withoutTracker, withTracker })
        {
            Assert.True(
                outcome.IsConnected != outcome.Log.Contains("remote-watcher] Detected unreachable", StringComparison.Ordinal),
                outcome.Log
            );

            // After a quarantine, each side sees all workers of the other as terminated.
            Assert.Equal(outcome.IsConnected ? ["paused-1"] : WorkersOf("paused"), outcome.Witness.Terminated);
            Assert.Equal(outcome.IsConnected ? ["witness-0", "witness-1"] : WorkersOf("witness"), outcome.Paused.Terminated);
        }

        AssertLists(withTracker);
    }

    private static async Task<(AkkaOutcome WithoutTracker, AkkaOutcome WithTracker)> PauseAsync(
        AkkaProgramKind kind,
        int seconds,
        string trackerHocon = ""
    )
    {
        var pairs = await Task.WhenAll(
            AkkaPair.StartAsync(kind, hasTracker: false),
            AkkaPair.StartAsync(kind, hasTracker: true, trackerHocon)
        );
        await using var control = pairs[0];
        await using var tracked = pairs[1];
        var outcomes = await Task.WhenAll(pairs.Select(pair => pair.PauseAsync(TimeSpan.FromSeconds(seconds))));
        return (outcomes[0], outcomes[1]);
    }

    /// <summary>A node may report a quarantine with a tracker only if it also reports one without.</summary>
    private static void AssertNoMoreQuarantines(AkkaOutcome withoutTracker, AkkaOutcome withTracker)
    {
        Assert.True(withTracker.Witness.Quarantined.IsEmpty || !withoutTracker.Witness.Quarantined.IsEmpty, withTracker.Log);
        Assert.True(withTracker.Paused.Quarantined.IsEmpty || !withoutTracker.Paused.Quarantined.IsEmpty, withTracker.Log);
    }

    private static void AssertLists(AkkaOutcome outcome)
    {
        string[] all = ["paused", "witness"];
        Assert.Equal(all.Where(name => outcome.IsConnected || name == "witness"), outcome.Witness.Listed);
        Assert.Equal(all.Where(name => outcome.IsConnected || name == "paused"), outcome.Paused.Listed);
    }

    private static IEnumerable<string> WorkersOf(string name) =>
        Enumerable.Range(0, AkkaProgram.Workers).Select(worker => $"{name}-{worker}");

    // The paused node's member list is omitted, because a downed node learns of its removal at an unpredictable time.
    private static string Describe(AkkaOutcome seen) =>
        $"""
            members: {string.Join(", ", seen.Witness.Members)}
            terminations seen by the witness: {string.Join(", ", seen.Witness.Terminated)}
            terminations seen by the paused node: {string.Join(", ", seen.Paused.Terminated)}
            still connected by Akka: {seen.IsConnected}
            """;
}
