using System.Runtime.CompilerServices;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Messages;

namespace PresenceTracker;

// Application messages: topics, and channels between nodes. Calls await _runtime.Shards only so that the node's id is confirmed.
public sealed partial class Tracker
{
    /// <summary>Publishes a message to the topic's message subscribers on every node, regardless of who is present in the topic.</summary>
    /// <remarks>
    /// Delivery is at most once. Messages published on this node arrive in call order. Messages are not stored, so later subscribers do not
    /// receive them.
    /// </remarks>
    /// <param name="name">The message name, such as <c>typing</c>.</param>
    /// <param name="json">Any JSON value, as UTF-8. It is copied before this method returns.</param>
    /// <param name="sender">
    /// Identifies the sender, for example by its key. This method does not verify it; the authorizer verifies messages from clients.
    /// </param>
    /// <returns>
    /// A task that completes when the message is queued for local subscribers and for the other nodes. It waits until this node has
    /// joined the cluster, and while the queue for another node is full.
    /// </returns>
    /// <exception cref="LimitExceededException">
    /// The topic, name or sender is empty or too long, the payload exceeds <c>presence.messages.size</c>, or too much data is already
    /// queued for another node or waiting for this node to start.
    /// </exception>
    /// <exception cref="InvalidPayloadException">The payload is not valid JSON, or is nested more than 61 levels deep.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    [OverloadResolutionPriority(1)] // Otherwise a byte[] would bind to the generic overload and be sent as a Base64 string.
    public Task PublishAsync(
        string topic,
        string name,
        ReadOnlyMemory<byte> json,
        string? sender = null,
        CancellationToken cancellationToken = default
    ) => PublishAsync(new TopicMessage(topic, name, json.ToArray(), sender), cancellationToken);

