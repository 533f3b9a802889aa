using System.Text.RegularExpressions;
using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.EndToEndTests.Simulations;

/// <summary>Tests the <c>measure</c> command with the fastest measurements.</summary>
public sealed class MeasureTests
{
    [Fact]
    public async Task Measure_prints_each_figure_with_its_target_and_reference()
    {
        await using var measure = new SimulatorProcess("measure", "clocks");
        var printed = await measure.OutputAsync();

        await measure.AssertCleanExitAsync();
        Assert.Equal(
            8,
            Regex
                .Matches(
                    printed,
                    @"^  clock set .* (down: 0 \(target 0|everywhere: 40 \(target 40); reference .*Phoenix.*\) met$",
                    RegexOptions.Multiline
                )
                .Count
        );
        Assert.EndsWith("All 8 targets are met.\n", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_name_the_measurements_are_listed_and_a_wrong_name_fails()
    {
        await using var list = new SimulatorProcess("measure");
        await using var wrong = new SimulatorProcess("measure", "everything");
        var listed = (await list.OutputAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ')[0]);
        var refused = await wrong.OutputAsync();

        Assert.Equal(MeasurementCatalog.All.Select(measurement => measurement.Name), listed);
        await list.AssertCleanExitAsync();
        Assert.StartsWith("Unknown measurement 'everything'.", refused, StringComparison.Ordinal);
        Assert.Equal(1, await wrong.ExitedAsync());
    }

    [Fact]
    public void Parallel_measurements_return_the_same_reports_in_the_requested_order()
    {
        Measurement[] asked = [new ClockMeasurement(), new PauseMeasurement(), new ClockMeasurement()];
        var lines = new List<string>();

        var reports = MeasurementRunner.Run(asked, isFull: false, lines.Add);

        Assert.Equal(asked.Select(measurement => Figures(measurement.Run(_ => { }))), reports.Select(Figures));
        Assert.Equal(3, lines.Count(line => line.EndsWith(": done", StringComparison.Ordinal)));
    }

    private static string Figures(MeasurementReport report) => string.Join('\n', report.Figures);
}
