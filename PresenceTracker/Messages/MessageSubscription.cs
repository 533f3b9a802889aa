using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Messages;

/// <summary>
/// A subscription to the messages published to a topic on any node. Delivery is at most once, and in order for each sender. Only one thread
/// may read at a time. Dispose the subscription to cancel it.
/// </summary>
/// <remarks>
/// A slow reader does not delay senders or other readers. Messages that do not fit in its queue (<c>presence.messages.subscriber-queue</c>)
/// are dropped and counted in <see cref="Dropped"/>.
/// </remarks>
public sealed class MessageSubscription : IAsyncDisposable
{
    // The approximate memory of a message, excluding its payload. Counting it also bounds a queue of tiny messages.
    private const int MessageOverheadBytes = 256;

    private readonly Channel<TopicMessage> _messages = Channel.CreateUnbounded<TopicMessage>();
    private readonly MessageExchange _exchange;
    private readonly int _queueBytesMax;
    private readonly CancellationTokenRegistration _stopRegistration;
    private readonly Action<TopicMessage, ulong>? _handle;
    private long _queuedBytes;
    private long _dropped;
    private bool _isDisposed;

    /// <param name="handle">Receives each message and its cluster-wide id in place of the queue; must not throw.</param>
    internal MessageSubscription(
        string topic,
        INodeContext node,
        MessageExchange exchange,
        int queueBytesMax,
        Action<TopicMessage, ulong>? handle = null
    )
    {
        (Topic, _handle) = (topic, handle);
        _exchange = exchange;
        _queueBytesMax = queueBytesMax;
        _exchange.Readers.Add(this);
        Acknowledged = _exchange.Groups.JoinAsync(LocalGroups.HashOf("", topic));
        _stopRegistration = node.WhenTerminated(Fail);
    }

    public string Topic { get; }

    /// <summary>The number of messages dropped because this subscription's queue was full.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>
    /// Returns the messages published since the subscription started. The sequence ends when the subscription is disposed. If you stop
    /// enumerating, a later call continues where you stopped.
    /// </summary>
    /// <remarks>
    /// A host's shutdown does not end the loop before the node has left its cluster, and the host waits for running requests. In a request,
    /// pass a token that includes <c>ApplicationStopping</c>. In a background service, pass its <c>stoppingToken</c>.
    /// </remarks>
    /// <exception cref="OperationCanceledException">The token was canceled. The messages queued by then are returned first.</exception>
    /// <exception cref="TrackerStoppedException">The tracker stopped.</exception>
    public async IAsyncEnumerable<TopicMessage> Messages([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (var message in _messages.Reader.ReadUntilCanceledAsync(cancellationToken).ConfigureAwait(false))
        {
            // Do not drain the queue after disposal. The client may have subscribed again, and would get messages out of order.
            if (Volatile.Read(ref _isDisposed))
                yield break;

            Interlocked.Add(ref _queuedBytes, -CostOf(message));
            yield return message;
        }
    }

    /// <summary>Takes the next message without waiting, for example in a tick loop.</summary>
    /// <returns>False if no message is queued, or the subscription is disposed.</returns>
    public bool TryRead([NotNullWhen(true)] out TopicMessage? message)
    {
        message = null;
        if (Volatile.Read(ref _isDisposed) || !_messages.Reader.TryRead(out message))
            return false;

        Interlocked.Add(ref _queuedBytes, -CostOf(message));
        return true;
    }

    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
            return ValueTask.CompletedTask;

        _stopRegistration.Dispose();
        _exchange.Readers.Remove(this);
        _exchange.Groups.Leave(LocalGroups.HashOf("", Topic));
        _messages.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    /// <summary>Completes when all other nodes have started to send the topic's messages to this node.</summary>
    internal Task Acknowledged { get; }

    /// <returns>False if the message was dropped. An empty queue accepts a message of any size.</returns>
    internal bool Offer(TopicMessage message, ulong id)
    {
        if (_handle is not null)
        {
            _handle(message, id);
            return true;
        }

        var cost = CostOf(message);
        if (Interlocked.Add(ref _queuedBytes, cost) > _queueBytesMax && Interlocked.Read(ref _queuedBytes) > cost)
        {
            Interlocked.Add(ref _queuedBytes, -cost);
            Interlocked.Increment(ref _dropped);
            return false;
        }

        _messages.Writer.TryWrite(message);
        return true;
    }

    private static int CostOf(TopicMessage message) => message.Payload.Length + MessageOverheadBytes;

    private void Fail(Exception cause) => _messages.Writer.TryComplete(cause);
}
