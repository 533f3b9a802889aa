using System.Diagnostics;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Turns the calls of a hub or socket connection about topics into calls of its session, which holds all their state. Thread-safe. Joins
/// take effect at once. Reads wait until the node is ready, because they would be incomplete.
/// </summary>
/// <remarks>
/// The session keeps each subscription in a slot. In an <c>Attempt</c>, it authorizes a call and runs the call's <c>FeedSource</c> to open
/// a feed, which sends the topic's list, count or messages to the client. The resulting <c>Grant</c> is the subscription now in effect.
/// </remarks>
internal sealed class ConnectionPresences(SessionRegistry sessions, TopicFeeds feeds, AccessPolicy policy, IPresenceClient client)
{
    private ConnectionKeys? _keys;

    /// <summary>The endpoint starts it, and <see cref="CloseAsync"/> ends it.</summary>
    public ClientSession Session { get; } = new(sessions, client.Caller.ConnectionId, client, policy);

    public ConnectionKeys Keys => LazyInitializer.EnsureInitialized(ref _keys, () => new(Session, Client));

    public ConnectionViews Views => new(Session, feeds, (IViewClient)Client);

    private IPresenceClient Client => (IPresenceClient)Session.Client;

    private Tracker Tracker => Session.Tracker;

    /// <summary>Joins the topic or, without a key, only watches it. Replaces the connection's subscription to that topic.</summary>
    public async Task<Grant> JoinAsync(JoinCall request)
    {
        Validate(request.Topic, request.Key, request.Meta);
        using var activity = request.Key is null ? null : PresenceActivities.Source.StartActivity("presence.join", ActivityKind.Server);
        activity?.SetTag("presence.topic", request.Topic);
        var list = new FeedSource((attempt, _) => OpenListAsync(attempt, attempt.Change.Next!.JoinedWith!.Value));
        var call = request with { List = request.Feed == FeedKind.None ? null : list };
        return (Grant)(await CallAsync(request.Topic, call).ConfigureAwait(false))!;
    }

    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <param name="origin">With <c>ServerTracking</c>, the client is unaware of the join, so it keeps its feed (a null kind).</param>
    /// <returns>The ref (version id) of the presence.</returns>
    public async Task<string> JoinAsync(
        string topic,
        string? key,
        Meta meta,
        CallOrigin origin = CallOrigin.Client,
        FeedKind? feed = FeedKind.Members
    )
    {
        key ??= Client.Caller.UserId
            ?? throw new PresenceRefusedException(
                Session.Requester.IsAnonymous ? "The argument 'key' is null: give one, or sign in." : StandardPresenceAuthorizer.NoUserId,
                PresenceErrorCode.Unauthenticated
            );
        var call = new JoinCall(topic, key, meta, origin == CallOrigin.ServerTracking ? null : feed) { Origin = origin };
        return (await JoinAsync(call).ConfigureAwait(false)).Ref!;
    }

    /// <summary>Supabase's <c>track</c>: a join or an update. <paramref name="addsList"/> also sends the list, if none is sent.</summary>
    public Task TrackAsync(string topic, string key, Meta meta, bool addsList)
    {
        Validate(topic, key, meta);
        return CallAsync(topic, new TrackCall(key, meta, addsList ? new((attempt, _) => OpenListAsync(attempt, FeedKind.Members)) : null));
    }

    /// <summary>Lists the connection under its user id, if it has one, and subscribes the application's callbacks.</summary>
    /// <param name="subscribe">Null if there are no callbacks.</param>
    public async Task<ITopicFollower?> TrackUserAsync(string topic, Func<TopicFeed, FeedSubscriber>? subscribe)
    {
        // The hub's OnConnectedAsync may have set a meta already.
        var (key, meta) = (Client.Caller.UserId, GrantOf(topic)?.Spec.Meta ?? Meta.Empty);
        var joined = key is null
            ? null
            : await JoinAsync(new(topic, key, meta, Feed: null) { Origin = CallOrigin.ServerTracking }).ConfigureAwait(false);
        if (subscribe is null)
            return null;

        // The callbacks get their own slot (Reader), so they continue if the client leaves or joins the topic. If the join also allowed
        // reading, the authorizer is not asked again, unless the session's count of access changes (Epoch) has risen since.
        var list = new FeedSource(async (_, _) => subscribe(await feeds.AcquireAsync(topic).ConfigureAwait(false)));
        var spec = new SubscriptionSpec(topic)
        {
            Key = key,
            IsServerTracked = true,
            IsNamedByServer = true,
            List = list,
            ReportEnded = static _ => Task.CompletedTask,
        };
        var call = new SubscribeCall(spec) { AuthorizedIn = joined is { Answer.JoinGrantsRead: true } ? joined.Epoch : null };
        return ((Grant)(await Session.CallAsync(new(SlotKind.Reader, topic), call).ConfigureAwait(false))!).List;
    }

