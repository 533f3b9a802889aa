using System.Text;
using System.Text.Json;
using PresenceTracker.Benchmarks.Scenarios;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>
/// Generates docs/internals/performance.md from Page.md, and this project's results.md from Details.md. A template has a line such as
/// <c>{track}</c> where a benchmark's section belongs. Results are stored as JSON, so that one benchmark can be rerun alone.
/// </summary>
/// <param name="commit">The commit that is being measured.</param>
internal sealed class PerformancePage(DirectoryInfo folder, string commit)
{
    public const string FileName = "performance.md";

    private const string FiguresFolder = "performance";

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    private static readonly string Release = typeof(Tracker).Assembly.GetName().Version!.ToString(fieldCount: 3);

    private readonly DirectoryInfo _figures = folder.CreateSubdirectory(FiguresFolder);

    public void Store(Scenario scenario, IReadOnlyList<ScenarioLine> lines)
    {
        var result = new StoredResult(Release, Environment.Version.Major, commit, lines);
        File.WriteAllText(FileOf(scenario), JsonSerializer.Serialize(result, Indented) + "\n");
    }

    public void Write(IReadOnlyList<Scenario> scenarios)
    {
        var (page, details) = (ReadTemplate("Page.md"), ReadTemplate("Details.md"));
        var placed = page + details;
        if (scenarios.Select(PlaceholderOf).FirstOrDefault(line => !placed.Contains(line, StringComparison.Ordinal)) is { } missing)
            throw new InvalidOperationException($"A benchmark has no section. Add the line {missing.Trim()} to Page.md or Details.md.");

        // Results that are written to any other folder must leave the clone unchanged.
        var project = Path.GetFullPath("../../PresenceTracker.Benchmarks", folder.FullName);
        var isManual = folder.Name == "internals" && Directory.Exists(project);
        WritePage(page, folder.FullName, FileName);
        WritePage(details, isManual ? project : folder.FullName, "results.md");

        void WritePage(string text, string pageFolder, string name)
        {
            var plotFolder = Path.GetRelativePath(pageFolder, _figures.FullName).Replace('\\', '/');
            foreach (var scenario in scenarios)
            {
                var section = File.Exists(FileOf(scenario)) ? SectionOf(scenario, plotFolder) : "";
                text = text.Replace(PlaceholderOf(scenario), section, StringComparison.Ordinal);
            }

            File.WriteAllText(Path.Combine(pageFolder, name), text);
        }
    }

    private static string PlaceholderOf(Scenario scenario) => $"{{{scenario.Name}}}\n";

    private string SectionOf(Scenario scenario, string plotFolder)
    {
        var (release, runtime, _, lines) = JsonSerializer.Deserialize<StoredResult>(File.ReadAllText(FileOf(scenario)))!;
        var page = new StringBuilder(
            $"\n### {scenario.Title}\n\n`{scenario.Name}`, measured on {release} with .NET {runtime}: {scenario.Method}\n\n"
        );
        page.Append(scenario.TableOf(lines));
        foreach (var plot in PerformancePlots.Of(scenario.Name, lines))
        {
            File.WriteAllText(Path.Combine(_figures.FullName, $"{plot.Name}.svg"), SvgPlot.Write(plot));
            page.Append($"\n![{plot.Title}]({plotFolder}/{plot.Name}.svg)\n");
        }

        return page.ToString();
    }

    private string FileOf(Scenario scenario) => Path.Combine(_figures.FullName, $"{scenario.Name}.json");

    private static string ReadTemplate(string name)
    {
        using var reader = new StreamReader(
            typeof(PerformancePage).Assembly.GetManifestResourceStream($"{typeof(PerformancePage).Namespace}.{name}")!
        );
        return reader.ReadToEnd();
    }

    /// <param name="Release">The version of the packages at that commit.</param>
    /// <param name="Runtime">The major version of .NET.</param>
    private sealed record StoredResult(string Release, int Runtime, string Commit, IReadOnlyList<ScenarioLine> Lines);
}
