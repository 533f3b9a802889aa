using Akka.Cluster.Tools.PublishSubscribe;
using PresenceTracker.AkkaCluster;

namespace PresenceTracker.Tests.Support;

/// <summary>Records the changes of a topic that arrive through Akka.NET's DistributedPubSub.</summary>
internal sealed class NewsListener : ReceiveActor
{
    private const string MarkerPrefix = "listener-";

    public NewsListener(string topic, ConcurrentQueue<NodeReply.SeenEvent> received)
    {
        Receive<SubscribeAck>(_ => { });
        Receive<PresenceNews>(news =>
        {
            foreach (var change in news.Events)
            {
                received.Enqueue(
                    new NodeReply.SeenEvent(
                        news.Topic,
                        $"{change.Kind}",
                        change.Presence.Key,
                        change.Presence.Ref,
                        $"{change.Reason}",
                        Stopwatch.GetTimestamp()
                    )
                );
            }
        });
        PresenceNews.Subscribe(Context.System, topic, Self);

        // A node's subscriptions spread in order, so a node that has this one has the one above.
        DistributedPubSub.Get(Context.System).Mediator.Tell(new Subscribe($"{MarkerPrefix}{Guid.NewGuid():n}", Self));
    }

    /// <summary>Returns how many of the cluster's listeners this node would publish to.</summary>
    public static async Task<int> CountKnownAsync(ActorSystem system)
    {
        var known = await DistributedPubSub.Get(system).Mediator.Ask<CurrentTopics>(GetTopics.Instance);
        return known.Topics.Count(topic => topic.StartsWith(MarkerPrefix, StringComparison.Ordinal));
    }
}
