using System.Text.RegularExpressions;
using System.Xml.Linq;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Docs;

/// <summary>Checks that the generated evaluation.md in the repository is up to date.</summary>
public sealed class EvaluationDocumentTests
{
    private const string RegenerateCommand =
        "dotnet run --project PresenceTracker.Simulator -c Release -- measure all --write PresenceTracker.Simulator";

    private static readonly List<string[]> OtherResults =
    [
        .. EvaluationPage
            .OtherResults.Split('\n')
            .Where(line => line.StartsWith('|'))
            .Skip(2)
            .Select(line => line.Trim('|', ' ').Split(" | ")),
    ];

    private static readonly string Page = Repository.Read("PresenceTracker.Simulator", EvaluationPage.FileName);

    [Fact]
    public void Page_has_a_current_section_for_each_measurement()
    {
        var missing = MeasurementCatalog
            .All.Where(measurement =>
                !Page.Contains(
                    $"\n## {measurement.Name}\n\n**{measurement.Title}.** {measurement.Method} [Setup]",
                    StringComparison.Ordinal
                )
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
                    Regex.Escape($"| {figure.Description} | {figure.Measured} | ") + $"({Regex.Escape(figure.Reference)}|same) \\|"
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
    public void Every_measurement_has_a_result() =>
        Assert.All(MeasurementCatalog.All, measurement => Assert.Matches($@"\n## {measurement.Name}\n\n.*\n\n\| figure .*\n.*\n\| ", Page));

    [Theory]
    [InlineData("swarm")]
    [InlineData("mutants")]
    [InlineData("DepartureTests")]
    [InlineData("Replication.Laws")]
    [InlineData("Fuzz")]
    public void A_protocol_check_outside_the_measurements_has_a_result(string command) =>
        Assert.Contains(OtherResults, row => row[1].Contains(command, StringComparison.Ordinal));

    [Fact]
    public void Each_result_from_another_command_names_an_existing_command()
    {
        // From the sources, because some of the tests are in the end-to-end project. Namespaces match folders.
        var names = Repository.SourceFiles().Select(path => path.Replace('/', '.')).ToList();
        Assert.NotEmpty(OtherResults);
        Assert.All(OtherResults, row =>
        {
            Assert.Equal(4, row.Length);
            var filter = Regex.Match(row[1], @"^`.*--filter (?:FullyQualifiedName~)?(\S+)`$");
            Assert.True(
                filter.Success
                    ? names.Any(name => name.Contains(filter.Groups[1].Value, StringComparison.Ordinal))
                    : Regex.IsMatch(row[1], "^`(swarm|measure|mutants)[ `]"),
                row[1]
            );
            Assert.NotEqual("", row[2].Trim());
        });
    }

    [Fact]
    public void Page_links_every_plot_and_each_plot_is_valid_SVG()
    {
        var folder = Path.Combine(Repository.Root, "PresenceTracker.Simulator");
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
