using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

// Joining and leaving. The calls of each protocol only describe a JoinRequest, and ApplyAsync executes it. A topic's follower is the object
// that sends its list or its counts to this connection.
internal sealed partial class ConnectionPresences
{
    // Separate from the topics, so that the application's events continue if the connection leaves or joins that topic.
    private volatile UserFeed? _userFeed;

    /// <summary>Replaces what the connection has in the topic. A presence under the same key continues.</summary>
    public Task JoinAsync(JoinRequest request) => ExclusiveAsync(() => ApplyAsync(request));

    /// <summary>Joins as a hub connection, which has one key per topic and keeps its choice of receiving only counts.</summary>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <returns>The ref of the presence.</returns>
    public Task<string> JoinAsync(string topic, string? key, Meta meta, CallOrigin origin = CallOrigin.Client) =>
        ExclusiveAsync(async () =>
        {
            key = KeyToJoin(topic, key);
            FeedKind? feed =
                origin == CallOrigin.ServerTracking ? null
                : _topics.GetValueOrDefault(topic)?.Follower is ViewSender ? FeedKind.Count
                : FeedKind.Members;
            return (await ApplyAsync(new(topic, key, meta, feed) { Origin = origin }))!;
        });

    /// <summary>Joins as a hub connection that receives neither the topic's list nor its counts.</summary>
    /// <inheritdoc cref="JoinAsync(string, string?, Meta, CallOrigin)"/>
    public Task<string> JoinWithoutListAsync(string topic, string? key, Meta meta, CallOrigin origin) =>
        ExclusiveAsync(async () => (await ApplyAsync(new(topic, KeyToJoin(topic, key), meta, FeedKind.None) { Origin = origin }))!);

    /// <summary>Handles Supabase's <c>track</c>: the first one in a channel is a join, and later ones are updates.</summary>
    public Task JoinOrUpdateAsync(string topic, string key, Meta meta) =>
        ExclusiveAsync(async () =>
            FindOwnPresence(topic) is { } joined
                ? await UpdateAsync(topic, joined, meta)
                : await ApplyAsync(new(topic, key, meta, TopicOf(topic).Follower is NoFeed ? FeedKind.Members : null))
        );

    /// <summary>Lists the connection under its user id, if it has one, and subscribes the application's callbacks.</summary>
    /// <param name="subscribe">Null if there are no callbacks.</param>
    public Task TrackUserAsync(string topic, Func<TopicFeed, FeedSubscriber>? subscribe) =>
        ExclusiveAsync(async () =>
        {
            var key = _client.Caller.UserId;
            if (key is not null)
            {
                // The hub's OnConnectedAsync may have set a meta already.
                var meta = _topics.GetValueOrDefault(topic)?.ClientMeta ?? Meta.Empty;
                await ApplyAsync(new(topic, KeyToJoin(topic, key), meta, Feed: null) { Origin = CallOrigin.ServerTracking });
            }
            else if (subscribe is not null)
            {
                await Session.CheckListAsync(topic, _end.Token);
            }

            if (subscribe is not null)
            {
                await Session.LoadHiddenKeysAsync();
                var subscriber = subscribe(await _feeds.AcquireAsync(topic));
                _userFeed = new UserFeed(topic, key, subscriber);
                subscriber.Start();
            }

            return topic;
        });

    /// <summary>Ends the connection's presence. It keeps watching the topic.</summary>
    /// <returns>The ref of the presence; null if there was none.</returns>
    public Task<string?> UntrackAsync(string topic) =>
        ExclusiveAsync(async () =>
        {
            var joined = TopicOf(topic);
            if (joined.Key is null)
                return null;

            joined.CancelUpdate();
            await _tracker.UntrackAsync(topic, joined.Key, _owner);
            _topics[topic] = new JoinedTopic(joined.Follower, key: null, @ref: null, Meta.Empty);
            return joined.Ref;
        });

