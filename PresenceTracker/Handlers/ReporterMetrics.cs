using System.Diagnostics.Metrics;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Handlers;

/// <summary>The metrics of one <see cref="EventReporter"/>.</summary>
internal sealed class ReporterMetrics : IDisposable
{
    private readonly Meter _meter;
    private readonly KeyValuePair<string, object?> _node;
    private readonly KeyValuePair<string, object?> _handler;
    private readonly Counter<long> _coalesced;
    private readonly Counter<long> _abandoned;
    private readonly Counter<long> _resets;

    public ReporterMetrics(string node, string handler, Func<(long Backlog, long Remembered)> bytes)
    {
        (_node, _handler) = (new("node", node), new("handler", handler));
        _meter = new Meter(new MeterOptions(PresenceMetrics.MeterName) { Tags = [_node] });
        _meter.CreateObservableGauge(
            "presence.events.backlog",
            () => new Measurement<long>(bytes().Backlog, _node, _handler),
            "By",
            "Memory used by presence events that are not yet delivered to the webhook or event handler."
        );
        _meter.CreateObservableGauge(
            "presence.events.remembered",
            () => new Measurement<long>(bytes().Remembered, _node, _handler),
            "By",
            "Memory used by recent events and keys, kept so that the webhook or event handler can be brought up to date after a failure."
        );
        _coalesced = _meter.CreateCounter<long>(
            "presence.events.coalesced",
            "{event}",
            "Presence events merged into one net change because the backlog of the webhook or event handler was full."
        );
        _abandoned = _meter.CreateCounter<long>(
            "presence.events.abandoned",
            "{event}",
            "Presence events not delivered to the webhook or event handler because the node stopped or the retries ran out."
        );
        _resets = _meter.CreateCounter<long>(
            "presence.events.resets",
            "{reset}",
            "Number of resets sent to the webhook or event handler, by cause. A reset makes the receiver rebuild its state."
        );

        // Prometheus sees no increase in a counter whose first sample is already above zero.
        Coalesced(0);
    }

    public void Coalesced(int count) => _coalesced.Add(count, _node, _handler);

    public void Abandoned(int count) => _abandoned.Add(count, _node, _handler);

    public void Reset(ResetCause cause) => _resets.Add(1, _node, _handler, new("cause", cause.ToString()));

    public void Dispose() => _meter.Dispose();
}
