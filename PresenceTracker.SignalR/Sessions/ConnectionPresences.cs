using System.Collections.Concurrent;
using PresenceTracker.Owners;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// The topics that a hub or socket connection has joined, and the keys that it watches. Thread-safe: calls run one at a time.
/// </summary>
/// <remarks>
/// The <see cref="Session"/> authorizes each call, and a rejected call changes nothing. Joins take effect at once. Reads wait until the
/// node is ready, because they would be incomplete.
/// </remarks>
internal sealed partial class ConnectionPresences
{
    private readonly Tracker _tracker;
    private readonly TopicFeeds _feeds;
    private readonly IPresenceClient _client;
    private readonly TimeProvider _time;
    private readonly CallLock _calls = new();

    // Also read outside the call lock. Small, because most connections are in a few topics.
    private readonly ConcurrentDictionary<string, JoinedTopic> _topics = new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);
    private readonly Owner _owner;
    private readonly ConnectionKeys _keys;
    private readonly CancellationTokenSource _end;
    private volatile bool _hasLostSocket;

    /// <param name="time">The clock for the update interval; null for that of the system.</param>
    public ConnectionPresences(
        Tracker tracker,
        SessionRegistry sessions,
        TopicFeeds feeds,
        AccessPolicy policy,
        IPresenceClient client,
        TimeProvider? time = null
    )
    {
        (_tracker, _feeds, _client, _time) = (tracker, feeds, client, time ?? TimeProvider.System);
        _owner = Owner.Connection(client.Caller.ConnectionId);
        _end = CancellationTokenSource.CreateLinkedTokenSource(client.Aborted);
        Session = new ClientSession(sessions, client.Caller.ConnectionId, client, policy, Grants) { PresenceRemoved = OnPresenceRemoved };
        _keys = new ConnectionKeys(tracker, client, Session);
    }

    /// <summary>The endpoint starts it, and <see cref="CloseAsync"/> ends it.</summary>
    public ClientSession Session { get; }

    /// <summary>Whether the connection is still present in the topic, and not banned from it. Does not wait for other calls.</summary>
    /// <returns>Null if it only watches the topic, and may go on doing so.</returns>
    public bool? IsListedIn(string topic)
    {
        var key = _topics.GetValueOrDefault(topic)?.Key;
        return Session.IsBannedFrom(topic, key) ? false
            : key is null ? null
            : FindOwnPresence(topic) is not null;
    }

    public Task<PresencePayload> ListAsync(string topic) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(topic);
            await _tracker.Ready.WaitAsync(_end.Token);
            await Session.CheckListAsync(topic, _end.Token);
            var view = (await Session.LoadHiddenKeysAsync()).Current.Filter(_tracker.List(topic));
            var fields = await _feeds.Enricher.FetchAsync(topic, view.Keys);
            var extras = _client.WantsJoinTimes ? MetaExtras.Since : MetaExtras.None;
            var state = await _client.CreateResultAsync(topic, PhoenixJson.EstimateBytes(view), () =>
                PresencePayload.State(view, fields, extras)
            );
            Session.ThrowIfClosedOrBanned(topic, key: null);
            return state;
        });

    /// <summary>
    /// Looks up a value for each key, if the client may watch them. A key that must appear offline gets the default value.
    /// </summary>
    public Task<IReadOnlyDictionary<string, T>> AskAsync<T>(IReadOnlyCollection<string> keys, Func<string, T> answer) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(keys);
            await Session.CheckKeysAsync(keys, _end.Token);
            await _tracker.Ready.WaitAsync(_end.Token);
            var hidden = (await Session.LoadHiddenKeysAsync()).Current;
            return (IReadOnlyDictionary<string, T>)
                keys.Distinct(StringComparer.Ordinal)
                    .ToDictionary(key => key, key => hidden.Contains(key) ? default! : answer(key), StringComparer.Ordinal);
        });

    /// <summary>Watches these keys and no others.</summary>
    public Task WatchAsync(IReadOnlyCollection<string> keys) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(keys);
            await Session.CheckKeysAsync(keys, _end.Token);
            await _keys.WatchAsync(new WatchedKeys([.. keys]));
            return keys;
        });

    /// <summary>Applies the rate limit to a call that otherwise runs outside the call lock.</summary>
    public Task EnforceCallRateLimitAsync() =>
        ExclusiveAsync(() =>
        {
            Session.EnforceCallRateLimit();
            return Task.FromResult(true);
        });

    /// <summary>Starts the leave grace because the socket has broken. With stateful reconnect, the connection can still resume.</summary>
    public void SocketLost()
    {
        _hasLostSocket = true;
        StartLeaveGrace();
    }

    /// <summary>The connection has resumed. Lists its presences again, even after the leave grace, unless they were removed.</summary>
    public void SocketReturned()
    {
        _hasLostSocket = false;

        // Set before waiting for the current call, or another connection of the user could take this one's place under
        // ConnectionsPerKeyMax.
        Session.HasLostSocket = false;
        _tracker.Background.Observe(nameof(ConnectionPresences), TrackAgainAsync());
    }

    /// <summary>The connection broke. No call after this has an effect.</summary>
    public async Task CloseAsync()
    {
        await _end.CancelAsync();
        await _calls.EndAsync(() =>
        {
            // After the last call, because a later track would mark the connection as alive again.
            Session.Dispose();
            _tracker.ConnectionTimedOut(_client.Caller.ConnectionId, _client.Silence);

            // Concurrently, so that one failure does not leave the others running.
            return Task.WhenAll([
                .. _topics.Values.Select(joined => joined.Follower.EndAsync()),
                .. (_listeners?.Keys ?? []).Select(EndListenerAsync),
                _keys.DisposeAsync().AsTask(),
                EndUserFeedAsync(),
                _views?.CloseAsync() ?? Task.CompletedTask,
            ]);
        });
    }

    private static PresenceRefusedException NotJoined(string topic) =>
        new($"This connection {LegacyFragments.NotJoined} {topic}.", PresenceErrorCode.NotJoined);

    internal static PresenceRefusedException NotPresent() =>
        new("This connection is not present in the topic: it joined without a key, or has left.", PresenceErrorCode.NotJoined);

    /// <returns>
    /// Null if the connection is not present in the topic. Its presence may have been removed without closing the connection.
    /// </returns>
    private JoinedTopic? FindOwnPresence(string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return
            _topics.GetValueOrDefault(topic) is { Key: { } key } joined
            && _tracker.GetAllByKey(topic, key).Exists(presence => presence.IsOwnedBy(_owner.Id))
            ? joined
            : null;
    }

    private JoinedTopic TopicOf(string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return _topics.GetValueOrDefault(topic) ?? throw NotJoined(topic);
    }

    private void OnPresenceRemoved(string topic)
    {
        if (_topics.TryGetValue(topic, out var joined))
            _tracker.Background.Observe(nameof(ConnectionPresences), MarkRemovedAsync(topic, joined));
    }

    private async Task MarkRemovedAsync(string topic, JoinedTopic joined)
    {
        try
        {
            // The removal may concern an earlier join, such as one that the connection itself has left.
            await _calls.RunAsync(() => Task.FromResult(joined.IsRemoved = FindOwnPresence(topic) is null));
        }
        catch (PresenceRefusedException)
        {
            // The connection has ended.
        }
    }

    private async Task TrackAgainAsync()
    {
        try
        {
            await ExclusiveAsync(async () =>
            {
                // A call that was in progress may have set it again.
                Session.HasLostSocket = false;
                foreach (var (topic, joined) in _topics.Where(entry => entry.Value is { Key: not null, IsRemoved: false }))
                {
                    joined.Ref = await TrackPresenceAsync(topic, joined.Key!, joined.Meta, joined.IsInvisible);
                }

                return true;
            });
        }
        catch (Exception failure) when (failure is PresenceException or OperationCanceledException)
        {
            // No caller would receive the error, so make the client reconnect.
            _client.Abort();
        }
    }

    private Task<T> ExclusiveAsync<T>(Func<Task<T>> call) =>
        _calls.RunAsync(async () =>
        {
            var authorizationVersion = Session.AuthorizationVersion;
            try
            {
                Session.ThrowIfClosed();
                return await call();
            }
            finally
            {
                Session.RecheckAccessIfChangedSince(authorizationVersion);
                if (_hasLostSocket)
                {
                    // The socket broke during the call, and anything that it tracked has marked the connection as alive again.
                    StartLeaveGrace();
                }
            }
        });

    // The user may return on a new connection, so this one must not count toward their limits.
    private void StartLeaveGrace()
    {
        Session.HasLostSocket = true;
        _tracker.ConnectionTimedOut(_client.Caller.ConnectionId, _client.Silence);
    }
}