    public Task LeaveAsync(string topic, CallOrigin origin = CallOrigin.Client) =>
        ExclusiveAsync(async () =>
        {
            var joined = TopicOf(topic);
            if (!IsReadOnlyFor(joined, origin))
                return await LeaveAsync(topic, joined);

            await (IsSubscribed(topic, joined) ? UnsubscribeAsync(topic, joined) : throw TrackedByServer(topic));
            return topic;
        });

    public Task LeaveIfJoinedAsync(string topic) =>
        ExclusiveAsync(() => _topics.TryGetValue(topic, out var joined) ? LeaveAsync(topic, joined) : Task.FromResult(topic));

    /// <summary>Leaves every topic without the leave grace.</summary>
    public Task LeaveAllAsync() => Task.WhenAll(_topics.Keys.Select(LeaveIfJoinedAsync));

    private static bool IsReadOnlyFor(JoinedTopic? joined, CallOrigin origin) =>
        joined?.IsServerTracked == true && origin == CallOrigin.Client;

    private static PresenceRefusedException TrackedByServer(string topic) =>
        new($"The server tracks this connection in {topic}, so the client cannot change its presence there.");

    /// <returns>The ref of the presence; null if the connection only watches.</returns>
    private async Task<string?> ApplyAsync(JoinRequest request)
    {
        var topic = request.Topic;
        ArgumentNullException.ThrowIfNull(topic);
        using var activity = request.Key is null ? null : PresenceActivities.Join(topic);
        var before = _topics.GetValueOrDefault(topic);
        Session.CheckTopics(_topics.Count + (before is null ? 1 : 0));
        if (IsReadOnlyFor(before, request.Origin))
        {
            if (request.Key is not null && (before!.IsRemoved || !request.Meta.StructurallyEquals(Meta.Empty)))
                throw TrackedByServer(topic);
            request = request with { Key = null, KeepsPresence = true };
        }

        var meta = await AuthorizeAsync(request, before);

        if (request.Feed is not (null or FeedKind.None))
            await Session.LoadHiddenKeysAsync();

        // Subscribe, track, then start: a client that cannot subscribe is never listed, and its first state contains itself.
        var follower = request.Feed is { } kind ? await NewFollowerAsync(topic, kind) : null;
        JoinedTopic joined;
        try
        {
            joined = request.KeepsPresence && before is not null ? before : await NewPresenceAsync(request, meta, before);
        }
        catch when (follower is not null)
        {
            await follower.EndAsync();
            throw;
        }

        var replaced = follower is null ? NoFeed.Instance : joined.Follower;
        joined.Follower = follower ?? joined.Follower;
        _topics[topic] = joined;
        try
        {
            await EndAsync(topic, replaced, before?.Key == joined.Key ? null : before?.Key);
            if (request.Confirm is null)
                follower?.Start();
            else
                await request.Confirm(joined.Follower);
            return joined.Ref;
        }
        catch
        {
            await LeaveAsync(topic, joined);
            throw;
        }
    }

    /// <returns>The meta with the trusted fields that the authorizer adds.</returns>
    private async Task<Meta> AuthorizeAsync(JoinRequest request, JoinedTopic? before)
    {
        _tracker.Settings.CheckTopic(request.Topic);
        _tracker.Settings.CheckMeta(request.Meta);
        if (request.Key is not null)
            _tracker.Settings.CheckKey(request.Key);

        // An authorizer may allow the key only so that the server can track it, which must not let the client read.
        if (request.Feed is not null && (request.Key is null || before?.IsServerTracked == true))
            await Session.CheckListAsync(request.Topic, _end.Token);

        return request.Key is null
            ? request.Meta
            : await Session.CheckJoinAsync(
                request.Topic,
                request.Key,
                request.Meta,
                request.Origin == CallOrigin.ServerTracking,
                _end.Token
            );
    }

    private async Task<ITopicFollower> NewFollowerAsync(string topic, FeedKind kind) =>
        kind switch
        {
            FeedKind.Members => new ListSubscriber(await _feeds.AcquireAsync(topic), _client, Session.Outbox, Session.HiddenKeys),
            FeedKind.Count => new ViewSender(id: null, ViewQuery.ForCounts([topic]), Session.HiddenKeys, _feeds, _client, Session.Outbox),
            _ => NoFeed.Instance,
        };

