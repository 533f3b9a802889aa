using System.Diagnostics.Metrics;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>The metrics of client sessions and their budgets. Thread-safe.</summary>
internal sealed class SessionMetrics : NodeMeter
{
    private readonly Counter<long> _refused;
    private readonly Counter<long> _ended;
    private readonly Counter<long> _missed;
    private readonly Counter<long> _replaced;

    public SessionMetrics(string node, SessionRegistry registry)
        : base(node)
    {
        _refused = Counter("presence.clients.refused", "{request}", "Client requests that were rejected, by error code.");
        _ended = Counter("presence.clients.ended", "{subscription}", "Subscriptions and connections that the server ended, by error code.");
        _missed = Counter("presence.clients.missed", "{message}", "Messages that were dropped for slow clients.");
        _replaced = Counter("presence.clients.replaced", "{message}", "Messages that later ones replaced for slow clients.");
        Meter.CreateObservableGauge("presence.clients.sessions", () => Sessions(registry), "{session}", "Connected clients, by endpoint.");
        Meter.CreateObservableGauge(
            "presence.clients.queued",
            () => Queued(registry.Budget),
            "By",
            "Memory used by data that is queued for clients, by kind."
        );
        Gauge(
            "presence.clients.queued.max",
            () => registry.All.Select(session => session.Outbox.Bytes).DefaultIfEmpty().Max(),
            "By",
            "The size of the largest send queue among this node's client connections."
        );
        Gauge(
            "presence.clients.queued.age",
            () => registry.All.Select(session => session.Outbox.BacklogAge.TotalSeconds).DefaultIfEmpty().Max(),
            "s",
            "How long the oldest data in the send queues of this node's client connections has waited."
        );
        Gauge<long>(
            "presence.clients.stalled",
            () => registry.Budget.Stalls.StalledCount,
            "{session}",
            "Client connections that have queued data but have stopped reading it."
        );
        Meter.CreateObservableGauge(
            "presence.clients.memory",
            () => MemoryByKind(registry),
            "By",
            "Memory used for uploads, long polling, rate limiters, authorization results and unauthenticated sockets, by kind."
        );
    }

    public void Refused(PresenceErrorCode code) => _refused.Add(1, Node, new("code", code.ToString()));

    public void Ended(PresenceErrorCode code) => _ended.Add(1, Node, new("code", code.ToString()));

    public void Missed(int count) => _missed.Add(count, Node);

    public void Replaced(int count) => _replaced.Add(count, Node);

    private IEnumerable<Measurement<long>> Sessions(SessionRegistry registry)
    {
        var counts = registry.All.CountBy(session => session.Kind).ToDictionary();
        return Enum.GetValues<ClientKind>().Select(kind => OfKind(kind.ToString(), counts.GetValueOrDefault(kind)));
    }

    private Measurement<long>[] Queued(SendBudget budget) =>
        [OfKind("Messages", budget.Messages.Bytes), OfKind("Presence", budget.Presence.Bytes), OfKind("Copies", budget.Copies.Bytes)];

    private Measurement<long>[] MemoryByKind(SessionRegistry registry) =>
        [
            OfKind("Uploads", registry.Uploads.Bytes),
            OfKind("LongPolling", registry.PolledFrames.Bytes),
            OfKind("RateLimiters", registry.Senders.Bytes),
            OfKind("AuthorizerResults", registry.AuthorizerResults.Bytes),
            OfKind("Unauthenticated", registry.Unauthenticated.Bytes),
        ];
}