    /// <summary>Publishes a message whose payload is a value serialized with the tracker's JSON options.</summary>
    /// <inheritdoc cref="PublishAsync(string, string, ReadOnlyMemory{byte}, string?, CancellationToken)"/>
    public Task PublishAsync<TPayload>(
        string topic,
        string name,
        TPayload payload,
        string? sender = null,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            var json = SerializePayload(payload);
            return PublishAsync(new TopicMessage(topic, name, json, sender), cancellationToken);
        }
        catch (InvalidPayloadException invalid)
        {
            return Task.FromException(invalid);
        }
    }

    /// <summary>
    /// Publishes a message. Subscribers on this node receive the same instance, so a publisher can recognize its own messages by reference.
    /// </summary>
    /// <inheritdoc cref="PublishAsync(string, string, ReadOnlyMemory{byte}, string?, CancellationToken)"/>
    public async Task PublishAsync(TopicMessage message, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        MessageCheck.Check(message, Settings);
        cancellationToken.ThrowIfCancellationRequested();
        var sent = _earlyMessages.IsOpen ? SendAsync(message) : SendWhenStartedAsync(message);
        await sent.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task<bool> SendWhenStartedAsync(TopicMessage message)
    {
        const int overheadBytes = 600; // The approximate memory of a waiting call.
        return _earlyMessages.Enqueue(StartAsync, cost: message.Payload.Length + overheadBytes);

        async Task<bool> StartAsync()
        {
            await SendAsync(message).ConfigureAwait(false);
            return true;
        }
    }

    private async Task SendAsync(TopicMessage message)
    {
        await _runtime.Shards.ConfigureAwait(false); // It has completed, and throws if the node never started.
        Lifecycle.ThrowIfTerminated();

        var id = (ulong)Random.Shared.NextInt64(1, long.MaxValue); // Identifies this publication on all nodes. 0 means no ID.

        // Queue for other nodes first, so that a rejected message is not delivered locally. The hash selects the nodes with subscribers.
        var content = MessageCodec.Encode(message, id);
        var remoteSend = _runtime.Messages.SendAsync(content, to: null, [LocalGroups.HashOf("", message.Topic)], CancellationToken.None);
        if (remoteSend.IsFaulted)
            await remoteSend.ConfigureAwait(false);

        _runtime.Messages.Deliver(message, id);
        await remoteSend.ConfigureAwait(false);
    }

    /// <summary>Subscribes to the messages published to a topic on any node.</summary>
    /// <returns>
    /// A task that completes when the subscription is active on all nodes. Messages published after that are delivered to it.
    /// </returns>
    /// <exception cref="LimitExceededException"><paramref name="topic"/> is empty or longer than the configured limit.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public Task<MessageSubscription> SubscribeMessagesAsync(string topic, CancellationToken cancellationToken = default) =>
        ListenAsync(topic, handle: null, cancellationToken);

    /// <summary>
    /// Calls a handler for every message that is published to a topic from now on. Unlike <see cref="SubscribeMessagesAsync"/>, it has no
    /// queue, and drops nothing. Use it only to move messages into a queue of your own.
    /// </summary>
    /// <param name="handler">
    /// Runs on the publisher's thread, or on the thread that receives all messages from other nodes. It must be thread-safe and must not
    /// block. Exceptions are logged.
    /// </param>
    /// <returns>Completes when every node knows of the subscription. Dispose the result to end it.</returns>
    /// <inheritdoc cref="SubscribeMessagesAsync" path="/exception"/>
    public async Task<IAsyncDisposable> HandleMessagesAsync(
        string topic,
        Action<TopicMessage> handler,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        return await HandlePublicationsAsync(topic, (message, _) => handler(message), cancellationToken).ConfigureAwait(false);
    }

    /// <param name="handler">Also receives the ID of the publication, the same on all nodes.</param>
    internal async Task<IAsyncDisposable> HandlePublicationsAsync(
        string topic,
        Action<TopicMessage, ulong> handler,
        CancellationToken cancellationToken = default
    )
    {
        return await ListenAsync(topic, Handle, cancellationToken).ConfigureAwait(false);

        void Handle(TopicMessage message, ulong id)
        {
            try
            {
                handler(message, id);
            }
            catch (Exception failure)
            {
                _runtime.Events.Log.MessageHandlerFailed(failure);
            }
        }
    }

    /// <summary>Waits until the messages in transit to and from this node have been delivered.</summary>
    /// <returns>False if a peer is unreachable or did not reply in time.</returns>
    internal async Task<bool> TryFlushMessagesAsync() =>
        (await _runtime.Messages.TellAsync(answer => new DeliveryCommand.Barrier(answer)).ConfigureAwait(false)).IsEmpty;

    /// <param name="handler">Gets the topic and group hashes that may have lost messages; null for all. Must not block or throw.</param>
    internal void OnMessageGap(Action<IReadOnlySet<ulong>?> handler) => _runtime.Messages.MessagesMissed += handler;

    private async Task<MessageSubscription> ListenAsync(
        string topic,
        Action<TopicMessage, ulong>? handle,
        CancellationToken cancellationToken
    )
    {
        Settings.CheckTopic(topic);
        await _runtime.Shards.WaitAsync(cancellationToken).ConfigureAwait(false);
        Lifecycle.ThrowIfTerminated();
        var subscription = new MessageSubscription(topic, _runtime, _runtime.Messages, Settings.MessageSubscriberQueueBytesMax, handle);
        try
        {
            await subscription.Acknowledged.WaitAsync(cancellationToken).ConfigureAwait(false);
            return subscription;
        }
        catch
        {
            await subscription.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Opens a channel for your own messages between nodes, for example to build a backplane.</summary>
    /// <param name="name">The channel name. Use the same name on all nodes that exchange messages.</param>
    /// <exception cref="LimitExceededException"><paramref name="name"/> is empty or longer than 256 bytes.</exception>
    /// <exception cref="InvalidOperationException">The channel is already open on this node.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public async Task<NodeChannel> OpenChannelAsync(string name, CancellationToken cancellationToken = default)
    {
        PresenceSettings.CheckChannel(name);
        await _runtime.Shards.WaitAsync(cancellationToken).ConfigureAwait(false);
        Lifecycle.ThrowIfTerminated();
        return new NodeChannel(name, _runtime, _runtime.Messages);
    }
}
