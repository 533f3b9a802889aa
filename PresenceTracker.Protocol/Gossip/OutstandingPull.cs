using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>A request to a peer for a replica's missing changes (a pull), from when it is sent until its response is applied.</summary>
/// <remarks>
/// A replica is the data that one shard of one node writes, as numbered operations. The response comes in parts of two kinds, each reaching
/// to number <c>To</c> and showing the replica at number <c>AsOf</c>. A delta has operations, and advances this node's <c>Context</c>: the
/// number up to which all are applied. A chunk is a piece of a snapshot, and advances <c>SnapshotReceivedTo</c>, except that the last chunk
/// resets that and advances the context. These two values are this node's position, which was <c>from</c> when it asked.
/// </remarks>
internal sealed class OutstandingPull(ulong token, NodeId peer, PullPosition from, TimeSpan timeout, MonotonicTime now)
{
    private ReplicaChanges? _lastPart;
    private bool _isAnswered;

    public ulong Token { get; } = token;

    public NodeId Peer { get; } = peer;

    /// <summary>How long the response may take to begin.</summary>
    public TimeSpan Timeout { get; } = timeout;

    public bool HasBegun { get; private set; }

    public MonotonicTime LastProgress { get; private set; } = now;

    /// <summary>Whether the response has anything that this node lacked when it asked. The last part reaches furthest.</summary>
    public bool IsUseful
    {
        get
        {
            if (_lastPart is not { } part)
            {
                return false;
            }

            var isNewerThanContext = part.AsOf > from.Context;
            var extendsSnapshot = part.To > from.SnapshotReceivedTo;
            return isNewerThanContext && (part.IsDelta || extendsSnapshot);
        }
    }

    /// <summary>Records that a part of the response was passed to the shard, or that the response has ended.</summary>
    public void OnPart(ReplicaChanges? part, bool isLast, MonotonicTime now)
    {
        LastProgress = now;
        HasBegun = true;
        _isAnswered |= isLast;
        _lastPart = part ?? _lastPart;
    }

    /// <summary>Whether the response is complete and applied. Pulling again before that would fetch the same changes twice.</summary>
    public bool IsAppliedAt(PullPosition position)
    {
        if (!_isAnswered || _lastPart is not { } part)
        {
            return _isAnswered;
        }

        return part.IsDelta ? position.Context >= part.AsOf : IsChunkAppliedAt(part, position);
    }

    private bool IsChunkAppliedAt(ReplicaChanges chunk, PullPosition position)
    {
        var isInPartialSnapshot = position.SnapshotReceivedTo >= chunk.To;

        // A snapshot begins at number 0, so a chunk can end below the context that this node had when it asked. The context then covers the
        // chunk before it is applied, and proves nothing until it has advanced.
        var isCoveredByNewContext = position.Context > from.Context && position.Context >= chunk.To;
        return isInPartialSnapshot || isCoveredByNewContext;
    }
}

/// <summary>A peer that holds more of a replica than this node, and the context that it has reached.</summary>
/// <param name="Timeouts">The number of its timeouts in a row.</param>
/// <param name="SilentFor">The total duration of those timeouts.</param>
internal readonly record struct PullSource(NodeId Peer, ulong Context, int Timeouts = 0, TimeSpan SilentFor = default);
