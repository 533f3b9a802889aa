using System.Globalization;
using PresenceTracker.Benchmarks.Comparisons;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>Formats a result for the console.</summary>
internal static class LineText
{
    public static string Of(ScenarioLine line)
    {
        var values = line
            .Peers.Select(peer =>
                $"{peer.Name} {Number(peer.Value)}{line.Unit}{(peer.Value == 0 ? "" : $" ({Number(line.Ours / peer.Value)} x)")}"
            )
            .Prepend($"ours {Number(line.Ours)}{line.Unit}");
        return $"{line.What}: {string.Join("; ", values)}{(line.Targets.IsEmpty ? "" : " | ")}{string.Join("; ", line.Targets.Select(Of))}";
    }

    public static string Of(ComparedFigure figure)
    {
        return $"{figure.Benchmark}: {figure.What}: "
            + $"{Median(Ratio)} x ({Number(figure.Pairs.Min(Ratio))} to {Number(figure.Pairs.Max(Ratio))}); "
            + $"{Median(pair => pair.Current)}{figure.Unit} against {Median(pair => pair.Reference)}{figure.Unit}"
            + (figure.IsWorse ? " | WORSE" : "");

        string Median(Func<RunPair, double> value) => Number(figure.Pairs.Select(value).Order().ElementAt(figure.Pairs.Count / 2));

        // Both counts can be zero.
        static double Ratio(RunPair pair) => pair.Current == pair.Reference ? 1 : pair.Current / pair.Reference;
    }

    public static string Of(Target target) =>
        $"{Number(target.Measured)} {target.What} (target {(target.IsMinimum ? "≥" : "≤")} {Number(target.Limit)}): {(target.IsMet ? "met" : "missed")}";

    public static string Number(double value) =>
        Math.Abs(value) switch
        {
            >= 1_000 => value.ToString("n0", CultureInfo.InvariantCulture),
            >= 10 => value.ToString("f1", CultureInfo.InvariantCulture),
            _ => value.ToString("0.###", CultureInfo.InvariantCulture),
        };
}
