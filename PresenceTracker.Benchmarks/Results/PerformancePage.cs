using System.Text;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>
/// Generates docs/internals/performance.md and its plots. Each benchmark's results are stored as JSON next to the page, so that one
/// benchmark can be rerun alone. Page.md has the text, and a line such as <c>{track}</c> where a benchmark's section belongs.
/// </summary>
internal static class PerformancePage
{
    public const string FileName = "performance.md";

    private const string FiguresFolder = "performance";
    private const string Template = "Page.md";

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

        var page = ReadTemplate();
        foreach (var scenario in scenarios)
        {
            var placeholder = $"{{{scenario.Name}}}\n";
            if (!page.Contains(placeholder, StringComparison.Ordinal))
                throw new InvalidOperationException($"{Template} has no place for a benchmark. Add the line {placeholder.Trim()} to it.");

            var section = File.Exists(FileOf(figures, scenario)) ? SectionOf(scenario, figures) : "";
            page = page.Replace(placeholder, section, StringComparison.Ordinal);
        }

        File.WriteAllText(Path.Combine(folder.FullName, FileName), page);
    }

    private static string SectionOf(Scenario scenario, DirectoryInfo figures)
    {
        var lines = JsonSerializer.Deserialize<List<ScenarioLine>>(File.ReadAllText(FileOf(figures, scenario)))!;
        var page = new StringBuilder($"\n### {scenario.Title}\n\n`{scenario.Name}`: {scenario.Method}\n\n{ResultTableText.Of(lines)}");
        foreach (var plot in PerformancePlots.Of(scenario.Name, lines))
        {
            File.WriteAllText(Path.Combine(figures.FullName, $"{plot.Name}.svg"), SvgPlot.Write(plot));
            page.Append($"\n![{plot.Title}]({FiguresFolder}/{plot.Name}.svg)\n");
        }

        return page.ToString();
    }

    private static string FileOf(DirectoryInfo figures, Scenario scenario) => Path.Combine(figures.FullName, $"{scenario.Name}.json");

    private static string ReadTemplate()
    {
        using var reader = new StreamReader(
            typeof(PerformancePage).Assembly.GetManifestResourceStream($"{typeof(PerformancePage).Namespace}.{Template}")!
        );
        return reader.ReadToEnd();
    }
}
