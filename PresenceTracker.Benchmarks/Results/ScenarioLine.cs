using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace PresenceTracker.Benchmarks.Results;

/// <summary>One result of a benchmark, with the results of the alternatives and its targets.</summary>
/// <param name="Unit">The suffix of each value, including any leading space.</param>
/// <param name="Point">Null if the result is not plotted.</param>
internal sealed record ScenarioLine(
    string What,
    string Unit,
    double Ours,
    ImmutableArray<PeerValue> Peers,
    [property: JsonPropertyName("Bars")] ImmutableArray<Target> Targets,
    PlotPoint? Point = null
)
{
    /// <summary>Limits our value to a multiple of each alternative's.</summary>
    public ScenarioLine WithRatioTarget(double limit) =>
        this with
        {
            Targets = [.. Peers.Select(peer => Target.AtMost($"of {peer.Name}", Ours / peer.Value, limit))],
        };
}
