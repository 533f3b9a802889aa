using PresenceTracker.Simulator.Reports;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Tests the simulator's command line, and that a seed reproduces its run.</summary>
public sealed class ReplayTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(18)]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task Same_seed_produces_the_same_trace_in_any_process(ulong seed)
    {
        var first = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        var second = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        await using var other = new SimulatorProcess("replay", "--seed", $"{seed}");
        var printed = await other.OutputAsync();

        Assert.Equal(first.TraceHash, second.TraceHash);
        Assert.Contains($"trace {first.TraceHash:x16}", printed, StringComparison.Ordinal);
        await other.AssertCleanExitAsync();
    }

    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public void Different_seeds_produce_different_traces()
    {
        var hashes = Enumerable.Range(1, 5).Select(seed => PresenceTracker.Simulator.Simulation.Run((ulong)seed, isTraced: true).TraceHash);

        Assert.Equal(5, hashes.Distinct().Count());
    }

    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task Swarm_prints_progress_and_a_summary()
    {
        await using var swarm = new SimulatorProcess("swarm", "--seeds", "4", "--from", "100");
        var printed = await swarm.OutputAsync();

        await swarm.AssertCleanExitAsync();
        Assert.Contains("2 of 4 seeds, 0 failed", printed, StringComparison.Ordinal);
        Assert.Contains("4 seeds, 0 failed", printed, StringComparison.Ordinal);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task Invalid_argument_exits_with_code_1()
    {
        await using var swarm = new SimulatorProcess("swarm", "--seeds", "many");

        Assert.Equal(1, await swarm.ExitedAsync());
    }

    [Fact]
    public void Failure_report_includes_the_replay_command()
    {
        var report = new RunReport(
            PresenceTracker.Simulator.SwarmOptions.Draw(7),
            "wrong",
            "nobody",
            null,
            TimeSpan.Zero,
            0,
            new CoverageCounters(),
            0
        );

        Assert.False(report.HasPassed);
        Assert.Equal("dotnet run --project PresenceTracker.Simulator -c Release -- replay --seed 7 --trace", report.ReplayLine);
    }
}
