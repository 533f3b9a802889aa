using PresenceTracker.Owners;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Gateway;

/// <summary>
/// The messages that local actors can send to <see cref="PresenceTrackerExtension.Gateway"/>. The gateway replies to the sender as
/// documented on each message. On failure, it replies with <see cref="Akka.Actor.Status.Failure"/> and the exception that the corresponding
/// <see cref="Tracker"/> method would throw.
/// </summary>
public abstract record TrackerMessage
{
    private TrackerMessage() { }

    /// <summary>Adds a presence, which lists a key (usually a user id) in a topic. The reply is a <see cref="TrackResult"/>.</summary>
    /// <param name="Owner">Null makes the sender the owner, so the presence is removed when that actor stops.</param>
    public sealed record Track(string Topic, string Key, Meta? Meta = null, Owner? Owner = null) : TrackerMessage;

    /// <summary>
    /// Adds a presence, or updates its metadata if the same owner (by default, the sending actor) already tracks that key in the topic. The
    /// reply is a <see cref="TrackResult"/>.
    /// </summary>
    /// <param name="Owner">Null means the sender.</param>
    public sealed record TrackOrUpdate(string Topic, string Key, Meta? Meta = null, Owner? Owner = null) : TrackerMessage;

    /// <summary>Replaces the metadata (meta) of a presence. The reply is a <see cref="TrackResult"/>.</summary>
    /// <param name="Owner">Null means the sender.</param>
    public sealed record Update(string Topic, string Key, Meta Meta, Owner? Owner = null) : TrackerMessage;

    /// <summary>Like <see cref="Track"/>, with a meta that is serialized with the tracker's JSON options.</summary>
    public sealed record Track<TMeta>(string Topic, string Key, TMeta Meta, Owner? Owner = null) : TrackerMessage, ITypedWrite
    {
        Task<TrackResult> ITypedWrite.WriteAsync(Tracker tracker, Owner owner) => tracker.TrackAsync(Topic, Key, owner, Meta);
    }

    /// <summary>Like <see cref="TrackOrUpdate"/>, with a meta that is serialized with the tracker's JSON options.</summary>
    public sealed record TrackOrUpdate<TMeta>(string Topic, string Key, TMeta Meta, Owner? Owner = null) : TrackerMessage, ITypedWrite
    {
        Task<TrackResult> ITypedWrite.WriteAsync(Tracker tracker, Owner owner) => tracker.TrackOrUpdateAsync(Topic, Key, owner, Meta);
    }

    /// <summary>Like <see cref="Update"/>, with a meta that is serialized with the tracker's JSON options.</summary>
    public sealed record Update<TMeta>(string Topic, string Key, TMeta Meta, Owner? Owner = null) : TrackerMessage, ITypedWrite
    {
        Task<TrackResult> ITypedWrite.WriteAsync(Tracker tracker, Owner owner) => tracker.UpdateAsync(Topic, Key, owner, Meta);
    }

    /// <summary>Removes a presence. The reply is a <see cref="TrackResult"/>.</summary>
    /// <param name="Owner">Null means the sender.</param>
    public sealed record Untrack(string Topic, string Key, Owner? Owner = null) : TrackerMessage;

    /// <summary>Lists the presences in a topic. The reply is a <see cref="TopicView"/>.</summary>
    public sealed record List(string Topic) : TrackerMessage;

    /// <summary>
    /// Subscribes the sender to a topic until it stops or unsubscribes. The reply is a <see cref="TopicView"/>, followed by a
    /// <see cref="TopicDiff"/> for each change. Subscribing to the same topic again has no effect.
    /// </summary>
    /// <remarks>
    /// <para>Delivery pauses while the subscriber has 64 unprocessed diffs in its mailbox. If the subscription's queue overflows in the
    /// meantime, the subscriber receives one diff to the current state.</para>
    /// <para>A remote actor is rejected with <see cref="Errors.RemoteOwnerException"/>. It must use the tracker in its own actor
    /// system.</para>
    /// </remarks>
    public sealed record Subscribe(string Topic) : TrackerMessage;

    /// <summary>Cancels the sender's subscription to the topic. There is no reply.</summary>
    public sealed record Unsubscribe(string Topic) : TrackerMessage;

    /// <summary>Publishes a message to the topic's message subscribers on every node. There is no reply unless it fails.</summary>
    /// <param name="Name">The message name, such as <c>typing</c>.</param>
    /// <param name="Payload">The payload, which is serialized with the tracker's JSON options.</param>
    /// <param name="Sender">Identifies the sender, for example by its key.</param>
    public sealed record Publish(string Topic, string Name, object? Payload = null, string? Sender = null) : TrackerMessage;

    /// <summary>
    /// Subscribes the sender to a topic's messages until it stops or unsubscribes. The gateway echoes this message once the subscription is
    /// active on all nodes, and then sends each <see cref="Messages.TopicMessage"/>. If the subscription's queue overflows, messages are
    /// dropped.
    /// </summary>
    public sealed record SubscribeMessages(string Topic) : TrackerMessage;

    /// <summary>Cancels the sender's subscription to the topic's messages. There is no reply.</summary>
    public sealed record UnsubscribeMessages(string Topic) : TrackerMessage;
}
