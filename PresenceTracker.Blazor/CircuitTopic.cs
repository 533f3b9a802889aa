using System.Collections.Concurrent;
using PresenceTracker.Protocol.Presences;

namespace PresenceTracker.Blazor;

/// <summary>A topic that a circuit is in, under one key. Not thread-safe.</summary>
internal sealed class CircuitTopic(string topic, string key)
{
    public string Topic { get; } = topic;

    public string Key { get; } = key;

    public Meta Meta { get; set; } = Meta.Empty;

    /// <summary>The member of <see cref="Holders"/> that set the meta; null if none has.</summary>
    public object? MetaSetBy { get; set; }

    /// <summary>The components and application code that have joined the topic. The presence ends when the last of them leaves.</summary>
    public HashSet<object> Holders { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether the page was kicked or denied access. It stays out until it is explicitly joined again.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>Whether a newer login has replaced the page. Set immediately, whereas the removal waits for the page's calls.</summary>
    public bool IsReplaced { get; set; }

    /// <summary>The error code of the last removal.</summary>
    public PresenceErrorCode RemovalCode { get; set; }

    /// <summary>Whether other code has ended the presence without a kick. A reconnect must not restore it.</summary>
    public bool IsUntracked { get; set; }

    /// <summary>The result of the last visibility check.</summary>
    public bool IsInvisible { get; set; }

    public bool IsRetryScheduled { get; set; }

    /// <summary>The removal reason that was last reported to the page; null once the page is listed again.</summary>
    public string? ReportedReason { get; set; }

    /// <summary>The id under which the tracker knows the circuit's current connection.</summary>
    public string ConnectionId { get; private set; } = NewConnectionId();

    /// <summary>Generates a new id, so that a late disconnect or kick of the previous connection does not affect the new one.</summary>
    public void RenewConnectionId() => ConnectionId = NewConnectionId();

    private static string NewConnectionId() => $"blazor-{Guid.NewGuid():n}";
}

/// <summary>
/// The topics that this server's circuits have joined, indexed by the connection id that the tracker knows, so that a kick issued on any
/// node can find the circuit. Thread-safe.
/// </summary>
internal sealed class CircuitTable
{
    private readonly ConcurrentDictionary<string, (CircuitPresence Circuit, CircuitTopic Joined)> _connections = new(
        StringComparer.Ordinal
    );

    public CircuitTable(Tracker tracker)
    {
        tracker.ConnectionRemoved += (connectionId, reason) =>
        {
            if (_connections.TryGetValue(connectionId, out var found))
                found.Circuit.Background.Observe(
                    nameof(CircuitTopic),
                    found.Circuit.RemovedAsync(found.Joined, PresenceErrorCode.Disconnected, reason)
                );
        };
        tracker.Events.ConnectionPresenceRemoved += (connectionId, _) =>
        {
            if (_connections.TryGetValue(connectionId, out var found) && found.Joined.ConnectionId == connectionId)
                found.Joined.IsUntracked = true;
        };
    }

    public void Add(CircuitPresence circuit, CircuitTopic joined) => _connections[joined.ConnectionId] = (circuit, joined);

    public void Remove(string connectionId) => _connections.TryRemove(connectionId, out _);
}
