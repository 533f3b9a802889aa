using Akka.Cluster.Tools.PublishSubscribe;
using PresenceTracker.AkkaCluster;

namespace PresenceTracker.Tests.Support;

/// <summary>Records the changes of a topic that arrive through Akka.NET's DistributedPubSub.</summary>
internal sealed class NewsListener : ReceiveActor
{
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
    }
}
