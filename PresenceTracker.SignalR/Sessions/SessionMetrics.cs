using System.Diagnostics.Metrics;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The metrics of client sessions and their budgets. Thread-safe.</summary>
internal sealed class SessionMetrics : IDisposable
{
    private readonly KeyValuePair<string, object?> _node;
    private readonly Meter _meter;
    private readonly Counter<long> _refused;
    private readonly Counter<long> _ended;
    private readonly Counter<long> _missed;

    public SessionMetrics(string node, SessionRegistry registry)
    {
        _node = new("node", node);
        _meter = new Meter(new MeterOptions("PresenceTracker") { Tags = [_node] });
        _refused = _meter.CreateCounter<long>(
            "presence.clients.refused",
            "{request}",
            "Client requests that were rejected, by error code."
        );
        _ended = _meter.CreateCounter<long>(
            "presence.clients.ended",
            "{subscription}",
            "Subscriptions and connections that the server ended, by error code."
        );
        _missed = _meter.CreateCounter<long>("presence.clients.missed", "{message}", "Messages that were dropped for slow clients.");
        _meter.CreateObservableGauge("presence.clients.sessions", () => Sessions(registry), "{session}", "Connected clients, by endpoint.");
        _meter.CreateObservableGauge(
            "presence.clients.queued",
            () => Queued(registry.Budget),
            "By",
            "Memory used by data that is queued for clients, by kind."
        );
        _meter.CreateObservableGauge(
            "presence.clients.queued.max",
            () => new Measurement<long>(registry.All.Select(session => session.Outbox.Bytes).DefaultIfEmpty().Max(), _node),
            "By",
            "The size of the largest send queue among this node's client connections."
        );
        _meter.CreateObservableGauge(
            "presence.clients.stalled",
            () => new Measurement<long>(registry.Budget.Stalls.StalledCount, _node),
            "{session}",
            "Client connections that have queued data but have stopped reading it."
        );
        _meter.CreateObservableGauge(
            "presence.clients.memory",
            () => MemoryByKind(registry),
            "By",
            "Memory used for uploads, long polling, rate limiters, authorization results and unauthenticated sockets, by kind."
        );
    }

    public void Refused(PresenceErrorCode code) => _refused.Add(1, _node, new("code", code.ToString()));

    public void Ended(PresenceErrorCode code) => _ended.Add(1, _node, new("code", code.ToString()));

    public void Missed(int count) => _missed.Add(count, _node);

    public void Dispose() => _meter.Dispose();

    private IEnumerable<Measurement<long>> Sessions(SessionRegistry registry)
    {
        var counts = registry.All.CountBy(session => session.Kind).ToDictionary();
        return Enum.GetValues<ClientKind>().Select(kind => Of(counts.GetValueOrDefault(kind), kind.ToString()));
    }

    private Measurement<long>[] Queued(SendBudget budget) =>
        [Of(budget.Messages.Bytes, "Messages"), Of(budget.Presence.Bytes, "Presence"), Of(budget.Copies.Bytes, "Copies")];

    private Measurement<long>[] MemoryByKind(SessionRegistry registry) =>
        [
            Of(registry.Uploads.Bytes, "Uploads"),
            Of(registry.PolledFrames.Bytes, "LongPolling"),
            Of(registry.Senders.Bytes, "RateLimiters"),
            Of(registry.AuthorizerResults.Bytes, "AuthorizerResults"),
            Of(registry.Unauthenticated.Bytes, "Unauthenticated"),
        ];

    private Measurement<long> Of(long value, string kind) => new(value, _node, new KeyValuePair<string, object?>("kind", kind));
}
