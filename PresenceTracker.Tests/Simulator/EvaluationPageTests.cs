using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Tests the generator of evaluation.md.</summary>
public sealed class EvaluationPageTests : IDisposable
{
    private static readonly Figure Missed = new("the missed one", "7", "≤ 5", "6 (somebody)", IsMet: false) { WhyMissed = "it is late." };

    private static readonly Plot TwoLines = new(
        "two-lines",
        "Rounds < nodes",
        new PlotAxis("nodes", IsLogarithmic: true),
        new PlotAxis("rounds", IsLogarithmic: false),
        [
            new PlotLine("measured", 0, IsReference: false, [(3, 1.1), (50, 3.2), (1_000, 4.1)]),
            new PlotLine("theory", 1, IsReference: true, [(3, 2), (1_000, 7)]),
        ]
    );

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("evaluation");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Each_figure_has_a_row_with_its_result_and_reference()
    {
        var clocks = new ClockMeasurement();
        var report = clocks.Run(_ => { });

        var page = Write((clocks, report));

        Assert.Contains($"\n{report.Figures.Length} of {report.Figures.Length} targets are met.\n", page, StringComparison.Ordinal);
        Assert.NotEmpty(report.Figures);
        Assert.Single(report.Figures.Select(figure => figure.Reference).Distinct());
        Assert.All(report.Figures, figure =>
            Assert.Contains(
                $"| {figure.Description} | {figure.Measured} | {(figure == report.Figures[0] ? figure.Reference : "same")} |\n",
                page,
                StringComparison.Ordinal
            )
        );
        Assert.Contains("\n## clocks\n", page, StringComparison.Ordinal);
        Assert.Equal(page, Write((clocks, clocks.Run(_ => { }))));
    }

    [Fact]
    public void Missed_target_is_bold_and_has_its_reason()
    {
        var page = Write((new ClockMeasurement(), new MeasurementReport([Missed])));

        Assert.Contains("| the missed one | **7** | 6 (somebody) |\n", page, StringComparison.Ordinal);
        Assert.Contains("\nThe target of \"the missed one\" is ≤ 5. MISSED: it is late.\n", page, StringComparison.Ordinal);
        Assert.Contains("\n0 of 1 targets are met.\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Table_rows_have_as_many_cells_as_their_header()
    {
        var table = new ResultTable(
            "Three rows",
            ["one", "two"],
            [
                ["1", "2"],
                ["3", "4"],
            ]
        );
        var page = Write((new ClockMeasurement(), new MeasurementReport([Missed], table)));
        var tables = Regex
            .Matches(page, @"(?:^\|.*\|\n)+", RegexOptions.Multiline)
            .Select(match => match.Value.TrimEnd('\n').Split('\n'))
            .ToList();

        Assert.Equal(3, tables.Count);
        Assert.All(tables, rows => Assert.Single(rows.Select(row => row.Count(letter => letter == '|')).Distinct()));
        Assert.Contains("| 3 | 4 |\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Plot_is_linked_and_has_a_title_axes_and_a_legend()
    {
        var page = Write((new ClockMeasurement(), new MeasurementReport([]) { Plots = [TwoLines] }));
        var link = Regex.Match(page, @"!\[Rounds < nodes\]\((.*)\)").Groups[1].Value;

        var svg = XDocument.Load(Path.Combine(_folder.FullName, link));
        var texts = svg.Descendants().Where(element => element.Name.LocalName == "text").ToList();

        string[] expected = ["Rounds < nodes", "nodes", "rounds", "measured", "theory"];
        Assert.Equal([], expected.Except(texts.Select(text => text.Value)));
        Assert.All(texts, text => Assert.InRange(double.Parse(text.Attribute("x")!.Value, CultureInfo.InvariantCulture), 0, 720));
        Assert.All(texts, text => Assert.InRange(double.Parse(text.Attribute("y")!.Value, CultureInfo.InvariantCulture), 0, 420));
        Assert.Equal(3, svg.Descendants().Count(element => element.Name.LocalName == "circle"));
    }

    [Fact]
    public void Sections_that_are_not_measured_again_are_preserved()
    {
        var pauses = new MeasurementReport(
            [Missed],
            new ResultTable(
                "One row",
                ["one"],
                [
                    ["1"],
                ]
            )
        );
        var whole = Write(
            (new PauseMeasurement(), pauses),
            (new ClockMeasurement(), new MeasurementReport([Missed with { IsMet = true }]))
        );

        Assert.Contains("\n1 of 2 targets are met.\n", whole, StringComparison.Ordinal);
        Assert.Equal(whole, Write((new PauseMeasurement(), pauses)));
        Assert.Equal(whole, Write());
        Assert.Contains(
            "\n0 of 2 targets are met.\n",
            Write((new ClockMeasurement(), new MeasurementReport([Missed]))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Results_from_other_commands_are_included_verbatim() =>
        Assert.Contains(
            $"\n\n{EvaluationPage.OtherResults}\n## clocks\n",
            Write((new ClockMeasurement(), new MeasurementReport([]))),
            StringComparison.Ordinal
        );

    private string Write(params (Measurement Measurement, MeasurementReport Report)[] entries)
    {
        EvaluationPage.Write(_folder, entries);
        return File.ReadAllText(Path.Combine(_folder.FullName, EvaluationPage.FileName));
    }
}
