using PresenceTracker.Messages;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>Subscribes to a topic's messages once for all clients of this node, and queues each for them. Thread-safe.</summary>
internal sealed class MessageFeeds(Tracker tracker, SendBudget budget, PresenceHubOptions options)
{
    // The names that the typing indicators and cursors of our clients use.
    private const string Typing = "typing";
    private const string Cursor = "presence-cursor";

    private readonly SharedByKey<string, Feed> _feeds = new();
    private readonly EarlyMessages _early = new();
    private readonly HashSet<string> _replaceable = new(options.ReplaceableMessages, StringComparer.Ordinal);

    // After a mass join, a slow peer causes a report for each topic, so a report must not search all feeds. Topics can share a hash.
    private readonly Dictionary<ulong, Feed[]> _byGroup = [];

    /// <summary>Whether a message with this name is withheld from clients to whom its sender appears offline.</summary>
    public bool RevealsSender(string name) => name is Typing or Cursor || options.WithholdHiddenMessages;

    /// <summary>Lets messages reach their listeners once the node has enforced its bans. Call it once.</summary>
    public async Task StartAsync()
    {
        await tracker.BansEnforced.ConfigureAwait(false);
        if (!_early.Release())
            ReportPossibleGap(groups: null);
    }

    /// <summary>Subscribes the node to the topic. The listener receives nothing until it is started, and must be ended.</summary>
    public MessageListener Add(string topic, Outbox outbox, HiddenKeysSource hiddenKeys, IMessageSink sink) =>
        new(this, _feeds.Acquire(topic, () => StartFeed(topic)), outbox, hiddenKeys, sink);

    public void Release(Feed feed)
    {
        if (!_feeds.Release(feed.Topic, feed))
            return;

        lock (_byGroup)
        {
            if (_byGroup.Remove(feed.Group, out var feeds) && feeds.Length > 1)
                _byGroup[feed.Group] = Array.FindAll(feeds, other => other != feed);
        }

        tracker.Background.Observe(nameof(MessageFeeds), feed.EndAsync());
    }

    /// <param name="groups">The hashes (<see cref="Feed.Group"/>) of the topics that may have lost messages; null for all topics.</param>
    public void ReportPossibleGap(IReadOnlySet<ulong>? groups)
    {
        foreach (var listener in (groups?.SelectMany(FeedsOf) ?? _feeds.All).SelectMany(feed => feed.Listeners.All))
            listener.ReportPossibleGap();
    }

    private Feed StartFeed(string topic)
    {
        var feed = new Feed(tracker, topic, OnMessage);
        lock (_byGroup)
            _byGroup[feed.Group] = [.. FeedsOf(feed.Group), feed];
        return feed;
    }

    private Feed[] FeedsOf(ulong group)
    {
        lock (_byGroup)
            return _byGroup.GetValueOrDefault(group, []);
    }

    private void OnMessage(Feed feed, TopicMessage message, ulong id)
    {
        if (_early.IsReleased || !TryHold(feed, message, id))
            Deliver(feed, message, id);
    }

    // A method of its own, so that only a starting node allocates the closure.
    private bool TryHold(Feed feed, TopicMessage message, ulong id) =>
        _early.TryHold(message.Payload.Length, () => Deliver(feed, message, id));

    private void Deliver(Feed feed, TopicMessage message, ulong id)
    {
        var sender = RevealsSender(message.Name) ? message.Sender : null;
        if (sender is not null && tracker.ListInvisible(feed.Topic).Contains(sender) && !tracker.List(feed.Topic).Contains(sender))
            return;

        var shared = new SharedMessage(message, id) { IsReplaceable = _replaceable.Contains(message.Name) };
        foreach (var listener in feed.Listeners.All)
        {
            if (sender is null || !listener.Hides(sender))
                listener.Offer(shared);
        }

        budget.FreeMemoryIfFull();
    }

    internal sealed class Feed
    {
        public Feed(Tracker tracker, string topic, Action<Feed, TopicMessage, ulong> deliver)
        {
            (Topic, Group) = (topic, LocalGroups.HashOf("", topic));
            Subscription = tracker.HandlePublicationsAsync(topic, (message, id) => deliver(this, message, id));
        }

        public string Topic { get; }

        public ulong Group { get; }

        public Task<IAsyncDisposable> Subscription { get; }

        public MemberSet<MessageListener> Listeners { get; } = new();

        public async Task EndAsync()
        {
            await ((Task)Subscription).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Subscription.IsCompletedSuccessfully)
                await Subscription.Result.DisposeAsync().ConfigureAwait(false);
        }
    }
}
