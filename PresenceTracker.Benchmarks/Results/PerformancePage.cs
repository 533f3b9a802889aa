using System.Text;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>
/// Generates docs/internals/performance.md and its plots. Each benchmark's results are stored as JSON next to the page, so that one
/// benchmark can be rerun alone.
/// </summary>
internal static class PerformancePage
{
    public const string FileName = "performance.md";

    private const string FiguresFolder = "performance";

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    public static void Write(
        DirectoryInfo folder,
        IEnumerable<Scenario> scenarios,
        IEnumerable<(Scenario Scenario, IReadOnlyList<ScenarioLine> Lines)> measured
    )
    {
        var figures = folder.CreateSubdirectory(FiguresFolder);
        foreach (var (scenario, lines) in measured)
        {
            File.WriteAllText(FileOf(figures, scenario), JsonSerializer.Serialize(lines, Indented) + "\n");
        }

        var results = scenarios
            .Where(scenario => File.Exists(FileOf(figures, scenario)))
            .Select(scenario => (scenario, JsonSerializer.Deserialize<List<ScenarioLine>>(File.ReadAllText(FileOf(figures, scenario)))!))
            .ToList();
        var page = new StringBuilder(ReadPart("Introduction.md"));
        page.Append("\n## Summary\n\n| Benchmark | Main measure | Result | Compared with | Targets met |\n|---|---|---|---|---|\n");
        foreach (var (scenario, lines) in results)
        {
            AddSummary(page, scenario, lines);
        }

        page.Append($"\n{ReadPart("Running.md")}");
        foreach (var (scenario, lines) in results)
        {
            Add(page, scenario, lines, figures);
        }

        page.Append($"\n{ReadPart("Reasons.md")}");
        File.WriteAllText(Path.Combine(folder.FullName, FileName), page.ToString());
    }

    // The main measure is the first one that has a target.
    private static void AddSummary(StringBuilder page, Scenario scenario, IReadOnlyList<ScenarioLine> lines)
    {
        var main = lines.FirstOrDefault(line => !line.Targets.IsEmpty) ?? lines[0];
        var targets = lines.SelectMany(line => line.Targets).ToList();
        var link = $"[{scenario.Title}](#{scenario.Title.ToLowerInvariant().Replace(' ', '-')})";
        var met = targets.Count == 0 ? "" : $"{targets.Count(target => target.IsMet)} of {targets.Count}";
        page.Append($"| {link} | {CellsOf(main)} | {met} |\n");
    }

    private static void Add(StringBuilder page, Scenario scenario, IReadOnlyList<ScenarioLine> lines, DirectoryInfo figures)
    {
        page.Append($"\n## {scenario.Title}\n\n{scenario.Method} Run it with `--only {scenario.Name}`.\n\n");
        page.Append("| Measure | Result | Compared with | Target |\n|---|---|---|---|\n");
        foreach (var line in lines)
        {
            var targets = line.Targets.Select(target => target.IsMet ? TextOf(target) : $"**{TextOf(target)} missed**");
            page.Append($"| {CellsOf(line)} | {string.Join("<br>", targets)} |\n");
        }

        foreach (var plot in PerformancePlots.Of(scenario.Name, lines))
        {
            File.WriteAllText(Path.Combine(figures.FullName, $"{plot.Name}.svg"), SvgPlot.Write(plot));
            page.Append($"\n![{plot.Title}]({FiguresFolder}/{plot.Name}.svg)\n");
        }
    }

    private static string CellsOf(ScenarioLine line)
    {
        var peers = line.Peers.Select(peer => $"{peer.Name} {LineText.Number(peer.Value)}{line.Unit}");
        return $"{line.What} | {LineText.Number(line.Ours)}{line.Unit} | {string.Join("<br>", peers)}";
    }

    private static string TextOf(Target target) =>
        $"{LineText.Number(target.Measured)} {target.What} ({(target.IsMinimum ? '≥' : '≤')} {LineText.Number(target.Limit)})";

    private static string FileOf(DirectoryInfo figures, Scenario scenario) => Path.Combine(figures.FullName, $"{scenario.Name}.json");

    private static string ReadPart(string name)
    {
        using var reader = new StreamReader(
            typeof(PerformancePage).Assembly.GetManifestResourceStream($"{typeof(PerformancePage).Namespace}.{name}")!
        );
        return reader.ReadToEnd();
    }
}
