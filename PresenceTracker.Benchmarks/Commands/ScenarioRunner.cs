using System.Collections.Immutable;
using System.Text.Json;
using PresenceTracker.Benchmarks.Comparisons;
using PresenceTracker.Benchmarks.Scenarios;

namespace PresenceTracker.Benchmarks.Commands;

/// <summary>Carries out the <see cref="ScenariosCommand"/>, and returns its exit code.</summary>
/// <param name="json">The file to write the results to, if any.</param>
internal sealed class ScenarioRunner(ImmutableArray<Scenario> all, FileInfo? json, TextWriter output, TextWriter progress)
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    /// <param name="only">Names that are separated by commas; null for all benchmarks.</param>
    /// <param name="withParts">Whether a name also selects the parts of its benchmark.</param>
    public Scenario[] Select(string? only, bool withParts)
    {
        if (only is null)
            return [.. all];

        var names = only.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        string[] available = [.. all.SelectMany(NamesOf).Distinct()];
        return names.Except(available, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown
            ? throw new CommandFailedException($"Unknown benchmark '{unknown}'. Available benchmarks: {string.Join(", ", available)}.")
            : [.. all.Where(scenario => names.Overlaps(NamesOf(scenario)))];

        string[] NamesOf(Scenario scenario) => withParts ? [scenario.PartOf, scenario.Name] : [scenario.Name];
    }

    /// <param name="folder">The folder of the performance page, if the results are to be stored.</param>
    public async Task<int> MeasureAsync(Scenario[] selected, DirectoryInfo? folder)
    {
        var page = folder is null ? null : new PerformancePage(folder, await Repository.DescribeAsync());
        List<ScenarioLine> results = [];
        foreach (var scenario in selected)
        {
            output.WriteLine($"{scenario.Name}: {scenario.Title}");
            var lines = await scenario.RunAsync(part => progress.WriteLine($"... {scenario.Name} {part}"));
            results.AddRange(lines);
            page?.Store(scenario, lines);
            foreach (var line in lines)
                output.WriteLine($"  {LineText.Of(line)}");
        }

        page?.Write(all);
        WriteJson(results);
        var targets = results.SelectMany(line => line.Targets).ToList();
        var missed = targets.Count(target => !target.IsMet);
        if (targets.Count > 0)
            output.WriteLine(missed == 0 ? $"All {targets.Count} targets are met." : $"{missed} of {targets.Count} targets are not met.");
        return missed == 0 ? 0 : 1;
    }

    /// <param name="arguments">The command line of each run, without the benchmark's name.</param>
    public async Task<int> CompareAsync(Scenario[] selected, string reference, string[] arguments, CancellationToken cancellation)
    {
        if (selected is [])
            throw new CommandFailedException("There is nothing to compare. Name a benchmark in --only, or omit that option.");

        using var comparison = new CommitComparison(reference, arguments, progress);
        var figures = await comparison.RunAsync([.. selected.Select(scenario => scenario.Name)], cancellation);
        output.WriteLine($"\nThe working tree divided by {reference}: the median and range of {CommitComparison.Pairs} pairs");
        foreach (var figure in figures)
            output.WriteLine($"  {LineText.Of(figure)}");

        WriteJson(figures);
        var worse = figures.Count(figure => figure.IsWorse);
        output.WriteLine($"{worse} of {figures.Count} figures are over a fifth worse than {reference} in all pairs.");
        return worse == 0 ? 0 : 1;
    }

    private void WriteJson<T>(List<T> results)
    {
        if (json is not null)
            File.WriteAllText(json.FullName, JsonSerializer.Serialize(results, Indented));
    }
}
