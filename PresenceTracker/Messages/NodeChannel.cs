using System.Runtime.CompilerServices;
using System.Threading.Channels;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Messages;

/// <summary>
/// A named channel for sending your own binary messages between nodes, over the cluster's connections. Delivery is at most once, and in
/// order for each sending node. Only one thread may read at a time. Dispose the channel to close it.
/// </summary>
/// <remarks>
/// A slow reader applies backpressure to the nodes that send to it. If it reads nothing for 2 seconds while 4 MiB are queued, senders stop
/// waiting. New messages are then dropped and counted in <see cref="Dropped"/> until the reader has emptied its queue. Read promptly, and
/// move slow work out of the read loop.
/// </remarks>
public sealed class NodeChannel : IAsyncDisposable
{
    private const int ReportThresholdBytes = 64 * 1024;

    private readonly Channel<NodeMessage> _messages = Channel.CreateUnbounded<NodeMessage>();
    private readonly INodeContext _node;
    private readonly MessageExchange _exchange;
    private readonly CancellationTokenRegistration _stopRegistration;
    private readonly Dictionary<string, int> _groups = new(StringComparer.Ordinal);
    private readonly Lock _countersLock = new();
    private int _unreadBytes;

    // Read, but not yet reported to the delivery actor, which then lets senders send more.
    private int _handledBytes;

    // Still queued, but already reported as handled because the reader stalled.
    private int _releasedBytes;
    private bool _isStalled;
    private long _dropped;
    private volatile bool _isDisposed;

    // When the reader last finished a message, or when its queue last became non-empty.
    private long _lastProgressAt;

    internal NodeChannel(string name, INodeContext node, MessageExchange exchange)
    {
        Name = name;
        _node = node;
        _exchange = exchange;
        if (!_exchange.Channels.TryAdd(name, this))
        {
            throw new InvalidOperationException($"The channel '{name}' is already open on this node.");
        }

        _stopRegistration = node.WhenTerminated(Fail);
        _exchange.Tell(new DeliveryCommand.Opened(this));
    }

    /// <summary>The maximum size of a message in bytes: 40 MiB.</summary>
    public static int MessageBytesMax => 40 * 1024 * 1024;

    /// <summary>The channel name. Nodes exchange messages when they open channels with the same name.</summary>
    public string Name { get; }

    /// <summary>The number of messages dropped because this node did not read them in time.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Sends a message to the other nodes that have opened the channel. This node does not receive it.</summary>
    /// <param name="content">The message. Do not modify the buffer after the call.</param>
    /// <param name="to">The only recipient; null for all nodes.</param>
    /// <returns>
    /// A task that completes when the message is queued for every recipient. It waits until this node has joined the cluster, and while a
    /// recipient's queue is full.
    /// </returns>
    /// <exception cref="LimitExceededException">The message is larger than 40 MiB, or too many sends are already waiting.</exception>
    public Task SendAsync(ReadOnlyMemory<byte> content, NodeId? to = null, CancellationToken cancellationToken = default) =>
        SendAsync(content, to, groups: null, cancellationToken);

    /// <summary>Sends a message to the other nodes that have joined any of the named groups with <c>JoinAsync</c>.</summary>
    /// <inheritdoc cref="SendAsync(ReadOnlyMemory{byte}, NodeId?, CancellationToken)"/>
    public Task SendAsync(ReadOnlyMemory<byte> content, IEnumerable<string> groups, CancellationToken cancellationToken = default) =>
        SendAsync(content, to: null, [.. groups.Select(group => LocalGroups.HashOf(Name, group))], cancellationToken);

