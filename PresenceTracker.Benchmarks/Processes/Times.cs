namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A sample of durations, in milliseconds.</summary>
internal sealed class Times(IEnumerable<double> times)
{
    private readonly double[] _sorted = [.. times.Order()];

    public IReadOnlyList<double> All => _sorted;

    public double Median => Quantile(0.5);

    public double Percentile99 => Quantile(0.99);

    public double Longest => _sorted[^1];

    private double Quantile(double share) => _sorted[(int)(_sorted.Length * share)];
}