    /// <summary>Tracks the requested presence, if any. The result still has the previous follower.</summary>
    private async Task<JoinedTopic> NewPresenceAsync(JoinRequest request, Meta meta, JoinedTopic? before)
    {
        var key = request.Key;
        var isServerTracked = key is not null && (request.Origin == CallOrigin.ServerTracking || before?.IsServerTracked == true);
        var (joinedBy, wasInvisible) = before is not null && before.Key == key ? (before.JoinedBy, before.IsInvisible) : (null, false);
        var isInvisible =
            key is not null
            && await Session.IsInvisibleAsync(() => CallerOf(joinedBy, isServerTracked), request.Topic, key, wasInvisible, _end.Token);
        var tracked = key is null ? null : await TrackPresenceAsync(request.Topic, key, meta, isInvisible);
        before?.CancelUpdate();
        return new JoinedTopic(before?.Follower ?? NoFeed.Instance, key, tracked, meta)
        {
            JoinedBy = _client.Caller,
            ClientMeta = request.Meta,
            IsInvisible = isInvisible,
            IsServerTracked = isServerTracked,
            HasClientJoined = isServerTracked ? before?.HasClientJoined == true : key is not null,
        };
    }

    private Task<string> TrackPresenceAsync(string topic, string key, Meta meta, bool isInvisible) =>
        Session.Registry.Connections.TrackAsync(
            Session,
            new TrackRequest(topic, key, _owner, meta, _client.LeaveGraceOf(topic, key)) { IsInvisible = isInvisible },
            _end.Token
        );

    private async Task<string> LeaveAsync(string topic, JoinedTopic joined)
    {
        _topics.TryRemove(topic, out _);
        _ = EndListenerAsync(topic);
        joined.CancelUpdate();
        await EndAsync(topic, joined.Follower, joined.Key);
        return topic;
    }

    /// <param name="key">The key to untrack; null if there is none.</param>
    private async Task EndAsync(string topic, ITopicFollower follower, string? key)
    {
        try
        {
            // The follower ends first, so that the client does not receive its own leave. Others do not wait for its current write.
            await Task.WhenAll(follower.EndAsync(), key is null ? Task.CompletedTask : _tracker.UntrackAsync(topic, key, _owner));
        }
        catch
        {
            // Clients consider a leave done whatever the reply, so the presence has to end with the connection.
            _client.Abort();
            throw;
        }
    }

    private bool IsSubscribed(string topic, JoinedTopic joined) => joined.Follower is not NoFeed || _listeners?.ContainsKey(topic) == true;

    /// <summary>Stops sending the topic's presences and messages, and keeps the connection's presence.</summary>
    private Task UnsubscribeAsync(string topic, JoinedTopic joined)
    {
        var follower = joined.Follower;
        (joined.Follower, joined.HasClientJoined) = (NoFeed.Instance, false);
        return Task.WhenAll(follower.EndAsync(), EndListenerAsync(topic));
    }

    private Task EndUserFeedAsync() => Interlocked.Exchange(ref _userFeed, null)?.Subscriber.EndAsync() ?? Task.CompletedTask;

    /// <summary>Resolves the default key, and checks that the connection is not in the topic under another one.</summary>
    private string KeyToJoin(string topic, string? key)
    {
        ArgumentNullException.ThrowIfNull(topic);
        key ??= _client.Caller.UserId
            ?? throw new PresenceRefusedException($"The argument {LegacyFragments.NoUser}.", PresenceErrorCode.Unauthenticated);
        if (_topics.GetValueOrDefault(topic) is not { Key: { } other } joined || other == key)
            return key;

        // The client may not be meant to know a key that the server chose.
        var current = joined.IsServerTracked ? "another key" : other;
        throw new PresenceRefusedException(
            $"This connection has joined {topic} as {current}. Leave the topic before you join as {key}.",
            PresenceErrorCode.AlreadyJoined
        );
    }

    /// <param name="Key">The key that was authorized for server tracking; null if the client needs list access instead.</param>
    private sealed record UserFeed(string Topic, string? Key, FeedSubscriber Subscriber);
}
