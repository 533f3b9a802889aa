using PresenceTracker.Simulator.Reports;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Tests the simulator's command line, and that a seed reproduces its run.</summary>
public sealed class ReplayTests
{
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
