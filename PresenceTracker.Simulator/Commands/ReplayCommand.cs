using System.CommandLine;

namespace PresenceTracker.Simulator.Commands;

/// <summary>Replays one seed.</summary>
internal static class ReplayCommand
{
    public static Command Create()
    {
        var seed = new Option<ulong>("--seed") { Description = "The seed to run.", Required = true };
        var clients = new Option<bool>("--clients") { Description = "Replay a seed of the `clients` command instead of `swarm`." };
        var trace = new Option<bool>("--trace") { Description = "Print every simulated event." };
        var command = new Command("replay", "Replays one seed and prints the hash of its trace, which is the same on every run.")
        {
            seed,
            clients,
            trace,
        };
        command.SetAction(parsed =>
            Run(parsed.GetValue(seed), parsed.GetValue(clients), parsed.GetValue(trace), parsed.InvocationConfiguration.Output)
        );
        return command;
    }

    public static int Run(ulong seed, bool usesClientSimulation, bool isTracePrinted, TextWriter output)
    {
        var trace = isTracePrinted ? output : null;
        var report = usesClientSimulation ? ClientSimulation.Run(seed, isTraced: true, trace) : Simulation.Run(seed, isTraced: true, trace);
        output.WriteLine(report.Options);
        output.WriteLine($"trace {report.TraceHash:x16}");
        output.WriteLine(
            report.HasPassed
                ? $"passed; converged {report.ConvergedAfter!.Value.TotalSeconds:f2} s after the last fault"
                : $"FAILED {report.Failure}"
        );
        return report.HasPassed ? 0 : 1;
    }
}