    /// <summary>
    /// Adds this node to a named group of recipients on this channel, so that it receives the messages sent to that group. The node stays
    /// in the group until <see cref="Leave"/> has been called once for each join.
    /// </summary>
    /// <returns>
    /// A task that completes when the other nodes know of the join. Messages sent to the group after that reach this node.
    /// </returns>
    public Task JoinAsync(string group)
    {
        lock (_groups)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _groups[group] = _groups.GetValueOrDefault(group) + 1;
            return _exchange.Groups.JoinAsync(LocalGroups.HashOf(Name, group));
        }
    }

    /// <summary>Undoes one call to <see cref="JoinAsync"/>. Does nothing if this node has not joined the group.</summary>
    public void Leave(string group)
    {
        lock (_groups)
        {
            if (_groups.GetValueOrDefault(group) is var members && members == 0)
                return;

            if (members == 1)
                _groups.Remove(group);
            else
                _groups[group] = members - 1;
            _exchange.Groups.Leave(LocalGroups.HashOf(Name, group));
        }
    }

    /// <summary>
    /// Returns the other nodes that have joined the named group with <c>JoinAsync</c>. Waits up to 1 second for newly connected nodes to
    /// report their groups.
    /// </summary>
    public Task<ImmutableArray<NodeId>> FindAsync(string group, CancellationToken cancellationToken = default) =>
        _exchange.TellAsync(members => new DeliveryCommand.Find(LocalGroups.HashOf(Name, group), members)).WaitAsync(cancellationToken);

    /// <summary>
    /// Returns the messages received since the channel was opened, and notifications when a node becomes reachable or unreachable.
    /// </summary>
    /// <inheritdoc cref="MessageSubscription.Messages" path="/remarks|/exception"/>
    public async IAsyncEnumerable<NodeMessage> Messages([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var message in _messages.Reader.ReadUntilCanceledAsync(cancellationToken).ConfigureAwait(false))
        {
            try
            {
                yield return message;
            }
            finally
            {
                // Also runs if the reader stops enumerating after this message.
                Handled(message);
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        lock (_groups)
        {
            _isDisposed = true;
            foreach (var (group, members) in _groups.ToList())
            {
                for (var i = 0; i < members; i++)
                    Leave(group);
            }
        }

        _stopRegistration.Dispose();
        _exchange.Channels.TryRemove(KeyValuePair.Create(Name, this));
        _messages.Writer.TryComplete();
        while (_messages.Reader.TryRead(out _)) { }

        // This includes the message that the reader may be processing.
        int unread;
        lock (_countersLock)
            (unread, _unreadBytes) = (_unreadBytes, 0);
        Interlocked.Add(ref _handledBytes, unread);
        ReportHandled();
        return ValueTask.CompletedTask;
    }

    /// <returns>False if the message was dropped, because the channel is closed or its reader is stalled.</returns>
    internal bool Offer(NodeMessage message)
    {
        lock (_countersLock)
        {
            // The backlog of a stalled reader still uses memory, so keep dropping until the reader has emptied it.
            _isStalled = _isStalled && _messages.Reader.Count > 0;
            if (!_isStalled || message.Kind != NodeMessageKind.Content)
            {
                if (_unreadBytes + _releasedBytes == 0)
                    _lastProgressAt = _node.Clock.GetTimestamp();

                if (!_messages.Writer.TryWrite(message))
                    return false;

                _unreadBytes += message.Content.Length;
                return true;
            }
        }

        Interlocked.Increment(ref _dropped);
        _exchange.Metrics.MessagesUnread(1);
        return false;
    }

    /// <summary>
    /// Stops a stalled reader from blocking senders. If it has read nothing for 2 s, its backlog counts as handled, and new messages
    /// are dropped until it has read that backlog.
    /// </summary>
    /// <returns>The handled bytes that have not been reported to the delivery actor yet.</returns>
    internal int ReleaseIfStalled()
    {
        lock (_countersLock)
        {
            // Collect these even from a healthy reader, because the unreported bytes of many channels add up.
            var handled = Interlocked.Exchange(ref _handledBytes, 0);
            var bytes = _unreadBytes;
            if (bytes == 0 || _node.Clock.GetElapsedTime(_lastProgressAt) < MessageExchange.Options.ReadWaitMax)
                return handled;

            _isStalled = true;
            _releasedBytes += bytes;
            _unreadBytes = 0;
            return handled + bytes;
        }
    }

    private Task SendAsync(ReadOnlyMemory<byte> content, NodeId? to, IReadOnlyList<ulong>? groups, CancellationToken cancellationToken)
    {
        if (content.Length > MessageBytesMax)
            return Task.FromException(Configuration.PresenceSettings.TooLarge("message", content.Length, MessageBytesMax, nameof(content)));

        // The header has room for thousands of groups. Any more count as content, because a receiver drops an oversized message.
        var encoded = MessageCodec.Encode(Name, content, groups);
        return encoded.Length > MessageExchange.Options.MessageBytesMax
            ? Task.FromException(Configuration.PresenceSettings.TooLarge("message", encoded.Length, MessageBytesMax, nameof(groups)))
            : _exchange.SendAsync(encoded, to, groups, cancellationToken);
    }

    // Reports in batches, because one report per message would cost as much as the messages themselves.
    private void Handled(NodeMessage message)
    {
        var bytes = message.Content.Length;
        lock (_countersLock)
        {
            if (_isDisposed)
                return;

            _lastProgressAt = _node.Clock.GetTimestamp();
            if (_releasedBytes > 0)
            {
                _releasedBytes -= bytes;
                return;
            }

            _unreadBytes -= bytes;
        }

        if (Interlocked.Add(ref _handledBytes, bytes) >= ReportThresholdBytes || _isDisposed)
            ReportHandled();
    }

    private void Fail(Exception cause) => _messages.Writer.TryComplete(cause);

    private void ReportHandled()
    {
        if (Interlocked.Exchange(ref _handledBytes, 0) is var bytes and > 0)
            _exchange.Tell(new DeliveryInput.Handled(bytes));
    }
}
