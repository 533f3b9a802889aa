using PresenceTracker.Simulator.Measurements;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>Plots a benchmark's results against the parameter that it varies.</summary>
internal static class PerformancePlots
{
    public static IEnumerable<Plot> Of(string scenario, IEnumerable<ScenarioLine> lines) =>
        lines
            .Where(line => line.Point is not null)
            .GroupBy(line => line.Point!.Plot)
            .Select((ofPlot, number) => Of($"{scenario}-{(char)('a' + number)}", [.. ofPlot]));

    private static Plot Of(string name, IReadOnlyList<ScenarioLine> points)
    {
        var first = points[0];
        var unit = first.Unit == "/s" ? "per second" : first.Unit.Trim();
        return new Plot(
            name,
            first.Point!.Plot,
            new PlotAxis(first.Point.Axis, IsLogarithmic: true),
            new PlotAxis(unit, IsLogarithmic: true),
            [.. points.GroupBy(point => point.Point!.Measure).SelectMany((measure, index) => LinesOf([.. measure], index))]
        );
    }

    // The lines of one measure share a color. In a plot with only one measure, the variants of each alternative do.
    private static IEnumerable<PlotLine> LinesOf(IReadOnlyList<ScenarioLine> points, int color)
    {
        var measure = points[0].Point!.Measure;
        var peers = points[0]
            .Peers.Select(peer => peer.Name)
            .Where(peer => points.All(point => point.Peers.Any(value => value.Name == peer)))
            .ToList();
        var families = peers.Select(FamilyOf).Distinct().ToList();
        return
        [
            new PlotLine(Label("ours"), color, IsReference: false, [.. points.Select(point => (point.Point!.X, point.Ours))]),
            .. peers.Select(peer => new PlotLine(
                Label(peer),
                measure is null ? 1 + families.IndexOf(FamilyOf(peer)) : color,
                IsReference: true,
                [.. points.Select(point => (point.Point!.X, point.Peers.First(value => value.Name == peer).Value))]
            )),
        ];

        string Label(string system) => measure is null ? system : $"{system}, {measure}";
    }

    private static string FamilyOf(string peer) => peer.Split(' ', ',')[0];
}
