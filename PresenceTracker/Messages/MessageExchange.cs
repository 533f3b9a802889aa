using System.Collections.Concurrent;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Messages;

/// <summary>What callers, readers and the delivery between nodes share. Thread-safe.</summary>
internal sealed class MessageExchange
{
    // What a message costs in a mailbox besides its content, about.
    private const int MessageBytes = 256;

    private readonly INodeContext _node;
    private long _toldBytes;
    private long _queuedBytes;
    private volatile bool _hasPeers;
    private volatile bool _hasJoined;
    private volatile IReadOnlyList<NodeId> _brokenLinks = [];

    public MessageExchange(INodeContext node, PresenceMetrics metrics)
    {
        _node = node;
        Metrics = metrics;
        Groups = new LocalGroups(this);
    }

    public static DeliveryOptions Options { get; } = new();

    public PresenceMetrics Metrics { get; }

    public TopicReaders Readers { get; } = new();

    public LocalGroups Groups { get; }

    public ConcurrentDictionary<string, NodeChannel> Channels { get; } = new(StringComparer.Ordinal);

    /// <summary>The most bytes that wait for a peer, after those that the actor has yet to look at.</summary>
    public long QueuedBytes => Interlocked.Read(ref _toldBytes) + Interlocked.Read(ref _queuedBytes);

    /// <summary>Whether the node knows its peers. Until then, senders wait.</summary>
    public bool HasJoined
    {
        get => _hasJoined;
        set => _hasJoined = value;
    }

    /// <inheritdoc cref="DeliveryCore.BrokenLinks"/>
    public IReadOnlyList<NodeId> BrokenLinks => _brokenLinks;

    /// <summary>Queues a message for other nodes. Completes at once, unless the node is still joining or a queue is full.</summary>
    /// <param name="to">The only node to get it; null for all.</param>
    /// <param name="groups">Only nodes with members of any of these get it; null for all.</param>
    public Task SendAsync(byte[] content, NodeId? to, IReadOnlyList<ulong>? groups, CancellationToken cancellationToken)
    {
        var hasJoined = HasJoined;
        if (hasJoined && !_hasPeers && to is null)
            return Task.CompletedTask;
        if (!hasJoined && QueuedBytes >= Options.WaitingBytesMax)
            return Task.FromException(TooMuchWaits());

        var cost = content.Length + MessageBytes;
        Interlocked.Add(ref _toldBytes, cost);
        if (!hasJoined || QueuedBytes > Options.QueueBytesMax)
        {
            return TellAsync(answer => new DeliveryCommand.Send(content, to, groups, cost, answer)).WaitAsync(cancellationToken);
        }

        Tell(new DeliveryCommand.Send(content, to, groups, cost, null));
        return Task.CompletedTask;
    }

    public void Tell(object command)
    {
        // Readers end after the node too.
        if (!_node.Stopped.IsCompleted)
            _node[Part.Delivery].Tell(command, ActorRefs.NoSender);
    }

    /// <summary>Fails when the node stops, so that no caller waits for a dead actor.</summary>
    /// <returns>The requested nodes, if any were requested.</returns>
    public async Task<ImmutableArray<NodeId>> TellAsync(Func<TaskCompletionSource<ImmutableArray<NodeId>>, object> command)
    {
        var answer = new TaskCompletionSource<ImmutableArray<NodeId>>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var end = _node.WhenStopped(cause => answer.TrySetException(cause));
        Tell(command(answer));

        // Others may wait for it too, when the actor that has called first has stopped.
        return await answer.Task.ConfigureAwait(false);
    }

    /// <summary>Completes when the other nodes have acknowledged all accepted messages, or when the time for that is over.</summary>
    public async Task DrainAsync()
    {
        // The core has its own deadline, but the actor system's clock may be one that a test has stopped.
        var timeout = Options.DrainWaitMax + (2 * Options.Beat);
        Task drained = TellAsync(answer => new DeliveryCommand.Drain(answer)).WaitAsync(timeout);
        await drained.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Called by the delivery alone.</summary>
    public void Taken(int cost) => Interlocked.Add(ref _toldBytes, -cost);

    /// <summary>Called by the delivery alone.</summary>
    public void Publish(DeliveryCore core)
    {
        Interlocked.Exchange(ref _queuedBytes, core.QueuedBytes);
        _hasPeers = core.HasPeers;
        _brokenLinks = core.BrokenLinks;
    }

    /// <summary>For this node's readers. Those that have no room for it are counted.</summary>
    public void Deliver(TopicMessage message)
    {
        var dropped = Readers.Deliver(message);
        if (dropped > 0)
            Metrics.MessagesUnread(dropped);
    }

    /// <summary>For the readers of all channels.</summary>
    public void Offer(NodeMessage message)
    {
        foreach (var channel in Channels.Values)
        {
            channel.Offer(message);
        }
    }

    /// <summary>That more waits than may.</summary>
    public static LimitExceededException TooMuchWaits() =>
        new(
            "messages that wait",
            "the queue is full",
            $"at most {Options.WaitingBytesMax} bytes per destination node",
            LimitExceededException.CallLater
        )
        {
            IsTemporary = true,
        };
}
