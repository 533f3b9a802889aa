namespace PresenceTracker.Benchmarks.Comparisons;

/// <summary>One figure of a benchmark, from alternating runs of the working tree and a reference commit.</summary>
/// <param name="Unit">The suffix of each value, including any leading space.</param>
/// <param name="CountsFailures">Whether a figure without a unit counts failures. Other counts describe the workload.</param>
internal sealed record ComparedFigure(string Benchmark, string What, string Unit, IReadOnlyList<RunPair> Pairs, bool CountsFailures = false)
{
    private const double ToleratedRatio = 1.2;

    /// <summary>Whether the working tree is over a fifth worse in every pair. One disturbed run therefore cannot cause a failure.</summary>
    public bool IsWorse =>
        Pairs.All(pair => Unit is "/s" or " %" ? Exceeds(pair.Reference, pair.Current) : Exceeds(pair.Current, pair.Reference));

    // A smaller difference is noise, whatever the ratio. One garbage collection can decide a tail latency, except in the
    // rooms of hub, whose p99 covers many collections.
    private double Margin =>
        Unit.Trim() switch
        {
            "ms" when Benchmark == "hub" && What.Contains("updates/s, p99", StringComparison.Ordinal) => 2,
            "ms" when What.Split(' ', ',').Any(word => word is "p99" or "longest" or "max") => 100,
            "ms" or "µs" or "KB" or "MB" or "%" or "% of a core" => 1,
            "s" => 0.2,
            "/s" or "B" or "B/s" or "events" => 10,
            "cores" => 0.02,
            "" => CountsFailures ? 0 : double.PositiveInfinity,
            var unit => throw new InvalidOperationException($"The unit '{unit}' has no margin. Add one to {nameof(ComparedFigure)}."),
        };

    private bool Exceeds(double value, double other) => value - other > Margin && value > other * ToleratedRatio;
}

/// <summary>The values of two consecutive runs.</summary>
internal sealed record RunPair(double Current, double Reference);
