using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Subscriptions;

/// <summary>The messages of the actor that passes diffs to subscriptions.</summary>
internal static class PublisherMessages
{
    /// <summary>The changes that a shard made in one batch.</summary>
    /// <param name="Keys">The keys that have joined or left the shard, each with whether it is present now.</param>
    public sealed record ShardBatch(int Shard, ChangeBatch Changes, IReadOnlyList<(string Key, bool IsPresent)> Keys);

    /// <summary>A topic's snapshot for a subscription. The shard sends it, so that it is ordered with the shard's diffs.</summary>
    public sealed record Subscribed(Subscription Subscription, TopicView View);

    /// <summary>A whole shard's snapshot for a subscription. The shard sends it, so that it is ordered with the shard's diffs.</summary>
    public sealed record SubscribedAll(ShardSubscription Subscription, ImmutableDictionary<string, TopicView> Topics);

    /// <summary>Starts or restarts reporting which of the keys are online.</summary>
    public sealed record Watch(KeySubscription Subscription);

    public sealed record Unsubscribe(ISubscription Subscription);

    /// <summary>The shard will publish nothing more, so the subscriptions that depend on it fail.</summary>
    public sealed record ShardStaysDown(int Shard);
}
