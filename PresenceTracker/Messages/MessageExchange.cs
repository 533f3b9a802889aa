using System.Collections.Concurrent;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Messages;

/// <summary>Connects the senders and readers of application messages on this node with the delivery actor. Thread-safe.</summary>
/// <remarks>
/// That actor runs <see cref="DeliveryCore"/> (the core), which exchanges messages with the other nodes (peers). Readers subscribe to a
/// topic, or open a channel (a named stream between nodes). A group is the hash of a topic or of a channel's group name. A send completes
/// at once, but waits for the actor until the node knows its peers (has joined), while the queues are full, and while the node stops.
/// </remarks>
internal sealed class MessageExchange
{
    // The approximate memory of a message in a mailbox, excluding its content.
    private const int MessageOverheadBytes = 256;

    private readonly INodeContext _node;
    private readonly int _waitingBytesMax;
    private long _mailboxBytes;
    private long _queuedBytes;
    private volatile bool _hasPeers;
    private volatile bool _hasPublished;
    private volatile bool _isDraining;
    private volatile bool _hasDrained;
    private volatile IReadOnlyList<NodeId> _brokenLinks = [];

    public MessageExchange(INodeContext node, PresenceMetrics metrics, int waitingBytesMax)
    {
        (_node, _waitingBytesMax) = (node, waitingBytesMax);
        Metrics = metrics;
        Groups = new LocalGroups(this);
    }

    /// <summary>Raised by the delivery actor with the groups that may have missed messages, or with null for all.</summary>
    public event Action<IReadOnlySet<ulong>?>? MessagesMissed;

    public static DeliveryOptions Options { get; } = new();

    public PresenceMetrics Metrics { get; }

    public TopicReaders Readers { get; } = new();

    public LocalGroups Groups { get; }

    public ConcurrentDictionary<string, NodeChannel> Channels { get; } = new(StringComparer.Ordinal);

    /// <summary>The bytes in the delivery actor's mailbox, plus those queued for the slowest peer.</summary>
    public long QueuedBytes => Interlocked.Read(ref _mailboxBytes) + Interlocked.Read(ref _queuedBytes);

    public bool HasJoined
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="DeliveryCore.BrokenLinks"/>
    public IReadOnlyList<NodeId> BrokenLinks => _brokenLinks;

    /// <summary>Queues a message for other nodes.</summary>
    /// <param name="to">The only node to get it; null for all.</param>
    /// <param name="groups">Only nodes with members of any of these get it; null for all.</param>
    public Task SendAsync(byte[] content, NodeId? to, IReadOnlyList<ulong>? groups, CancellationToken cancellationToken)
    {
        // A node without peers skips the send, except for its first message to groups (_hasPublished is still false). From that one, the
        // core learns that a peer that it meets later may have missed messages.
        var hasJoined = HasJoined;
        if (hasJoined && !_hasPeers && to is null && (_hasPublished || groups is null))
            return Task.CompletedTask;
        if (_hasDrained)
            return Task.FromException(Stopping());
        if (!hasJoined && QueuedBytes >= _waitingBytesMax)
            return Task.FromException(QueueFull());

        var cost = content.Length + MessageOverheadBytes;
        Interlocked.Add(ref _mailboxBytes, cost);
        if (!hasJoined || _isDraining || QueuedBytes > Options.QueueBytesMax)
        {
            return TellAsync(answer => new DeliveryCommand.Send(content, to, groups, cost, answer)).WaitAsync(cancellationToken);
        }

        Tell(new DeliveryCommand.Send(content, to, groups, cost, null));

        // A drain that began just now may have overtaken the message.
        return _isDraining ? Task.FromException(Stopping()) : Task.CompletedTask;
    }

    public void Tell(object command) => _node.TellUnlessTerminated(Part.Delivery, command);

    /// <summary>Sends a command to the delivery actor and awaits its answer. Fails when the node stops, so that no caller hangs.</summary>
    /// <returns>For <c>Find</c>, the peers in the group. For <c>Barrier</c> (a flush), those that did not confirm it. Else empty.</returns>
    public async Task<ImmutableArray<NodeId>> TellAsync(Func<TaskCompletionSource<ImmutableArray<NodeId>>, object> command)
    {
        var answer = new TaskCompletionSource<ImmutableArray<NodeId>>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stopRegistration = _node.WhenTerminated(cause => answer.TrySetException(cause));
        Tell(command(answer));

        // Do not resume in the caller's context. The task can be shared, and the first caller may be an actor that stops.
        return await answer.Task.ConfigureAwait(false);
    }

    /// <summary>The drain of a stopping node: waits a limited time for peers to acknowledge its messages. Later sends fail.</summary>
    public async Task DrainAsync()
    {
        _isDraining = true;

        // DeliveryCore has its own deadline, but the actor system's clock may be one that a test has stopped.
        var timeout = Options.DrainWaitMax + (2 * Options.TickInterval);
        Task drained = TellAsync(answer => new DeliveryCommand.Drain(answer)).WaitAsync(timeout, _node.SystemClock);
        await drained.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Records that a message has left the mailbox. Only the delivery actor calls this.</summary>
    public void OnDequeued(int cost) => Interlocked.Add(ref _mailboxBytes, -cost);

    /// <summary>Makes the state of the core visible to other threads. Only the delivery actor calls this.</summary>
    public void Publish(DeliveryCore core)
    {
        Interlocked.Exchange(ref _queuedBytes, core.QueuedBytes);
        _hasPeers = core.HasPeers;
        _hasPublished = core.HasPublished;
        _hasDrained = core.HasDrained;
        _brokenLinks = core.BrokenLinks;
    }

    public void ReportMissed(ImmutableArray<ulong>? groups) => MessagesMissed?.Invoke(groups?.ToHashSet());

    /// <summary>Delivers a message to this node's subscribers, and counts the copies dropped because of full queues.</summary>
    public void Deliver(TopicMessage message, ulong id)
    {
        var dropped = Readers.Deliver(message.WithJsonOptions(_node.Json?.Options ?? ApplicationJson.Options), id);
        if (dropped > 0)
            Metrics.MessagesUnread(dropped);
    }

    /// <summary>Notifies every open channel that a peer has become reachable or unreachable.</summary>
    public void Offer(NodeMessage message)
    {
        foreach (var channel in Channels.Values)
        {
            channel.Offer(message);
        }
    }

    /// <summary>Creates the exception for a send that comes after the node's last message.</summary>
    public static TrackerStoppedException Stopping() => new("it was asked to");

    public LimitExceededException QueueFull() =>
        new(
            "messages that wait",
            "the queue is full",
            $"at most {_waitingBytesMax} bytes per destination node",
            "presence.messages.send-queue"
        )
        {
            IsTemporary = true,
        };
}