    /// <summary>Publishes the meta now, or at the end of the update interval if no later update replaces it.</summary>
    /// <returns>The ref of the presence, which is a new one only if the meta has been published.</returns>
    public async Task<string> UpdateAsync(string topic, Meta meta, CallOrigin origin = CallOrigin.Client)
    {
        Tracker.Settings.CheckMeta(meta);
        return ((Grant)(await CallAsync(topic, new UpdateCall(meta) { Origin = origin }).ConfigureAwait(false))!).Ref!;
    }

    public Task LeaveAsync(string topic, CallOrigin origin = CallOrigin.Client) => CallAsync(topic, new LeaveCall { Origin = origin });

    public Task<PresencePayload> ListAsync(string topic, CallOrigin origin = CallOrigin.Client) => ReadAsync(topic, origin, async view =>
        {
            var fields = await feeds.Enricher.FetchAsync(topic, view.Keys).ConfigureAwait(false);
            return await Client
                .CreateResultAsync(topic, PhoenixJson.EstimateBytes(view), () => PresencePayload.State(view, fields, Client.Extras))
                .ConfigureAwait(false);
        });

    /// <summary>Reads the topic once, if the client may list it.</summary>
    /// <param name="read">Receives the topic without the client's hidden keys. It can run more than once.</param>
    public async Task<T> ReadAsync<T>(string topic, CallOrigin origin, Func<TopicView, Task<T>> read)
    {
        Session.Limits.TakeCall();
        return (T)(await CallAsync(topic, new RequestCall(topic, AuthorizeAsync, Reads: true, ReadVisibleAsync)).ConfigureAwait(false))!;

        async Task<object?> AuthorizeAsync(Grant? _, CancellationToken token)
        {
            var requester = Session.Requester.WithTopicFromServer(origin == CallOrigin.Application);
            (await Session.Policy.CheckListAsync(requester, topic, token).ConfigureAwait(false))?.Throw();
            return null;
        }

        async Task<object?> ReadVisibleAsync(CancellationToken token)
        {
            await Tracker.Ready.WaitAsync(token).ConfigureAwait(false);
            return await read(Session.HiddenKeys.Current.Filter(Tracker.List(topic))).ConfigureAwait(false);
        }
    }

    // Serialized here and not by the tracker, because the rate limit needs the size first.
    public async Task SendAsync<TPayload>(string topic, string name, TPayload payload, CallOrigin origin = CallOrigin.Client)
    {
        try
        {
            var json = Tracker.SerializePayload(payload);
            await new MessageSend(Session, topic, name, json) { IsNamedByServer = origin == CallOrigin.Application }
                .RunAsync()
                .ConfigureAwait(false);
        }
        finally
        {
            await Session.Pacer.PauseIfDueAsync().ConfigureAwait(false);
        }
    }

    public async Task ListenAsync(string topic, IMessageSink sink, CallOrigin origin = CallOrigin.Client)
    {
        Validate(topic, key: null, Meta.Empty);
        var source = new FeedSource(
            (_, _) => Task.FromResult<ITopicFollower>(Session.Registry.Messages.Add(topic, Session.Outbox, Session.HiddenKeys, sink))
        );
        var grant = (Grant)(await CallAsync(topic, new ListenCall(source) { Origin = origin }).ConfigureAwait(false))!;
        await ((MessageListener)grant.Messages!).Ready.WaitAsync(Client.Aborted).ConfigureAwait(false);
    }

    public Task<object?> CallAsync(string topic, SessionCall call) => Session.CallAsync(SlotId.OfTopic(topic), call);

    public Grant? GrantOf(string topic) => Session.Driver.GrantOf(SlotId.OfTopic(topic));

    /// <summary>Opens the topic's list or counts. The feed is silent for a client that may only publish.</summary>
    public async Task<ITopicFollower> OpenListAsync(Attempt attempt, FeedKind kind)
    {
        if (attempt.Answer.ReadRefusal is not null || kind == FeedKind.None)
            return NoFeed.Instance;

        var topic = attempt.Slot.Id.Name;
        return kind == FeedKind.Members
            ? new ListSubscriber(await feeds.AcquireAsync(topic).ConfigureAwait(false), Client, Session.Outbox, Session.HiddenKeys)
            : new ViewSender(id: null, ViewQuery.ForCounts([topic]), Session.HiddenKeys, feeds, Client, Session.Outbox);
    }

    /// <summary>The client has a new token. Reauthorizes its subscriptions, and applies the token's fields to its metas.</summary>
    public async Task IdentityChangedAsync()
    {
        Session.Identify();
        await Session.WhenSettledAsync().WaitAsync(Client.Aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The connection has ended. Nothing is written to it after the task has completed.</summary>
    public Task CloseAsync()
    {
        Session.Dispose();
        return Session.WhenSettledAsync();
    }

    // The limits come before the authorizer, so that a client cannot overload the application.
    private void Validate(string topic, string? key, Meta meta)
    {
        ArgumentNullException.ThrowIfNull(topic);
        Tracker.Settings.CheckTopic(topic);
        Tracker.Settings.CheckMeta(meta);
        if (key is not null)
            Tracker.Settings.CheckKey(key);
    }
}
