using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Opens and closes a client's views: live queries for some keys of a topic, a page of it, or the counts of many topics.</summary>
/// <remarks>The session keeps each view's state in a <c>Slot</c>. For a <c>WatchCall</c>, it calls back in this order: <c>Plan</c> checks
/// the limits, <c>AuthorizeAsync</c> decides what to omit, and <c>OpenAsync</c> creates the sender of the view's results.</remarks>
internal sealed class ConnectionViews(ClientSession session, TopicFeeds feeds, IViewClient client)
{
    private const int IdLengthMax = 64;

    /// <summary>Opens a view, or replaces its query.</summary>
    /// <exception cref="PresenceException">The query was rejected. The previous view stays in place.</exception>
    public Task WatchAsync(string id, ViewQuery query, CallOrigin origin = CallOrigin.Client)
    {
        ArgumentNullException.ThrowIfNull(id);
        ArgumentNullException.ThrowIfNull(query);
        if (id.Length is 0 or > IdLengthMax)
            throw new LimitExceededException("view id", $"{id.Length} characters", $"1 to {IdLengthMax} characters", "the parameter id");

        query.CheckNames(feeds.Tracker.Settings);
        query = feeds.Resolve(query); // Fills in the server's defaults for sorting and grouping.
        session.Limits.TakeCall(); // This and the next line throw if the client exceeds a rate limit.
        session.Limits.TakeCountedTopics(query.Topics.Length);
        var source = new FeedSource((attempt, token) => OpenAsync(id, query, attempt.Answer, token))
        {
            Authorize = (attempt, token) => AuthorizeAsync(query, origin, attempt, token),
            Query = query,
            Topics = query.Topics,
        };
        var spec = new SubscriptionSpec(query.Topic) { List = source, ReportEnded = reason => client.ReportViewClosedAsync(id, reason) };
        return session.CallAsync(new(SlotKind.View, id), new WatchCall(spec, query));
    }

    /// <summary>Does nothing if there is no such view.</summary>
    public Task UnwatchAsync(string id) =>
        session.CallAsync(new(SlotKind.View, id ?? throw new ArgumentNullException(nameof(id))), new UnsubscribeCall());

    // Returns the topics or keys that the view must omit, or throws if all of it is denied. A null Topic means counts of many topics.
    private async Task<AuthorizerAnswer> AuthorizeAsync(ViewQuery query, CallOrigin origin, Attempt attempt, CancellationToken token)
    {
        var requester = session.Requester.WithTopicFromServer(origin == CallOrigin.Application);
        if (query.Topic is null)
            return new() { Omitted = await session.Policy.FindUnlistableAsync(requester, query.Topics, token).ConfigureAwait(false) };

        if (await session.Policy.CheckListAsync(requester, query.Topic, token).ConfigureAwait(false) is not { } refusal)
            return AuthorizerAnswer.Empty;

        // A client that may not list the topic may still be allowed to watch single keys. Ask the authorizer which of them to omit.
        return refusal.Scope == GrantScope.WatchedKeysOnly && query.Kind == ViewKind.Keys
            ? await session.RejectedKeys.FindAsync(query.Keys, attempt, token).ConfigureAwait(false)
            : throw refusal.ToException();
    }

    // This runs before the replaced view ends, so scrolling keeps the node's subscription to the topic (its feed) and its sort index.
    private async Task<ITopicFollower> OpenAsync(string id, ViewQuery query, AuthorizerAnswer answer, CancellationToken token)
    {
        var allowed =
            answer.Omitted.IsEmpty ? query
            : query.Topic is null ? query.WithTopics([.. query.Topics.Except(answer.Omitted.Keys)])
            : query.WithKeys([.. query.Keys.Except(answer.Omitted.Keys)]);
        var sender = new ViewSender(id, allowed, session.HiddenKeys, feeds, client, session.Outbox);
        await sender.ConnectAsync(token).ConfigureAwait(false);
        session.AddViewBytes(query.Bytes); // Counts toward the connection's memory limit until the view ends.
        feeds.Metrics.ViewOpened();
        return new OpenView(sender, session, feeds.Metrics, query.Bytes);
    }

    private sealed class OpenView(ViewSender sender, ClientSession session, FeedMetrics metrics, long bytes) : ITopicFollower
    {
        public void Start() => sender.Start();

        public Task EndAsync()
        {
            session.AddViewBytes(-bytes);
            metrics.ViewClosed();
            return sender.EndAsync();
        }
    }

    private sealed record WatchCall(SubscriptionSpec Spec, ViewQuery Query) : SubscribeCall(Spec)
    {
        public override Change Plan(Slot slot)
        {
            var (options, items) = (slot.Core.Rules.Options, Sum(view => view.ItemsMax));
            SessionLimits.CheckCount("views of a connection", Sum(_ => 1), options.ViewsMax, nameof(PresenceHubOptions.ViewsMax));
            SessionLimits.CheckCount("keys of a view", Query.Keys.Length, options.KeysMax, nameof(PresenceHubOptions.KeysMax));
            SessionLimits.CheckCount("keys, page rows and topics in all views", items, options.ViewKeysMax, nameof(options.ViewKeysMax));

            // The keys that are hidden from this client can use half of the limit, so at least a quarter is left for the send queue.
            var (bytes, bytesMax) = (Sum(view => view.Bytes), options.ConnectionQueueBytesMax / 4);
            return bytes <= bytesMax
                ? base.Plan(slot)
                : throw new PresenceRefusedException(
                    $"This connection's views would use {bytes} bytes, which exceeds the limit of {bytesMax} "
                        + "(a quarter of the option ConnectionQueueBytesMax).",
                    PresenceErrorCode.LimitExceeded
                );

            long Sum(Func<ViewQuery, long> measure) => // Over this query and the connection's other views, without the one it replaces.
                measure(Query) + SumOfOthers(slot, other => other?.List?.Query is { } view ? measure(view) : 0);
        }
    }
}
