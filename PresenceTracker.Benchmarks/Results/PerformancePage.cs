using System.Text;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>
/// Generates docs/internals/performance.md and its plots. Each benchmark's results are stored as JSON next to the page, so that one
/// benchmark can be rerun alone. Page.md has the text, and a line such as <c>{track}</c> where a benchmark's section belongs.
/// </summary>
/// <param name="commit">The commit that is being measured.</param>
internal sealed class PerformancePage(DirectoryInfo folder, string commit)
{
    public const string FileName = "performance.md";

    private const string FiguresFolder = "performance";
    private const string Template = "Page.md";

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    private readonly DirectoryInfo _figures = folder.CreateSubdirectory(FiguresFolder);

    public void Store(Scenario scenario, IReadOnlyList<ScenarioLine> lines) =>
        File.WriteAllText(FileOf(scenario), JsonSerializer.Serialize(new StoredResult(commit, lines), Indented) + "\n");

    public void Write(IEnumerable<Scenario> scenarios)
    {
        var page = ReadTemplate();
        foreach (var scenario in scenarios)
        {
            var placeholder = $"{{{scenario.Name}}}\n";
            if (!page.Contains(placeholder, StringComparison.Ordinal))
                throw new InvalidOperationException($"{Template} has no place for a benchmark. Add the line {placeholder.Trim()} to it.");

            var section = File.Exists(FileOf(scenario)) ? SectionOf(scenario) : "";
            page = page.Replace(placeholder, section, StringComparison.Ordinal);
        }

        File.WriteAllText(Path.Combine(folder.FullName, FileName), page);
    }

    private string SectionOf(Scenario scenario)
    {
        var lines = JsonSerializer.Deserialize<StoredResult>(File.ReadAllText(FileOf(scenario)))!.Lines;
        var page = new StringBuilder($"\n### {scenario.Title}\n\n`{scenario.Name}`: {scenario.Method}\n\n{ResultTableText.Of(lines)}");
        foreach (var plot in PerformancePlots.Of(scenario.Name, lines))
        {
            File.WriteAllText(Path.Combine(_figures.FullName, $"{plot.Name}.svg"), SvgPlot.Write(plot));
            page.Append($"\n![{plot.Title}]({FiguresFolder}/{plot.Name}.svg)\n");
        }

        return page.ToString();
    }

    private string FileOf(Scenario scenario) => Path.Combine(_figures.FullName, $"{scenario.Name}.json");

    private static string ReadTemplate()
    {
        using var reader = new StreamReader(
            typeof(PerformancePage).Assembly.GetManifestResourceStream($"{typeof(PerformancePage).Namespace}.{Template}")!
        );
        return reader.ReadToEnd();
    }

    private sealed record StoredResult(string Commit, IReadOnlyList<ScenarioLine> Lines);
}
