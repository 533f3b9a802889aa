using System.Text.RegularExpressions;
using System.Xml.Linq;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Docs;

/// <summary>Checks that the generated evaluation.md in the repository is up to date.</summary>
public sealed class EvaluationDocumentTests
{
    private const string RegenerateCommand =
        "dotnet run --project PresenceTracker.Simulator -c Release -- measure all --write docs/internals";

    // The ids of the design goals for which the page must show a result.
    private static readonly string[] ProtocolGoals =
    [
        .. new[] { 1, 2, 3, 4, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 30 }.Select(number => $"G{number}"),
    ];

    private static readonly List<string[]> OtherResults =
    [
        .. EvaluationPage
            .OtherResults.Split('\n')
            .Where(line => line.StartsWith("| G", StringComparison.Ordinal))
            .Select(line => line.Trim('|', ' ').Split(" | ")),
    ];

    private static readonly string Page = Repository.Read("docs", "internals", EvaluationPage.FileName);

    [Fact]
    public void Page_has_a_current_section_for_each_measurement()
    {
        var missing = MeasurementCatalog
            .All.Where(measurement =>
                !Page.Contains($"\n## {measurement.Name}\n\n**{measurement.Title}.** {measurement.Method}\n", StringComparison.Ordinal)
            )
            .Select(measurement => measurement.Name)
            .ToList();

        Assert.True(
            missing.Count == 0,
            $"{string.Join(", ", missing)}: no section, or an old one; regenerate the page: {RegenerateCommand}"
        );
    }

    [Fact]
    public void Page_has_the_current_results_of_the_clock_measurement() =>
        Assert.All(new ClockMeasurement().Run(_ => { }).Figures, figure =>
            Assert.True(
                Regex.IsMatch(
                    Page,
                    Regex.Escape($"| {figure.Description} | {figure.Measured} | {figure.Target} | ")
                        + $"({Regex.Escape(figure.Reference)}|same) \\|"
                ),
                $"{figure} has no row; regenerate the page: {RegenerateCommand}"
            )
        );

    [Fact]
    public void Page_includes_the_current_results_from_other_commands() =>
        Assert.True(
            Page.Contains($"\n\n{EvaluationPage.OtherResults}\n", StringComparison.Ordinal),
            $"Elsewhere.md has changed; regenerate the page: {RegenerateCommand}"
        );

    [Fact]
    public void Every_protocol_goal_has_a_result()
    {
        var shown = Regex
            .Matches(Page, @"^\| (G\d+): ", RegexOptions.Multiline)
            .Select(row => row.Groups[1].Value)
            .Concat(OtherResults.SelectMany(row => row[0].Split(", ")));

        Assert.Equal([], ProtocolGoals.Except(shown));
    }

    [Fact]
    public void Each_result_from_another_command_names_an_existing_command()
    {
        var names = typeof(EvaluationDocumentTests).Assembly.GetTypes().Select(type => type.FullName!).ToList();
        Assert.All(OtherResults, row =>
        {
            Assert.Equal(5, row.Length);
            var filter = Regex.Match(row[2], @"^`.*--filter (?:FullyQualifiedName~)?(\S+)`$");
            Assert.True(
                filter.Success
                    ? names.Any(name => name.Contains(filter.Groups[1].Value, StringComparison.Ordinal))
                    : Regex.IsMatch(row[2], "^`(swarm|measure|mutants)[ `]"),
                row[2]
            );
            Assert.NotEqual("", row[3].Trim());
        });
    }

    [Fact]
    public void Page_links_every_plot_and_each_plot_is_valid_SVG()
    {
        var folder = Path.Combine(Repository.Root, "docs", "internals");
        var linked = Regex
            .Matches(Page, @"!\[[^\]]+\]\(([^)]+\.svg)\)")
            .Select(match => match.Groups[1].Value)
            .Order(StringComparer.Ordinal)
            .ToList();
        var files = Directory
            .EnumerateFiles(Path.Combine(folder, "evaluation"))
            .Select(path => $"evaluation/{Path.GetFileName(path)}")
            .Order(StringComparer.Ordinal);

        Assert.Equal(files, linked);
        Assert.NotEmpty(linked);
        Assert.All(linked, path => Assert.Equal("svg", XDocument.Load(Path.Combine(folder, path)).Root!.Name.LocalName));
    }
}
