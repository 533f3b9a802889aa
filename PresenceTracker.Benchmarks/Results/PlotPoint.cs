namespace PresenceTracker.Benchmarks.Results;

/// <summary>The position of a result in a plot.</summary>
/// <param name="Plot">The plot's title. Results with the same title share a plot.</param>
/// <param name="Axis">The label of the horizontal axis.</param>
internal sealed record PlotPoint(string Plot, string Axis, double X);
