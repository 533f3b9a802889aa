using System.Diagnostics.Metrics;

namespace PresenceTracker.Diagnostics;

/// <summary>Creates instruments of one node. Gauges are tagged with the node; pass <see cref="Node"/> to each counter.</summary>
internal class NodeMeter(string node) : IDisposable
{
    public const string MeterName = "PresenceTracker";

    // Distinguishes the nodes in one process. Each measurement repeats it, because the Prometheus exporter renames a meter's tags.
    public KeyValuePair<string, object?> Node { get; } = new("node", node);

    public Meter Meter { get; } = new(new MeterOptions(MeterName) { Tags = [new("node", node)] });

    public void Dispose() => Meter.Dispose();

    public Counter<long> Counter(string name, string unit, string description) => Meter.CreateCounter<long>(name, unit, description);

    public void Gauge<T>(string name, Func<T> read, string unit, string description)
        where T : struct => Meter.CreateObservableGauge(name, () => new Measurement<T>(read(), Node), unit, description);

    protected Measurement<long> OfKind(string kind, long value) => new(value, Node, new("kind", kind));
}
