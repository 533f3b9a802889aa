using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;
using PresenceTracker.Clients;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.AkkaCluster;

/// <summary>
/// Publishes changes to the actors of an Akka.Cluster. Every tracker reads all changes, but only the oldest live one publishes them, so no
/// subscriber is notified twice: a tracker that joins is always younger, and when the oldest leaves, the next oldest publishes from that
/// change on.
/// </summary>
internal sealed class NewsPublisher(Tracker tracker) : UntypedActor
{
    public const string Name = "presence-news";

    private readonly IActorRef _mediator = DistributedPubSub.Get(Context.System).Mediator;

    // The only messages are the failures of the loops below.
    protected override void OnReceive(object message)
    {
        if (message is Status.Failure { Cause: var cause } && (tracker.HasFailed || cause is not TrackerStoppedException))
            Context.GetLogger().AsLogger().PublishingStopped(cause.Message);
    }

    protected override void PreStart()
    {
        foreach (var shard in Enumerable.Range(0, tracker.Settings.ShardCount))
        {
            tracker.Background.RunLoopAsync("cluster-publishing", () => PublishAsync(shard)).PipeTo(Self);
        }
    }

    private async Task PublishAsync(int shard)
    {
        // Until the node is ready, it may not know of older nodes, and would wrongly choose itself as the publisher.
        await tracker.Ready.ConfigureAwait(false);
        var subscription = await tracker.SubscribeShardAsync(shard, CancellationToken.None).ConfigureAwait(false);
        await using var subscriptionLifetime = subscription.ConfigureAwait(false);
        subscription.TakeSnapshot();
        await foreach (var diff in subscription.ReadAllAsync().ConfigureAwait(false))
        {
            if (IsPublisher())
            {
                foreach (var topic in diff.Topics.Where(topic => !topic.Events.IsEmpty))
                {
                    Publish(topic);
                }
            }
        }
    }

    private void Publish(TopicDiff diff)
    {
        var view = diff.Before;
        foreach (var (events, _) in EventChunks.Of(diff.Events))
        {
            // Apply each chunk separately, so that its count matches the events published so far.
            view = events.Length == diff.Events.Length ? diff.After : view.After(events)!;
            var news = new PresenceNews(diff.Topic, events, new TopicCount(view.KeyCount, view.MetaCount));
            _mediator.Tell(new Publish(PresenceNews.NameOf(diff.Topic), news), ActorRefs.NoSender);
        }
    }

    // One node publishes all topics. Spreading them would cause duplicates whenever a node joins, which subscribers cannot detect.
    private bool IsPublisher()
    {
        var self = tracker.Self;
        var others = tracker.Directory.Staying.Where(node => node.State != MemberState.Down).Select(node => node.Record.Node);
        return !tracker.Lifecycle.Withdrawn.IsCompleted && ActingNode.Choose(others.Append(self)) == self;
    }
}
