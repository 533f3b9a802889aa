using Akka.Cluster.Tools.PublishSubscribe;
using PresenceTracker.Wire;

namespace PresenceTracker.AkkaCluster;

/// <summary>
/// The changes to a topic, published to actors anywhere in an Akka.Cluster, including members without a tracker. Requires
/// <c>presence.cluster.diffs = on</c>. Published with <see cref="DistributedPubSub"/> under the name that <see cref="NameOf"/> returns.
/// </summary>
/// <param name="Events">The changes, in order.</param>
/// <param name="Count">
/// The size of the topic after the changes. Lost messages are not resent, so if a list that you build from the events has a different size,
/// you have missed some.
/// </param>
public sealed record PresenceNews(string Topic, ImmutableArray<PresenceEvent> Events, TopicCount Count)
{
    /// <summary>Returns the <see cref="DistributedPubSub"/> topic name for a presence topic.</summary>
    public static string NameOf(string topic) => $"presence:{topic}";

    /// <summary>
    /// Subscribes an actor to the changes in a topic. Akka.NET's <c>DistributedPubSub</c> confirms with <see cref="SubscribeAck"/>. Use
    /// this method instead of calling <c>DistributedPubSub</c> yourself: it also registers the serializer for these messages, which a
    /// cluster member without a tracker lacks.
    /// </summary>
    /// <param name="system">The subscriber's actor system, which must be a member of the Akka.Cluster.</param>
    public static void Subscribe(ActorSystem system, string topic, IActorRef subscriber)
    {
        PresenceSerializer.Of((ExtendedActorSystem)system);
        DistributedPubSub.Get(system).Mediator.Tell(new Subscribe(NameOf(topic), subscriber));
    }
}
