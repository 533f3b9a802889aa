using System.Diagnostics.Metrics;
using OpenTelemetry.Metrics;

namespace PresenceTracker.Host.Monitoring;

/// <summary>The Host's only OpenTelemetry view. Views add up, so a second one could not drop an instrument.</summary>
internal sealed record MetricView(Func<Instrument, MetricStreamConfiguration?> Configure)
{
    private static readonly string[] ManySeriesPrefixes =
    [
        "dotnet.exceptions",
        "http.server.request.",
        "kestrel.connection.",
        "kestrel.tls_handshake.",
        "presence.bytes.",
        "presence.delivery.dropped",
        "presence.gossip.",
        "presence.lag.",
        "presence.links.",
        "presence.messages.",
        "presence.pushes.",
        "presence.shards.",
        "presence.violations",
    ];

    // The SDK allocates 140 KB at once for the 2,000 series that a metric may have. Most metrics have fewer than 30.
    public static MetricView Default { get; } = new(instrument => HasManySeries(instrument.Name) ? null : new() { CardinalityLimit = 50 });

    /// <summary>Whether the instrument can have a series for each peer, shard, route or type of error.</summary>
    public static bool HasManySeries(string instrument) =>
        ManySeriesPrefixes.Any(prefix => instrument.StartsWith(prefix, StringComparison.Ordinal));
}
