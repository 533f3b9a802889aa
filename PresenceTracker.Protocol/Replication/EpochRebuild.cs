using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// Tracks the recovery of a shard after a crash. The shard must restore its local presences, learn which nodes are up, and catch up with
/// the remote state that readers saw before. Until then, readers keep the state of the previous epoch, and writes wait, because they
/// would miss earlier presences.
/// </summary>
/// <remarks>
/// An epoch is one run of a shard, until it restarts. A context is the sequence number up to which a node has applied all of a replica's
/// operations.
/// </remarks>
internal sealed class EpochRebuild(PresenceSet set, PublishedState before, ReplicationOptions options)
{
    private readonly SortedDictionary<ReplicaId, ulong> _targets = [];
    private readonly Queue<ReplicationInput.Write> _waiting = [];
    private int _operationsWaiting;
    private bool _isFinished = true;

    /// <summary>Whether a write must wait, either for the rebuild or behind earlier writes that still wait.</summary>
    public bool MustWait => !_isFinished || _waiting.Count > 0;

    public bool KnowsLiveNodes { get; set; }

    /// <summary>The shard has all local presences.</summary>
    public bool IsReplayed { get; set; }

    public bool HasTimedOut { get; set; }

    /// <summary>Whether this epoch has everything that the previous epoch published, or the rebuild has timed out.</summary>
    public bool IsComplete => !_isFinished && (HasTimedOut || (KnowsLiveNodes && IsReplayed && set.Replicas.LiveIds.All(HasReachedTarget)));

    public void Start()
    {
        _isFinished = false;
        foreach (var (replica, context) in before.Contexts)
        {
            _targets[replica] = context;
        }
    }

    /// <summary>
    /// Notes the current record of a node that is up. If its shard has restarted since readers saw it, the rebuild must also wait for the
    /// operations with which that shard restored its presences.
    /// </summary>
    public void OnNodeUp(NodeRecord node)
    {
        if (!_isFinished && node.EpochOf(set.Self.Shard) is { Epoch: > 0 } epoch)
        {
            var replica = node.ReplicaOf(epoch.Shard);
            _targets[replica] = Math.Max(_targets.GetValueOrDefault(replica), epoch.CompleteAt);
        }
    }

    public bool TryEnqueue(ReplicationInput.Write write)
    {
        if (write.MayBeRejected)
        {
            if (write.Operations.Length > options.WaitingOperationsMax - _operationsWaiting)
            {
                return false;
            }

            _operationsWaiting += write.Operations.Length;
        }

        _waiting.Enqueue(write);
        return true;
    }

    public void Finish()
    {
        _isFinished = true;
        _targets.Clear();
    }

    /// <summary>Dequeues the waiting writes for one batch, so that other inputs do not wait for all of them.</summary>
    public List<ReplicationInput.Write> TakeNextWrites()
    {
        List<ReplicationInput.Write> writes = [];
        var left = options.WaitingOperationsPerBatch;
        while (left > 0 && _waiting.TryDequeue(out var write))
        {
            writes.Add(write);
            left -= Math.Max(1, write.Operations.Length);
            _operationsWaiting -= write.MayBeRejected ? write.Operations.Length : 0;
        }

        return writes;
    }

    private bool HasReachedTarget(ReplicaId replica) =>
        !_targets.TryGetValue(replica, out var target) || set.Replicas.Get(replica)!.HasAllSince(target);
}
