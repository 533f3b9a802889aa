using System.Text.Json.Serialization;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>The position of a result in a plot.</summary>
/// <param name="Plot">The plot's title. Results with the same title share a plot.</param>
/// <param name="Axis">The label of the horizontal axis.</param>
/// <param name="Measure">Names the line, in a plot that shows several measures of each system.</param>
internal sealed record PlotPoint(
    string Plot,
    string Axis,
    double X,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Measure = null
);
