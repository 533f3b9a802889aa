using System.Globalization;

namespace PresenceTracker.Simulator.Measurements;

/// <summary>Values of one quantity, and their quantiles.</summary>
internal sealed class Sample(IEnumerable<double> values)
{
    private readonly double[] _sorted = [.. values.Order()];

    public int Count => _sorted.Length;

    public double Mean => _sorted.Average();

    public double Max => _sorted[^1];

    /// <summary>Returns the quantile by the nearest-rank method.</summary>
    public double Quantile(double share) => _sorted[Math.Clamp((int)Math.Ceiling(share * _sorted.Length) - 1, 0, _sorted.Length - 1)];

    /// <summary>Formats the median, the p99 and the maximum.</summary>
    public string[] Cells(int digits = 2) => [Text(Quantile(0.5), digits), Text(Quantile(0.99), digits), Text(Max, digits)];

    public string Summary() => string.Join(" / ", Cells());

    /// <summary>Formats a ratio as a percentage, or as a dash if the denominator is zero.</summary>
    public static string Percent(int part, int whole) => whole == 0 ? "—" : $"{Text(100.0 * part / whole)} %";

    public static string Text(double value, int digits = 2) => value.ToString($"f{digits}", CultureInfo.InvariantCulture);
}
