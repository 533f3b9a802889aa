using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Subscribes to a topic's messages once for all clients of this node, and puts each into their send queues. Thread-safe.
/// </summary>
internal sealed class MessageFeeds(Tracker tracker, SendBudget budget)
{
    private readonly Dictionary<string, Feed> _feeds = new(StringComparer.Ordinal);

    /// <summary>Subscribes the node to the topic. The listener receives nothing until it is started, and must be ended.</summary>
    public MessageListener Add(string topic, Outbox outbox, IMessageSink sink)
    {
        lock (_feeds)
        {
            if (!_feeds.TryGetValue(topic, out var feed))
                _feeds[topic] = feed = new Feed(tracker, topic, budget);
            feed.References++;
            return new MessageListener(this, feed, outbox, sink);
        }
    }

    public void Release(Feed feed)
    {
        lock (_feeds)
        {
            if (--feed.References > 0)
                return;

            _feeds.Remove(feed.Topic);
        }

        tracker.Background.Observe(nameof(MessageFeeds), feed.EndAsync());
    }

    internal sealed class Feed
    {
        private readonly SendBudget _budget;
        private readonly Task<IAsyncDisposable> _subscribing;

        public Feed(Tracker tracker, string topic, SendBudget budget)
        {
            (Topic, _budget) = (topic, budget);
            _subscribing = tracker.HandleMessagesAsync(topic, Deliver);
        }

        public string Topic { get; }

        public Task Ready => _subscribing;

        public MemberSet<MessageListener> Listeners { get; } = new();

        /// <summary>The number of listeners, including those that have not started.</summary>
        public int References { get; set; }

        public async Task EndAsync()
        {
            await Ready.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_subscribing.IsCompletedSuccessfully)
                await _subscribing.Result.DisposeAsync();
        }

        private void Deliver(TopicMessage message)
        {
            var shared = new SharedMessage(message);
            foreach (var listener in Listeners.All)
            {
                listener.Offer(shared);
            }

            _budget.FreeMemoryIfFull();
        }
    }
}
