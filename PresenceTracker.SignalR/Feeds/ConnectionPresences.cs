using System.Collections.Concurrent;
using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Feeds;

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

    // Read out of turn too. Small: most connections are in a few topics.
    private readonly ConcurrentDictionary<string, JoinedTopic> _topics = new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);
    private readonly Owner _owner;
    private readonly ConnectionKeys _keys;
    private readonly CancellationTokenSource _end;
    private volatile bool _hasLostSocket;

    /// <param name="time">The clock for the update interval; null for that of the system.</param>
    public ConnectionPresences(Tracker tracker, TopicFeeds feeds, AccessPolicy policy, IPresenceClient client, TimeProvider? time = null)
    {
        (_tracker, _feeds, _client, _time) = (tracker, feeds, client, time ?? TimeProvider.System);
        _owner = Owner.Connection(client.Caller.ConnectionId);
        _keys = new ConnectionKeys(tracker, client);
        _end = CancellationTokenSource.CreateLinkedTokenSource(client.Aborted);
        Session = new ClientSession(feeds.Sessions, client.Caller.ConnectionId, client, policy, Grants);
    }

    /// <summary>The endpoint starts it, and <see cref="CloseAsync"/> ends it.</summary>
    public ClientSession Session { get; }

    /// <summary>
    /// Joins the topic. A connection has one key per topic: joining again with that key updates the meta and resends the state.
    /// </summary>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <returns>The ref of the presence.</returns>
    public Task<string> JoinAsync(string topic, string? key, Meta meta) =>
        ExclusiveAsync(async () =>
        {
            key = KeyToJoin(topic, key);
            using var activity = PresenceActivities.Join(topic);
            var kind = _topics.GetValueOrDefault(topic)?.Follower is CountFeed ? FeedKind.Count : FeedKind.Members;
            return (await EnterAsync(topic, key, meta, kind, accepted: null))!;
        });

    /// <summary>
    /// As Phoenix has it: a join takes the place of the one before, under whatever key that was. A presence under the same key goes on.
    /// </summary>
    /// <param name="key">Null to watch only.</param>
    /// <param name="accepted">Tells the client, before it is sent the state; null if something else does.</param>
    public Task ReplaceAsync(string topic, string? key, Meta meta, FeedKind kind = FeedKind.Members, Func<Task>? accepted = null) =>
        ExclusiveAsync(() => EnterAsync(topic, key, meta, kind, accepted));

    /// <summary>
    /// Switches the connection from the topic's member list to the member count, even if it joins later. Any presence that it has in the
    /// topic is kept.
    /// </summary>
    public Task WatchCountAsync(string topic) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(topic);
            if (_topics.GetValueOrDefault(topic) is not { } joined)
            {
                return await EnterAsync(topic, key: null, Meta.Empty, FeedKind.Count, accepted: null);
            }

            await Session.CheckListAsync(topic, _end.Token);
            var before = joined.Follower;
            joined.Follower = _feeds.NewCount(topic, _client);
            await before.EndAsync();
            joined.Follower.Start();
            return joined.Ref;
        });

    /// <summary>Whether the connection is still present in the topic, and not banned from it. Does not wait for other calls.</summary>
    /// <returns>Null if it only watches the topic, and may go on doing so.</returns>
    public bool? IsListedIn(string topic)
    {
        var key = _topics.GetValueOrDefault(topic)?.Key;
        return Session.IsBannedFrom(topic, key) ? false
            : key is null ? null
            : ListedIn(topic) is not null;
    }

    /// <summary>The connection, which has joined the topic, is present in it from now on; if it is already, this is an update.</summary>
    /// <returns>The ref of the presence.</returns>
    public Task<string> TrackAsync(string topic, string key, Meta meta) =>
        ExclusiveAsync(async () =>
        {
            var joined = TopicOf(topic);
            if (ListedIn(topic) is not null)
            {
                return await UpdateAsync(topic, joined, meta);
            }

            // A client that did not want presences receives them from its first track on.
            if (joined.Follower is NoFeed)
                return (await EnterAsync(topic, key, meta, FeedKind.Members, accepted: null))!;

            var stamped = await Session.CheckJoinAsync(topic, key, meta, _end.Token);
            var tracked = await TrackPresenceAsync(topic, key, stamped);
            _topics[topic] = new JoinedTopic(joined.Follower, key, tracked, stamped) { EnteredAs = _client.Caller, Given = meta };
            return tracked;
        });

    /// <summary>
    /// Publishes the meta now, or if another update was less than the update interval ago, at its end, and then only the last of those
    /// given meanwhile.
    /// </summary>
    /// <returns>The ref of the presence, which is a new one only if the meta has been published.</returns>
    public Task<string> UpdateAsync(string topic, Meta meta) => ExclusiveAsync(() => UpdateAsync(topic, TopicOf(topic), meta));

    /// <summary>The connection is present no more, and still watches.</summary>
    /// <returns>The ref of what has ended; null if there was nothing.</returns>
    public Task<string?> UntrackAsync(string topic) =>
        ExclusiveAsync(async () =>
        {
            var joined = TopicOf(topic);
            if (joined.Key is null)
            {
                return null;
            }

            joined.Pending = null;
            await _tracker.UntrackAsync(topic, joined.Key, _owner);
            _topics[topic] = new JoinedTopic(joined.Follower, key: null, @ref: null, Meta.Empty);
            return joined.Ref;
        });

    public Task LeaveAsync(string topic) => ExclusiveAsync(() => LeaveAsync(topic, TopicOf(topic)));

    /// <summary>As <see cref="LeaveAsync(string)"/>, and nothing if the connection is not in the topic.</summary>
    public Task LeaveIfJoinedAsync(string topic) =>
        ExclusiveAsync(() => _topics.TryGetValue(topic, out var joined) ? LeaveAsync(topic, joined) : Task.FromResult(topic));

    public Task<PresencePayload> ListAsync(string topic) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(topic);
            await _tracker.Ready.WaitAsync(_end.Token);
            await Session.CheckListAsync(topic, _end.Token);
            var state = await _feeds.ListAsync(topic, _client);
            Session.ThrowIfClosedOrBanned(topic, key: null);
            return state;
        });

    /// <summary>Tells something of each of the keys.</summary>
    public Task<IReadOnlyDictionary<string, T>> AskAsync<T>(IReadOnlyCollection<string> keys, Func<string, T> answer) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(keys);
            await Session.CheckKeysAsync(keys, _end.Token);
            await _tracker.Ready.WaitAsync(_end.Token);
            return (IReadOnlyDictionary<string, T>)
                keys.Distinct(StringComparer.Ordinal).ToDictionary(key => key, answer, StringComparer.Ordinal);
        });

    /// <summary>Watches these keys and no others.</summary>
    public Task WatchAsync(IReadOnlyCollection<string> keys) =>
        ExclusiveAsync(async () =>
        {
            ArgumentNullException.ThrowIfNull(keys);
            await Session.CheckKeysAsync(keys, _end.Token);
            await _keys.WatchAsync(keys);
            return keys;
        });

    /// <summary>
    /// The client cannot be reached. Its presences are held as if the connection had ended, and it may come back on the same one.
    /// </summary>
    public void SocketLost()
    {
        _hasLostSocket = true;
        Hold();
    }

    /// <summary>The client is back on the same connection, and listed again, also where the grace was over.</summary>
    public void SocketReturned()
    {
        _hasLostSocket = false;

        // At once: while it waits for the call that is under way, another connection could take its place.
        Session.HasLostSocket = false;
        _ = TrackAgainAsync();
    }

    /// <summary>The connection broke. No call after this has an effect.</summary>
    public async Task CloseAsync()
    {
        await _end.CancelAsync();
        await _calls.EndAsync(() =>
        {
            // Only now that no call of the connection is under way: what is tracked later would count as tracked by a live one.
            Session.Dispose();
            _tracker.ConnectionTimedOut(_client.Caller.ConnectionId, _client.Silence);

            // All at once: one that fails keeps none of the others.
            return Task.WhenAll([
                .. _topics.Values.Select(joined => joined.Follower.EndAsync()),
                .. (_listeners?.Keys ?? []).Select(EndListenerAsync),
                _keys.DisposeAsync().AsTask(),
                EndUserFeedAsync(),
            ]);
        });
    }

    private static PresenceRefusedException NotIn(string topic) =>
        new($"This connection {LegacyFragments.NotJoined} {topic}.", PresenceErrorCode.NotJoined);

    internal static PresenceRefusedException NotPresent() =>
        new("This connection is not present in the topic: it joined without a key, or has left.", PresenceErrorCode.NotJoined);

    /// <returns>The ref of the presence; null if the connection only watches.</returns>
    private async Task<string?> EnterAsync(string topic, string? key, Meta meta, FeedKind kind, Func<Task>? accepted)
    {
        var (before, given) = (_topics.GetValueOrDefault(topic), meta);
        Session.CheckTopics(_topics.Count + (before is null ? 1 : 0));
        if (key is null)
        {
            await Session.CheckListAsync(topic, _end.Token);
        }
        else
        {
            meta = await Session.CheckJoinAsync(topic, key, meta, _end.Token);
        }

        // In this order nobody is listed who cannot be told of the topic, and the state that the client is sent first has the client itself
        // in it.
        ITopicFollower follower = kind switch
        {
            FeedKind.Members => await _feeds.AddAsync(topic, _client, Session),
            FeedKind.Count => _feeds.NewCount(topic, _client),
            _ => NoFeed.Instance,
        };
        var tracked = await TrackedAsync(topic, key, meta, follower);
        var joined = new JoinedTopic(follower, key, tracked, meta) { EnteredAs = _client.Caller, Given = given };
        _topics[topic] = joined;
        if (before is not null)
        {
            try
            {
                await EndAsync(topic, before, before.Key == key ? null : before.Key);
            }
            catch
            {
                await LeaveAsync(topic, joined);
                throw;
            }
        }

        try
        {
            await (accepted?.Invoke() ?? Task.CompletedTask);
        }
        catch
        {
            await LeaveAsync(topic, joined);
            throw;
        }

        follower.Start();
        return joined.Ref;
    }

    /// <returns>The ref of the presence.</returns>
    private async Task<string> TrackPresenceAsync(string topic, string key, Meta meta)
    {
        var tracked = await _feeds.Connections.TrackAsync(topic, key, _owner, meta, _client.LeaveGraceOf(topic, key), _end.Token);

        // A ban that arrived during the join found no presence to remove.
        if (Bans.RefusalOf(_tracker, topic, key) is { } banned)
        {
            await _tracker.UntrackAsync(topic, key, _owner);
            throw banned.ToException();
        }

        return tracked;
    }

    private async Task<string?> TrackedAsync(string topic, string? key, Meta meta, ITopicFollower follower)
    {
        try
        {
            return key is null ? null : await TrackPresenceAsync(topic, key, meta);
        }
        catch
        {
            await follower.EndAsync();
            throw;
        }
    }

    private async Task<string> LeaveAsync(string topic, JoinedTopic joined)
    {
        _topics.TryRemove(topic, out _);
        _ = EndListenerAsync(topic);
        await EndAsync(topic, joined, joined.Key);
        return topic;
    }

    /// <param name="key">Under which the connection is present no more; null if there is none, or it goes on.</param>
    private async Task EndAsync(string topic, JoinedTopic joined, string? key)
    {
        joined.Pending = null;
        try
        {
            // The feed ends first, so that who leaves is not told of it. Others are, however long this client takes for what is being sent
            // to it.
            var ending = joined.Follower.EndAsync();
            try
            {
                await (key is null ? Task.CompletedTask : _tracker.UntrackAsync(topic, key, _owner));
            }
            finally
            {
                await ending;
            }
        }
        catch
        {
            // Clients take a leave for done whatever the answer, so who is still listed is to go with the connection.
            _client.Abort();
            throw;
        }
    }

    /// <returns>
    /// Null if the connection is not present in the topic. Its presence may have been removed without closing the connection.
    /// </returns>
    private JoinedTopic? ListedIn(string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return
            _topics.GetValueOrDefault(topic) is { Key: { } key } joined
            && _tracker.GetByKey(topic, key).Any(presence => presence.IsOwnedBy(_owner.Id))
            ? joined
            : null;
    }

    private JoinedTopic TopicOf(string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return _topics.GetValueOrDefault(topic) ?? throw NotIn(topic);
    }

    private async Task TrackAgainAsync()
    {
        try
        {
            await ExclusiveAsync(async () =>
            {
                // Once more: a call that was under way may have said meanwhile that the socket is lost.
                Session.HasLostSocket = false;
                foreach (var (topic, joined) in _topics.Where(entry => entry.Value.Key is not null))
                {
                    joined.Returned(await TrackPresenceAsync(topic, joined.Key!, joined.Meta));
                }

                return true;
            });
        }
        catch (PresenceException)
        {
            // Nobody waits for the answer. The client is to begin anew.
            _client.Abort();
        }
    }

    private Task<T> ExclusiveAsync<T>(Func<Task<T>> call) =>
        _calls.RunAsync(async () =>
        {
            var epoch = Session.Epoch;
            try
            {
                Session.ThrowIfClosed();
                return await call();
            }
            finally
            {
                Session.CheckAgainIfChanged(epoch);
                if (_hasLostSocket)
                {
                    // The call was made before the socket broke, and what it has tracked would count as tracked by somebody who is there.
                    Hold();
                }
            }
        });

    // Somebody whose socket broke comes back by another connection at times, for which there must be a place.
    private void Hold()
    {
        Session.HasLostSocket = true;
        _tracker.ConnectionTimedOut(_client.Caller.ConnectionId, _client.Silence);
    }
}
