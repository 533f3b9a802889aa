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
        var peers = first
            .Peers.Select(peer => peer.Name)
            .Where(peer => points.All(point => point.Peers.Any(value => value.Name == peer)))
            .ToList();

        // Variants of the same alternative share a color.
        var families = peers.Select(FamilyOf).Distinct().ToList();
        return new Plot(
            name,
            first.Point!.Plot,
            new PlotAxis(first.Point.Axis, IsLogarithmic: true),
            new PlotAxis(unit, IsLogarithmic: true),
            [
                new PlotLine("ours", 0, IsReference: false, [.. points.Select(point => (point.Point!.X, point.Ours))]),
                .. peers.Select(peer => new PlotLine(
                    peer,
                    1 + families.IndexOf(FamilyOf(peer)),
                    IsReference: true,
                    [.. points.Select(point => (point.Point!.X, point.Peers.First(value => value.Name == peer).Value))]
                )),
            ]
        );
    }

    private static string FamilyOf(string peer) => peer.Split(' ', ',')[0];
}
