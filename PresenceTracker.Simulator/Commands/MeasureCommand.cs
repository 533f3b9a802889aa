using System.CommandLine;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Simulator.Commands;

/// <summary>Runs one measurement or all of them, and reports which targets are met.</summary>
internal static class MeasureCommand
{
    private const string AllName = "all";

    public static Command Create()
    {
        var name = new Argument<string?>("name")
        {
            Description = "The measurement to run, or 'all'. Omit it to list the names.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var write = new Option<DirectoryInfo?>("--write")
        {
            Description = $"The folder in which to write {EvaluationPage.FileName} and its plots. Results of other measurements are kept.",
        };
        var full = new Option<bool>("--full") { Description = "Run all cases instead of the default subset. This can take hours." };
        var command = new Command("measure", "Runs protocol measurements. The exit code is 0 if all targets are met.")
        {
            name,
            write,
            full,
        };
        command.SetAction(parsed =>
            Run(
                parsed.GetValue(name),
                parsed.GetValue(write),
                parsed.GetValue(full),
                parsed.InvocationConfiguration.Output,
                parsed.InvocationConfiguration.Error
            )
        );
        return command;
    }

    /// <param name="isFull">Whether to run all cases instead of the default subset.</param>
    /// <param name="output">Receives the results, which are deterministic.</param>
    /// <param name="progress">Receives a line for each completed step.</param>
    public static int Run(string? name, DirectoryInfo? folder, bool isFull, TextWriter output, TextWriter progress)
    {
        if (name is null)
        {
            return List(output);
        }

        var chosen = MeasurementCatalog.All.Where(measurement => name == AllName || measurement.Name == name).ToList();
        if (chosen.Count == 0)
        {
            output.WriteLine($"Unknown measurement '{name}'.");
            List(output);
            return 1;
        }

        var reports = MeasurementRunner.Run(chosen, isFull, line => progress.WriteLine($"... {line}"));
        foreach (var (measurement, report) in chosen.Zip(reports))
        {
            Write(measurement, report, output);
        }

        if (folder is not null)
        {
            EvaluationPage.Write(folder, [.. chosen.Zip(reports)]);
            output.WriteLine($"Wrote {Path.Combine(folder.Name, EvaluationPage.FileName)}");
        }

        var figures = reports.SelectMany(report => report.Figures).ToList();
        var missed = figures.Count(figure => !figure.IsMet);
        output.WriteLine(missed == 0 ? $"All {figures.Count} targets are met." : $"{missed} of {figures.Count} targets are not met.");
        return missed == 0 ? 0 : 1;
    }

    private static int List(TextWriter output)
    {
        foreach (var measurement in MeasurementCatalog.All)
        {
            output.WriteLine($"{measurement.Name, -24} {measurement.Title}");
        }

        return 0;
    }

    private static void Write(Measurement measurement, MeasurementReport report, TextWriter output)
    {
        output.WriteLine($"{measurement.Name}: {measurement.Title}");
        foreach (var figure in report.Figures)
        {
            output.WriteLine(
                $"  {figure.Description}: {figure.Measured} (target {figure.Target}; reference {figure.Reference}) {figure.Verdict}"
            );
        }

        foreach (var remark in report.Remarks)
        {
            output.WriteLine($"  {remark}");
        }
    }
}
