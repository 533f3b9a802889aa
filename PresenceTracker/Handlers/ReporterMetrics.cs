using System.Diagnostics.Metrics;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Handlers;

/// <summary>The metrics of one <see cref="EventReporter"/>, which sends events to a webhook or handler.</summary>
internal sealed class ReporterMetrics : NodeMeter
{
    private readonly KeyValuePair<string, object?> _handler;
    private readonly Counter<long> _coalesced;
    private readonly Counter<long> _abandoned;
    private readonly Counter<long> _resets;

    public ReporterMetrics(string node, string handler, Func<(long Backlog, long Remembered)> bytes)
        : base(node)
    {
        _handler = new("handler", handler);
        Meter.CreateObservableGauge(
            "presence.events.backlog",
            () => new Measurement<long>(bytes().Backlog, Node, _handler),
            "By",
            "Memory used by presence events that are not yet delivered to the webhook or event handler."
        );
        Meter.CreateObservableGauge(
            "presence.events.remembered",
            () => new Measurement<long>(bytes().Remembered, Node, _handler),
            "By",
            "Memory used by recent events and keys, kept so that the webhook or event handler can be brought up to date after a failure."
        );
        _coalesced = Counter(
            "presence.events.coalesced",
            "{event}",
            "Presence events merged into one net change because the backlog of the webhook or event handler was full."
        );
        _abandoned = Counter(
            "presence.events.abandoned",
            "{event}",
            "Presence events not delivered to the webhook or event handler because the node stopped or the retries ran out."
        );
        _resets = Counter(
            "presence.events.resets",
            "{reset}",
            "Number of resets sent to the webhook or event handler, by cause. A reset makes the receiver rebuild its state."
        );

        // Prometheus sees no increase in a counter whose first sample is already above zero.
        Coalesced(0);
    }

    public void Coalesced(int count) => _coalesced.Add(count, Node, _handler);

    public void Abandoned(int count) => _abandoned.Add(count, Node, _handler);

    public void Reset(ResetCause cause) => _resets.Add(1, Node, _handler, new("cause", cause.ToString()));
}
