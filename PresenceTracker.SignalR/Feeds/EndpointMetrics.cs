using System.Diagnostics.Metrics;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Metrics under the tracker's meter name. Gauges are tagged with this node; pass <see cref="Node"/> to each counter.</summary>
internal abstract class EndpointMetrics(string node) : IDisposable
{
    protected KeyValuePair<string, object?> Node { get; } = new("node", node);

    protected Meter Meter { get; } = new(new MeterOptions(PresenceMetrics.MeterName) { Tags = [new("node", node)] });

    public void Dispose() => Meter.Dispose();

    protected Counter<long> Counter(string name, string unit, string description) => Meter.CreateCounter<long>(name, unit, description);

    protected void Gauge<T>(string name, Func<T> read, string unit, string description)
        where T : struct => Meter.CreateObservableGauge(name, () => new Measurement<T>(read(), Node), unit, description);

    protected Measurement<long> OfKind(string kind, long value) => new(value, Node, new("kind", kind));
}
