using PresenceTracker.Simulator.Reports;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Tests the simulator's command line, and that a seed reproduces its run.</summary>
public sealed class ReplayTests
{
    [LongTheory]
    [InlineData(3)]
    [InlineData(18)]
    public async Task Same_seed_produces_the_same_trace_in_any_process_and_another_seed_does_not(ulong seed)
    {
        var first = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        var second = PresenceTracker.Simulator.Simulation.Run(seed, isTraced: true);
        await using var other = new SimulatorProcess("replay", "--seed", $"{seed}");
        var printed = await other.OutputAsync();

        Assert.Equal(first.TraceHash, second.TraceHash);
        Assert.NotEqual(first.TraceHash, PresenceTracker.Simulator.Simulation.Run(seed + 1, isTraced: true).TraceHash);
        Assert.Contains($"trace {first.TraceHash:x16}", printed, StringComparison.Ordinal);
        await other.AssertCleanExitAsync();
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
