using System.CommandLine;
using System.Diagnostics;

namespace PresenceTracker.Simulator.Commands;

/// <summary>Runs many seeds, and reports the failures and how often each fault occurred.</summary>
internal static class SwarmCommand
{
    private const int ProgressLines = 20;

    public static Command Create() =>
        Create(
            "swarm",
            "Runs many seeds. The exit code is 0 if all pass. With 300 or more seeds, every kind of fault must also occur, "
                + "and 99% of the runs must converge in time.",
            seed => Simulation.Run(seed),
            SwarmSummary.OfSimulations
        );

    /// <summary>Creates the same command for <see cref="ClientSimulation"/>.</summary>
    public static Command CreateForClients() =>
        Create(
            "clients",
            "Like swarm, but uses default options and checks only what clients receive.",
            seed => ClientSimulation.Run(seed),
            SwarmSummary.OfClientSimulations
        );

    private static Command Create(string name, string description, Func<ulong, RunReport> run, Func<SwarmSummary> summary)
    {
        var seeds = new Option<int>("--seeds") { Description = "The number of seeds to run.", Required = true };
        var from = new Option<ulong>("--from") { Description = "The first seed.", DefaultValueFactory = _ => 1 };
        var command = new Command(name, description) { seeds, from };
        command.SetAction(parsed =>
            Run(run, summary(), parsed.GetValue(from), parsed.GetValue(seeds), parsed.InvocationConfiguration.Output)
        );
        return command;
    }

    private static int Run(Func<ulong, RunReport> run, SwarmSummary summary, ulong from, int count, TextWriter output)
    {
        var watch = Stopwatch.StartNew();
        Swarm.Run(run, from, count, report =>
        {
            summary.Add(report);
            if (!report.HasPassed)
            {
                output.WriteLine($"FAILED {report.Options}");
                output.WriteLine($"  {report.Failure}");
                output.WriteLine($"  {report.ReplayLine}");
            }

            if (summary.Runs % Math.Max(1, count / ProgressLines) == 0)
            {
                output.WriteLine($"{summary.Runs} of {count} seeds, {summary.Failed} failed, {watch.Elapsed.TotalSeconds:f0} s");
            }
        });
        summary.Write(output, watch.Elapsed);
        return summary.HasPassed ? 0 : 1;
    }
}
