using System.CommandLine;
using BenchmarkDotNet.Running;
using PresenceTracker.Benchmarks.Operations;

namespace PresenceTracker.Benchmarks.Commands;

/// <summary>Runs the microbenchmarks. All arguments are passed to BenchmarkDotNet.</summary>
internal static class OperationsCommand
{
    public static Command Create()
    {
        var options = new Argument<string[]>("options") { Description = "BenchmarkDotNet options, such as --filter *Merge* --job short." };
        var command = new Command("operations", "Runs microbenchmarks that measure the time and allocations of single operations.")
        {
            options,
        };
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction(parsed =>
            BenchmarkSwitcher
                .FromTypes([typeof(HotPaths)])
                .Run(["--filter", "*", .. parsed.GetValue(options) ?? [], .. parsed.UnmatchedTokens])
                .Count()
        );
        return command;
    }
}
