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

    private static readonly (string Header, Func<ScenarioLine, string> CellOf)[] Columns =
    [
        ("Measure", line => line.What),
        ("Result", line => $"{LineText.Number(line.Ours)}{line.Unit}"),
        ("Compared with", line => string.Join("<br>", line.Peers.Select(peer => $"{peer.Name} {LineText.Number(peer.Value)}{line.Unit}"))),
        ("Target", line => string.Join("<br>", line.Targets.Select(target => TextOf(target, line)))),
    ];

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
        page.Append("\n## Benchmarks\n\n| Benchmark | Name | Targets met |\n|---|---|---|\n");
        foreach (var (scenario, lines) in results)
        {
            AddToIndex(page, scenario, lines);
        }

        page.Append($"\n{ReadPart("Running.md")}");
        foreach (var (scenario, lines) in results)
        {
            Add(page, scenario, lines, figures);
        }

        page.Append($"\n{ReadPart("Reasons.md")}");
        File.WriteAllText(Path.Combine(folder.FullName, FileName), page.ToString());
    }

    private static void AddToIndex(StringBuilder page, Scenario scenario, IReadOnlyList<ScenarioLine> lines)
    {
        var targets = lines.SelectMany(line => line.Targets).ToList();
        var link = $"[{scenario.Title}](#{scenario.Title.ToLowerInvariant().Replace(' ', '-')})";
        var met = targets.Count(target => target.IsMet);
        var verdict = met == targets.Count ? "all" : $"{met} of {targets.Count}";
        page.Append($"| {link} | `{scenario.Name}` | {(targets.Count == 0 ? "" : verdict)} |\n");
    }

    private static void Add(StringBuilder page, Scenario scenario, IReadOnlyList<ScenarioLine> lines, DirectoryInfo figures)
    {
        page.Append($"\n## {scenario.Title}\n\n{scenario.Method}\n\n");
        AddTable(page, lines);

        foreach (var plot in PerformancePlots.Of(scenario.Name, lines))
        {
            File.WriteAllText(Path.Combine(figures.FullName, $"{plot.Name}.svg"), SvgPlot.Write(plot));
            page.Append($"\n![{plot.Title}]({FiguresFolder}/{plot.Name}.svg)\n");
        }
    }

    // Omits the columns that are empty in every row.
    private static void AddTable(StringBuilder page, IReadOnlyList<ScenarioLine> lines)
    {
        var columns = Columns.Where(column => lines.Any(line => column.CellOf(line).Length > 0)).ToList();
        page.Append($"| {string.Join(" | ", columns.Select(column => column.Header))} |\n");
        page.Append($"|{string.Join("|", columns.Select(_ => "---"))}|\n");
        foreach (var line in lines)
        {
            page.Append($"| {string.Join(" | ", columns.Select(column => column.CellOf(line)))} |\n");
        }
    }

    // A limit on the result itself does not repeat the result.
    private static string TextOf(Target target, ScenarioLine line)
    {
        var limit = $"{(target.IsMinimum ? '≥' : '≤')} {LineText.Number(target.Limit)}";
        var text = target.Measured == line.Ours ? $"{limit}{line.Unit}" : $"{LineText.Number(target.Measured)} {target.What} ({limit})";
        return target.IsMet ? text : $"**{text} missed**";
    }

    private static string FileOf(DirectoryInfo figures, Scenario scenario) => Path.Combine(figures.FullName, $"{scenario.Name}.json");

    private static string ReadPart(string name)
    {
        using var reader = new StreamReader(
            typeof(PerformancePage).Assembly.GetManifestResourceStream($"{typeof(PerformancePage).Namespace}.{name}")!
        );
        return reader.ReadToEnd();
    }
}
