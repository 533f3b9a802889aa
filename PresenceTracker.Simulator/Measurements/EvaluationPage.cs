using System.Text;
using System.Text.RegularExpressions;

namespace PresenceTracker.Simulator.Measurements;

/// <summary>Writes evaluation.md and its plots.</summary>
internal static class EvaluationPage
{
    public const string FileName = "evaluation.md";

    private const string PlotFolder = "evaluation";
    private const string FirstColumn = "figure";

    private const string Introduction = """
        # Evaluation

        This page measures the protocol: convergence, bandwidth, failure detection and behavior in large clusters. Each figure is compared with
        a reference value from theory, a paper or another system. For CPU and memory, see [Performance](../docs/internals/performance.md).

        The simulator runs on virtual time with fixed seeds, so the results are exactly reproducible. After you change the protocol,
        regenerate the page. This takes about 30 minutes on two cores:

        ```sh
        dotnet run --project PresenceTracker.Simulator -c Release -- measure all --write PresenceTracker.Simulator
        ```

        To measure one section and keep the others, replace `all` with its name. Run `measure` to list the names.

        The command also prints the targets. This page shows a figure that misses its target in bold, and explains it below
        the table. Byte counts are upper bounds of the wire size, excluding TCP and IP, and a test compares them with the real encoding.

        """;

    private static readonly string OtherResultsFile = $"{typeof(EvaluationPage).Namespace}.Elsewhere.md";

    /// <summary>The manually maintained section with the results of other commands.</summary>
    public static string OtherResults { get; } = ReadOtherResults();

    /// <summary>Writes the given results, and keeps the page's existing results of all other measurements.</summary>
    public static void Write(DirectoryInfo folder, IReadOnlyList<(Measurement Measurement, MeasurementReport Report)> entries)
    {
        var path = Path.Combine(folder.FullName, FileName);
        var former = File.Exists(path) ? File.ReadAllText(path) : "";
        var sections = new StringBuilder();
        foreach (var measurement in MeasurementCatalog.All)
        {
            var source = $"Measurements/{measurement.GetType().Name}.cs";
            var head = $"\n## {measurement.Name}\n\n**{measurement.Title}.** {measurement.Method} [Setup]({source})\n";
            if (entries.FirstOrDefault(entry => entry.Measurement.Name == measurement.Name).Report is { } report)
            {
                sections.Append(head);
                Add(sections, report);
                foreach (var plot in report.Plots)
                {
                    File.WriteAllText(Path.Combine(folder.CreateSubdirectory(PlotFolder).FullName, FileNameOf(plot)), SvgPlot.Write(plot));
                }
            }
            else if (
                Regex.Match(former, $@"\n## {measurement.Name}\n\n[^\n]*\n(.*?)(?=\n## |\z)", RegexOptions.Singleline) is
                { Success: true } kept
            )
            {
                sections.Append($"{head}{kept.Groups[1].Value}");
            }
        }

        var figures = Regex
            .Matches(sections.ToString(), $@"^\| {FirstColumn} \|.*\n.*\n((?:\|.*\n)+)", RegexOptions.Multiline)
            .SelectMany(table => table.Groups[1].Value.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            .ToList();
        var missed = figures.Count(row => row.Contains("| **", StringComparison.Ordinal));
        File.WriteAllText(
            path,
            $"{Introduction}\n{figures.Count - missed} of {figures.Count} targets are met.\n\n## Results from other "
                + $"commands\n\n{OtherResults}{sections}"
        );
    }

    private static string ReadOtherResults()
    {
        using var reader = new StreamReader(typeof(EvaluationPage).Assembly.GetManifestResourceStream(OtherResultsFile)!);
        return reader.ReadToEnd();
    }

    private static void Add(StringBuilder page, MeasurementReport report)
    {
        if (report.Figures.Length > 0)
        {
            page.Append('\n');
            AddTable(
                page,
                [FirstColumn, "measured", "reference"],
                report.Figures.Select(
                    (figure, index) =>
                        (string[])
                            [
                                figure.Description,
                                ResultOf(figure),
                                index > 0 && figure.Reference == report.Figures[index - 1].Reference ? "same" : figure.Reference,
                            ]
                )
            );
        }

        foreach (var figure in report.Figures.Where(figure => !figure.IsMet))
        {
            page.Append($"\nThe target of \"{figure.Description}\" is {figure.Target}. {figure.Verdict}\n");
        }

        foreach (var table in report.Tables)
        {
            page.Append($"\n{table.Caption}:\n\n");
            AddTable(page, table.Columns, table.Rows.Select(row => row.AsEnumerable()));
        }

        foreach (var plot in report.Plots)
        {
            page.Append($"\n![{plot.Title}]({PlotFolder}/{FileNameOf(plot)})\n");
        }

        foreach (var remark in report.Remarks)
        {
            page.Append($"\n{remark}\n");
        }
    }

    private static string ResultOf(Figure figure) => figure.IsMet ? figure.Measured : $"**{figure.Measured}**";

    private static string FileNameOf(Plot plot) => $"{plot.Name}.svg";

    private static void AddTable(StringBuilder page, IEnumerable<string> columns, IEnumerable<IEnumerable<string>> rows)
    {
        AddRow(page, columns);
        AddRow(page, columns.Select(_ => "---"));
        foreach (var row in rows)
        {
            AddRow(page, row);
        }
    }

    private static void AddRow(StringBuilder page, IEnumerable<string> cells) => page.Append($"| {string.Join(" | ", cells)} |\n");
}
