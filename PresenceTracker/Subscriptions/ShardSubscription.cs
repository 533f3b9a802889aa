namespace PresenceTracker.Subscriptions;

/// <summary>A subscription to all topics of one shard.</summary>
internal sealed class ShardSubscription(int shard, SubscriptionSource source, IActorRef actor) : Subscription<ShardState, ShardDiff>(source)
{
    public int Shard { get; } = shard;

    internal override void Request() => actor.Tell(new SubscribeAllCall(this), ActorRefs.NoSender);

    private protected override void Unsubscribe() => Publisher.Tell(new PublisherMessages.UnsubscribeAll(this), ActorRefs.NoSender);

    private protected override ShardDiff Between(ShardState before, ShardState after) =>
        new(
            [
                .. before
                    .Topics.Keys.Union(after.Topics.Keys, StringComparer.Ordinal)
                    .Select(topic =>
                        TopicDiff.Between(
                            before.Topics.GetValueOrDefault(topic) ?? TopicView.Empty(topic),
                            after.Topics.GetValueOrDefault(topic) ?? TopicView.Empty(topic)
                        )
                    )
                    .Where(diff => !diff.Events.IsEmpty),
            ],
            after.At
        );

    private protected override ShardState After(ShardState before, ShardDiff diff)
    {
        var after = before.Topics.ToBuilder();
        foreach (var topic in diff.Topics)
        {
            if (topic.After.MetaCount == 0)
            {
                after.Remove(topic.Topic);
            }
            else
            {
                after[topic.Topic] = topic.After;
            }
        }

        return new ShardState(after.ToImmutable(), diff.At);
    }

    private protected override bool IsEmpty(ShardDiff diff) => diff.Topics.All(topic => topic.Events.IsEmpty);
}
