using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>
/// Watches a set of keys, usually the user ids of friends, and reports which are online (present in any topic). The client renews the
/// subscription after each reconnect. Thread-safe.
/// </summary>
public sealed class FriendsList
{
    // Its Keys subscription holds the watched keys, sends them to the server, and reports back through the internal methods below.
    private readonly Reconciler _reconciler;
    private readonly ObservableStatus<PresenceSubscriptionStatus, HubException> _status;
    private volatile ImmutableSortedSet<string> _online = KeysSubscription.NoKeys;

    internal FriendsList(Reconciler reconciler)
    {
        _reconciler = reconciler;
        _status = new(Events, () => StatusChanged);
    }

    /// <summary>Raised when a key comes online (true) or goes offline (false). <see cref="Online"/> is already up to date.</summary>
    public event Action<string, bool>? Changed;

    /// <summary>
    /// Raised when the server rejects some or all keys, or ends the subscription. Rejected keys appear offline, and the others stay up to
    /// date. <see cref="Status"/> shows whether the client retries.
    /// </summary>
    public event Action<HubException>? Refused;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Error"/> changes.</summary>
    public event Action<PresenceSubscriptionStatus>? StatusChanged;

    /// <summary>An immutable snapshot of the keys that are online. It keeps its last value while the client is disconnected.</summary>
    public ImmutableSortedSet<string> Online => _online;

    /// <summary>An immutable snapshot of the keys that the server rejected individually. They appear offline.</summary>
    public ImmutableSortedSet<string> Rejected => Loop.Read(() => _reconciler.Keys.Rejected);

    /// <summary>Whether the list is up to date, waiting or rejected.</summary>
    public PresenceSubscriptionStatus Status => Loop.Read(() => _status.Status);

    /// <summary>The server's error while <see cref="Status"/> is <c>Retrying</c> or <c>Failed</c>; otherwise null.</summary>
    public HubException? Error => Loop.Read(() => _status.Error);

    private ClientLoop Loop => _reconciler.Loop; // Runs reads and changes under the client's lock.

    private EventQueue Events => Loop.Events;

    /// <summary>Adds keys to the list, without waiting for the server. <see cref="Changed"/> reports those that are online.</summary>
    /// <exception cref="ArgumentException">
    /// A key is null, empty, longer than 256 bytes, not valid Unicode, or <c>__proto__</c>. No key is added.
    /// </exception>
    public void Add(params IEnumerable<string> keys)
    {
        var added = NameLimits.CheckKeys(keys);
        Loop.Post(() => _reconciler.Keys.Change(current => current.Union(added)));
    }

    // The array overloads are for C# 12 and earlier, where only an array can be a params parameter.
    /// <inheritdoc cref="Add(IEnumerable{string})"/>
    public void Add(params string[] keys) => Add(keys.AsEnumerable());

    /// <summary>Removes keys from the friends list and from <see cref="Online"/>, without raising <see cref="Changed"/>.</summary>
    public void Remove(params IEnumerable<string> keys)
    {
        var removed = keys.ToList();
        Loop.Post(() => _reconciler.Keys.Change(current => current.Except(removed)));
    }

    /// <inheritdoc cref="Remove(IEnumerable{string})"/>
    public void Remove(params string[] keys) => Remove(keys.AsEnumerable());

    /// <summary>
    /// Returns the time at which each key was last present in any topic, by this computer's clock. The value is the current time if the key
    /// is online, and null if the server does not know. The keys do not have to be on the friends list.
    /// </summary>
    /// <exception cref="HubException">The server rejected the call. See <c>GetErrorCode</c>.</exception>
    /// <exception cref="InvalidOperationException">The client is not connected, or the connection was lost during the call.</exception>
    public async Task<IReadOnlyDictionary<string, DateTimeOffset?>> LastSeenAsync(params IEnumerable<string> keys)
    {
        string[] all = [.. keys];
        var lastSeen = new Dictionary<string, DateTimeOffset?>(StringComparer.Ordinal);
        for (var offset = 0; offset < all.Length; )
        {
            var batch = WireValues.KeyBatch(all, offset);
            offset += batch.Length;
            var reply = await Loop.Run(() => _reconciler.RequireSession().InvokeAsync("SecondsSinceSeen", [batch])).ConfigureAwait(false);
            var now = Loop.Time.GetLocalNow();
            foreach (var seconds in reply.EnumerateObject())
                lastSeen[seconds.Name] = seconds.Value.ValueKind == JsonValueKind.Null ? null : now.AddSeconds(-seconds.Value.GetInt64());
        }

        return lastSeen;
    }

    /// <inheritdoc cref="LastSeenAsync(IEnumerable{string})"/>
    public Task<IReadOnlyDictionary<string, DateTimeOffset?>> LastSeenAsync(params string[] keys) => LastSeenAsync(keys.AsEnumerable());

    internal void SetStatus(PresenceSubscriptionStatus status, HubException? error) => _status.Set(status, error);

    /// <summary>Removes all other keys from <see cref="Online"/>, without raising events.</summary>
    internal void KeepOnly(ImmutableSortedSet<string> keys) => _online = keys.Intersect(_online);

    internal void SetOnline(ImmutableSortedSet<string> online)
    {
        var before = _online;
        _online = online;
        foreach (var key in online.Except(before).Concat(before.Except(online)))
        {
            var isOnline = online.Contains(key);
            Events.Enqueue(() => Events.Invoke(Changed, handler => handler(key, isOnline)), mergeKey: (this, key));
        }
    }

    internal void RaiseRefused(HubException error) =>
        Events.Enqueue(() => Events.Invoke(Refused, handler => handler(error)), mergeKey: this);
}
