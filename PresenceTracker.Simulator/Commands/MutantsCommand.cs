using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using PresenceTracker.Simulator.Mutants;

namespace PresenceTracker.Simulator.Commands;

/// <summary>Plants each bug in turn, and reports the checker and the seed that find it.</summary>
internal static class MutantsCommand
{
    private const int SeedsDefault = 1_000;
    private const int BaselineSeeds = 20;
    private const int UsageError = 2;
    private const int MessageLengthMax = 160;

    public static Command Create()
    {
        var only = new Option<string?>("--only") { Description = "The names of the bugs to plant, separated by commas." };
        var seeds = new Option<int>("--seeds")
        {
            Description = "The maximum number of seeds to run for each bug.",
            DefaultValueFactory = _ => SeedsDefault,
        };
        var clients = new Option<bool>("--clients") { Description = "Search with the `clients` simulation instead of `swarm`." };
        var command = new Command(
            "mutants",
            "Plants bugs in copies of the protocol code. The exit code is 0 if the checkers find all of them."
        )
        {
            only,
            seeds,
            clients,
        };
        command.SetAction(parsed =>
            Run(parsed.GetValue(only), parsed.GetValue(seeds), parsed.GetValue(clients), parsed.InvocationConfiguration.Output)
        );
        return command;
    }

    public static int Run(string? only, int seeds, bool usesClientSimulation, TextWriter output)
    {
        if (SourceTree.Find() is not { } sources)
        {
            output.WriteLine("The sources were not found. Run the mutants command from a clone of the repository.");
            return UsageError;
        }

        var all = MutantCatalog.Read(sources);
        var names = only?.Split(',', StringSplitOptions.TrimEntries);
        var mutants = all.Where(mutant => names?.Contains(mutant.Name) ?? true).ToList();
        if (names?.Except(all.Select(mutant => mutant.Name)).FirstOrDefault() is { } unknown)
        {
            output.WriteLine($"Unknown mutant '{unknown}'. Available mutants: {string.Join(", ", all.Select(mutant => mutant.Name))}");
            return UsageError;
        }

        var hunt = new MutantHunt(sources, usesClientSimulation ? typeof(ClientSimulation) : typeof(Simulation));
        if (hunt.RunBaseline(BaselineSeeds) is { } baselineFailure)
        {
            output.WriteLine($"Seed {baselineFailure.Seed} fails without a planted bug: {baselineFailure.Message}");
            return UsageError;
        }

        List<(Mutant Mutant, MutantFinding? Finding)> results = mutants.ConvertAll(mutant => (mutant, Hunt(hunt, mutant, seeds, output)));
        Write(output, results);
        return results.TrueForAll(entry => entry.Finding is not null) ? 0 : 1;
    }

    /// <returns>Null if the bug was not found, or its patch is outdated.</returns>
    private static MutantFinding? Hunt(MutantHunt hunt, Mutant mutant, int seeds, TextWriter output)
    {
        var watch = Stopwatch.StartNew();
        try
        {
            var finding = hunt.Run(mutant, seeds, done => output.WriteLine($"{mutant.Name}: {done} seeds, not found"));
            output.WriteLine(
                finding is null
                    ? Text($"{mutant.Name}: NOT FOUND in {seeds} seeds, {watch.Elapsed.TotalSeconds:f1} s")
                    : Text($"{mutant.Name}: seed {finding.Seed}, {watch.Elapsed.TotalSeconds:f1} s, {FirstLine(finding.Message)}")
            );
            return finding;
        }
        catch (InvalidOperationException outdated)
        {
            // One run then shows all patches that need an update.
            output.WriteLine($"{mutant.Name}: NOT PLANTED. {outdated.Message}");
            return null;
        }
    }

    private static void Write(TextWriter output, List<(Mutant Mutant, MutantFinding? Finding)> results)
    {
        output.WriteLine();
        output.WriteLine("| mutant | what was planted | found by | at seed |");
        output.WriteLine("|---|---|---|---|");
        foreach (var (mutant, finding) in results)
        {
            output.WriteLine(
                $"| `{mutant.Name}` | {mutant.Description} | {finding?.FoundBy ?? "nothing"} | "
                    + $"{finding?.Seed.ToString(CultureInfo.InvariantCulture) ?? "-"} |"
            );
        }

        var seeds = results.Select(entry => entry.Finding).OfType<MutantFinding>().Select(finding => finding.Seed).Order().ToList();
        output.WriteLine();
        output.WriteLine(
            seeds.Count == 0
                ? $"0 of {results.Count} found"
                : $"{seeds.Count} of {results.Count} found, within {seeds[^1]} seeds, median {seeds[(seeds.Count - 1) / 2]}"
        );
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static string FirstLine(string text)
    {
        var line = text.Split('\n')[0];
        return line.Length > MessageLengthMax ? $"{line[..MessageLengthMax]}…" : line;
    }
}
