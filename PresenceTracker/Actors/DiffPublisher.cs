using Akka.Event;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;
using static PresenceTracker.Subscriptions.PublisherMessages;

namespace PresenceTracker.Actors;

/// <summary>
/// Passes the shards' changes to the subscriptions of topics, shards and keys, so that the shards need not do it. Each subscription has a
/// bounded queue. When the queue is full, the publisher skips the subscription until its reader asks for the current state.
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
        Receive<UnsubscribeAll>(message => End(message.Subscription));
        Receive<Watch>(message => Begin(message.Subscription));
        Receive<Unwatch>(message => End(message.Subscription));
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

        // Raise Refreshed first, so that the application invalidates its caches before a subscriber sees the diff.
        _runtime.Events.RaiseRefreshed(message.Changes);
        _runtime.Events.RaiseRemovals(message.Changes);
        _runtime.Logins.OnPublished(message.Changes);
        foreach (var diff in message.Changes.Diffs)
        {
            if (_byTopic.TryGetValue(diff.Topic, out var subscriptions))
            {
                Publish(diff, subscriptions);
            }
        }

        if (_shardSubscriptions.Count > 0 && !message.Changes.Diffs.IsEmpty)
            PublishToShards(message);
        if (_keys.Subscriptions.Count > 0)
            PublishToKeys(message);
    }

    private void PublishToShards(ShardBatch message)
    {
        var diffs = new ShardDiff(message.Changes.Diffs, _runtime.Clock.GetUtcNow());
        foreach (
            var lagging in _shardSubscriptions
                .Where(subscription => subscription.Shard == message.Shard && !subscription.Offer(diffs))
                .ToList()
        )
        {
            _runtime.Metrics.SubscriberLagged();
            _shardSubscriptions.Remove(lagging);
        }
    }

    private void PublishToKeys(ShardBatch message)
    {
        foreach (
            var (lagging, _) in _keys
                .Apply(message.Shard, message.Changes.Version, message.Keys)
                .Where(change => !change.Subscription.Offer(change.Diff))
                .ToList()
        )
        {
            _runtime.Metrics.SubscriberLagged();
            _keys.Remove(lagging);
        }
    }

    private void Publish(TopicDiff diff, List<Subscription> subscriptions)
    {
        // Iterates backwards, because a lagging subscription is removed from the list.
        for (var i = subscriptions.Count - 1; i >= 0; i--)
        {
            if (subscriptions[i].Offer(diff))
                continue;

            _runtime.Metrics.SubscriberLagged();
            Remove(subscriptions[i]);
        }
    }

    private void Fail(ShardStaysDown down)
    {
        _failedShard = down.Shard;
        foreach (
            var subscription in _byTopic
                .Values.SelectMany(subscriptions => subscriptions)
                .Where(subscription => StableHash.ShardOf(subscription.Topic, _runtime.Settings.ShardCount) == down.Shard)
                .ToList()
        )
        {
            subscription.Fail(new ShardUnavailableException(down.Shard, cause: null));
            End(subscription);
        }

        foreach (var subscription in _shardSubscriptions.Where(subscription => subscription.Shard == down.Shard).ToList())
        {
            subscription.Fail(new ShardUnavailableException(down.Shard, cause: null));
            End(subscription);
        }

        // Any watched key may have been in this shard, so all key subscriptions fail.
        foreach (var subscription in _keys.Subscriptions.ToList())
        {
            subscription.Fail(new ShardUnavailableException(down.Shard, cause: null));
            End(subscription);
        }
    }

    private void End(Subscription subscription)
    {
        Remove(subscription);
        _runtime.Gauges.SubscriptionEnded(subscription);
    }

    private void Remove(Subscription subscription)
    {
        if (
            _byTopic.TryGetValue(subscription.Topic, out var subscriptions)
            && subscriptions.Remove(subscription)
            && subscriptions.Count == 0
        )
        {
            _byTopic.Remove(subscription.Topic);
        }
    }

    private void End(ShardSubscription subscription)
    {
        _shardSubscriptions.Remove(subscription);
        _runtime.Gauges.SubscriptionEnded(subscription);
    }

    private void End(KeySubscription subscription)
    {
        _keys.Remove(subscription);
        _runtime.Gauges.SubscriptionEnded(subscription);
    }
}
