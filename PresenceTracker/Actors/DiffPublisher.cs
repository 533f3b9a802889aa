using Akka.Event;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;
using static PresenceTracker.Subscriptions.PublisherMessages;

namespace PresenceTracker.Actors;

/// <summary>
/// Passes the changes of the shards (each holds some of the topics) to subscriptions to a topic, a whole shard or a set of keys. If a
/// subscription's queue is full (it lags), it is removed here. Its consumer later asks for the current state, which calls Begin again.
/// </summary>
internal sealed class DiffPublisher : ReceiveActor
{
    private readonly Dictionary<string, List<Subscription>> _byTopic = new(StringComparer.Ordinal);
    private readonly HashSet<ShardSubscription> _shardSubscriptions = [];
    private readonly WatchedKeys _keys;
    private readonly NodeRuntime _runtime;
    private int? _failedShard;
    private long _batchCount;

    public DiffPublisher(NodeRuntime runtime)
    {
        _runtime = runtime;
        runtime.Events.Log = Context.GetLogger().AsLogger();
        _keys = new WatchedKeys(runtime.Views);
        Receive<ShardBatch>(Publish);
        Receive<Subscribed>(Begin);
        Receive<Unsubscribe>(message => End(message.Subscription));
        Receive<SubscribedAll>(Begin);
        Receive<Watch>(message => Begin(message.Subscription));
        Receive<ShardStaysDown>(Fail);

        // Only batches are counted, because no other message causes work for another actor.
        Receive<IdleProbe>(probe => probe.Reply(_batchCount));
    }

    private void Begin(Subscribed message)
    {
        var subscription = message.Subscription;
        if (subscription.IsDisposed)
        {
            return;
        }

        if (!_byTopic.TryGetValue(subscription.Topic, out var subscriptions))
        {
            _byTopic[subscription.Topic] = subscriptions = [];
        }

        subscription.Begin(message.View);
        subscriptions.Add(subscription);
        _runtime.Gauges.SubscriptionBegan(subscription);
    }

    private void Begin(SubscribedAll message)
    {
        var subscription = message.Subscription;
        if (!subscription.IsDisposed)
        {
            subscription.Begin(new ShardState(message.Topics, _runtime.Clock.GetUtcNow()));
            _shardSubscriptions.Add(subscription);
            _runtime.Gauges.SubscriptionBegan(subscription);
        }
    }

    private void Begin(KeySubscription subscription)
    {
        if (subscription.IsDisposed)
        {
            return;
        }

        if (_failedShard is { } shard)
        {
            subscription.Fail(new ShardUnavailableException(shard, cause: null));
            return;
        }

        subscription.Begin(_keys.Add(subscription));
        _runtime.Gauges.SubscriptionBegan(subscription);
    }

    private void Publish(ShardBatch message)
    {
        _batchCount++;

        // Refreshed tells the application to drop the data that it caches for a presence. Raise it before a subscriber sees the diff.
        _runtime.Events.RaiseRefreshed(message.Changes);
        _runtime.Events.RaiseRemovals(message.Changes);
        _runtime.Logins.OnPublished(message.Changes);
        _runtime.Rooms.OnPublished(message.Changes);
        foreach (var diff in message.Changes.Diffs)
        {
            if (_byTopic.TryGetValue(diff.Topic, out var subscriptions))
            {
                // Iterates backwards, because a lagging subscription is removed from the list.
                for (var i = subscriptions.Count - 1; i >= 0; i--)
                    Offer(subscriptions[i], diff);
            }
        }

        if (_shardSubscriptions.Count > 0 && !message.Changes.Diffs.IsEmpty)
            PublishToShards(message);
        if (_keys.Subscriptions.Count > 0)
            PublishToKeys(message);
    }

    private void PublishToShards(ShardBatch message)
    {
        var diff = new ShardDiff(message.Changes.Diffs, _runtime.Clock.GetUtcNow());

        // A HashSet allows the removal of a lagging subscription during the loop.
        foreach (var subscription in _shardSubscriptions.Where(subscription => subscription.Shard == message.Shard))
            Offer(subscription, diff);
    }

    private void PublishToKeys(ShardBatch message)
    {
        foreach (var (subscription, diff) in _keys.Apply(message.Shard, message.Changes.Version, message.Keys))
            Offer(subscription, diff);
    }

    private void Offer<TState, TDiff>(Subscriptions.Subscription<TState, TDiff> subscription, TDiff diff)
        where TState : class
        where TDiff : class
    {
        if (subscription.Offer(diff))
            return;

        _runtime.Metrics.SubscriberLagged();
        Remove(subscription);
    }

    private void Fail(ShardStaysDown down)
    {
        _failedShard = down.Shard;
        var ofTopics = _byTopic.Where(topic => _runtime.ShardOf(topic.Key) == down.Shard);
        ISubscription[] affected =
        [
            .. ofTopics.SelectMany(topic => topic.Value),
            .. _shardSubscriptions.Where(subscription => subscription.Shard == down.Shard),
            // Any watched key may have been in this shard, so all key subscriptions fail.
            .. _keys.Subscriptions,
        ];
        foreach (var subscription in affected)
        {
            subscription.Fail(new ShardUnavailableException(down.Shard, cause: null));
            End(subscription);
        }
    }

    private void End(ISubscription subscription)
    {
        Remove(subscription);
        _runtime.Gauges.SubscriptionEnded(subscription);
    }

    private void Remove(ISubscription subscription)
    {
        switch (subscription)
        {
            case Subscription ofTopic when _byTopic.TryGetValue(ofTopic.Topic, out var subscriptions):
                if (subscriptions.Remove(ofTopic) && subscriptions.Count == 0)
                    _byTopic.Remove(ofTopic.Topic);
                break;
            case ShardSubscription ofShard:
                _shardSubscriptions.Remove(ofShard);
                break;
            case KeySubscription ofKeys:
                _keys.Remove(ofKeys);
                break;
        }
    }
}
