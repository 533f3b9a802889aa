using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>Waits until this node and all peers that are up have applied a replica up to a sequence.</summary>
/// <param name="firstToken">Must differ between runs of the process, and from the tokens of other offers.</param>
internal sealed class ReplicationWaits(HandoverPeers peers, ulong firstToken)
{
    // A stalled peer stays up for 30 s, which is longer than a shutdown may take.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    private readonly List<ReplicationWait> _waits = [];
    private readonly LookupTable<(NodeId Peer, ReplicaId Replica), ulong> _contexts = new();
    private ulong _lastToken = firstToken;

    public bool IsEmpty => _waits.Count == 0;

    public void Add(ReplicationWait wait) => _waits.Add(wait);

    /// <summary>Adds a wait that also lasts until this node has what each peer has written by now.</summary>
    public void AddCatchUp(ReplicationWait wait) => Add(wait with { PeerVersions = new(), CatchUpToken = ++_lastToken });

    public bool Contains(ReplicationWait wait) => _waits.Contains(wait);

    public void OnProgress(NodeId from, HandoverMessage.Progress progress)
    {
        if (_waits.Exists(wait => wait.Replica == progress.Replica))
            _contexts[(from, progress.Replica)] = progress.Context;
    }

    // Progress has no token, so it could answer a request from before the wait.
    public void OnAnswer(NodeId from, HandoverMessage.OfferAnswer answer)
    {
        foreach (var wait in _waits.Where(wait => wait.CatchUpToken == answer.Token && answer.Replica.Node == from))
        {
            if (wait.LacksVersionOf(answer.Replica))
                wait.PeerVersions![answer.Replica] = answer.Context;
        }
    }

    /// <summary>Removes and returns the waits that are over, and asks the peers about the others.</summary>
    public List<ReplicationWait> Poll(PresenceSet set, MonotonicTime now, IPartContext context)
    {
        var up = peers.Up.ToList();
        var replicas = up.ConvertAll(peer => peer.ReplicaOf(set.Self.Shard));
        var over = _waits.FindAll(IsOver);
        _waits.RemoveAll(over.Contains);
        foreach (var latest in Enumerable.Reverse(_waits).DistinctBy(wait => wait.Replica))
        {
            foreach (var peer in up.Where(peer => !HasApplied(peer.Node, latest)))
                HandoverPeers.Send(peer.Node, new HandoverMessage.ProgressRequest(latest.Replica), context);
        }

        foreach (var wait in _waits)
        {
            foreach (var replica in replicas.Where(wait.LacksVersionOf))
                HandoverPeers.Send(replica.Node, new HandoverMessage.Offer(wait.CatchUpToken, replica.Shard, Until: default, []), context);
        }

        return over;

        bool IsOver(ReplicationWait wait) =>
            now - wait.Since >= WaitMax
            || (wait.Replica != set.Self && !replicas.Contains(wait.Replica))
            || (
                set.CompleteVersionOf(wait.Replica) >= wait.Context
                && up.TrueForAll(peer => HasApplied(peer.Node, wait))
                && HasCaughtUp(wait)
            );

        bool HasCaughtUp(ReplicationWait wait) =>
            wait.PeerVersions is not { } versions
            || replicas.TrueForAll(replica => versions.TryGet(replica, out var version) && set.CompleteVersionOf(replica) >= version);
    }

    private bool HasApplied(NodeId peer, ReplicationWait wait) =>
        _contexts.TryGet((peer, wait.Replica), out var context) && context >= wait.Context;
}

/// <param name="Leases">The leases that this node can release afterwards.</param>
internal sealed record ReplicationWait(ReplicaId Replica, ulong Context, MonotonicTime Since, List<PresenceId> Leases)
{
    /// <summary>The token of the offer that had those leases.</summary>
    public ulong Offer { get; init; }

    /// <summary>If not null, this node must also apply each peer's own replica, up to the version that the peer reports first.</summary>
    public LookupTable<ReplicaId, ulong>? PeerVersions { get; init; }

    /// <summary>The token of the empty offer that asks for <see cref="PeerVersions"/>.</summary>
    public ulong CatchUpToken { get; init; }

    public bool LacksVersionOf(ReplicaId replica) => PeerVersions?.Contains(replica) == false;
}
