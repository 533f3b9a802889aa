using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// Waits until a shard has applied every write that its peers had acknowledged when the wait began, so that a removal finds them. The shard
/// asks each peer for the version of its own replica, and waits until replication has reached that version.
/// </summary>
/// <remarks>
/// <para>This is the read index of Raft (Ongaro, 2014, section 6.4). Deviation: every peer is asked, because each one writes. The question
/// is an empty <see cref="HandoverMessage.Offer"/>. One is in flight per peer, and its answer serves all earlier requests.</para>
/// <para>It runs inside <see cref="ShardPart"/>, and outlives a crash of the shard.</para>
/// </remarks>
/// <param name="firstToken">Must differ between runs of the process, and from the tokens of a handover.</param>
internal sealed class PeerCatchUp(int shard, NodeDirectory directory, TimeSpan waitMax, ulong firstToken)
{
    // After this time, a question is repeated and missing changes are pulled. An earlier pull would mostly duplicate a push.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly SortedDictionary<NodeId, Peer> _peers = [];
    private readonly Queue<(ulong Number, MonotonicTime Until, CatchUpRequest Request)> _waiting = [];
    private ulong _lastNumber;
    private Tick? _tick;

    /// <summary>The peers that may have acknowledged a write that this node can list. A suspect one is not asked.</summary>
    public static IEnumerable<NodeId> PeersIn(NodeDirectory directory) =>
        directory.Staying.Where(node => node.State == MemberState.Up).Select(node => node.Record.Node);

    /// <summary>Answers the question for a shard that has not started or stays down, and so has no presences.</summary>
    public static HandoverMessage.OfferAnswer EmptyAnswer(HandoverMessage.Offer question, NodeId self, MonotonicTime now) =>
        new(question.Token, new ReplicaId(self, question.Shard, 0), Context: 0, now, IsStopping: false);

    public void BeginEpoch() => _tick = null;

    public void Receive(object message, ReplicationCore core, IPartContext context)
    {
        var now = context.Now;
        switch (message)
        {
            case CatchUpRequest request:
                _waiting.Enqueue((++_lastNumber, now + waitMax, request));
                break;
            case HandoverMessageReceived(var from, HandoverMessage.OfferAnswer answer, _):
                if (_peers.GetValueOrDefault(from) is { AskedAt: not null } peer && answer.Token == firstToken + peer.AskedFor)
                {
                    peer.AskedAt = null;
                    peer.Targets.Enqueue((peer.AskedFor, new ReplicaContext(answer.Replica, answer.Context)));
                }

                break;
            case Tick when message == _tick:
                _tick = null;
                Retry(core, context);
                break;
        }

        Advance(core, now, context);
    }

    /// <summary>Completes the requests that are due. Call it after each batch of the shard.</summary>
    public void Advance(ReplicationCore core, MonotonicTime now, IPartContext context)
    {
        if (_waiting.Count > 0)
        {
            var up = PeersIn(directory).ToList();
            up.ForEach(node => Follow(node, core, now, context));
            CompleteDue(up, now, context);
        }

        // A silent peer is asked until it answers, because no request waits for it before that.
        if (_tick is null && (_waiting.Count > 0 || _peers.Values.Any(peer => peer.AskedAt is not null)))
        {
            var isDueFirst = _waiting.TryPeek(out var next) && next.Until < now + RetryInterval;
            context.Schedule(_tick = new Tick(), isDueFirst ? next.Until - now : RetryInterval);
        }
    }

    /// <summary>Completes all requests, because the shard has stopped for good.</summary>
    public void Stop(IPartContext context)
    {
        while (_waiting.TryDequeue(out var next))
            next.Request.Complete([], context);
    }

    private static bool HasApplied(ReplicationCore core, ReplicaContext target) =>
        !core.IsRebuilding && (core.Set.PositionOf(target.Replica)?.Context ?? 0) >= target.Context;

    private void Follow(NodeId node, ReplicationCore core, MonotonicTime now, IPartContext context)
    {
        if (!_peers.TryGetValue(node, out var peer))
            _peers[node] = peer = new Peer();

        // A target from before the oldest request matters to no caller.
        while (peer.Targets.TryPeek(out var next) && (next.Number < _waiting.Peek().Number || HasApplied(core, next.Version)))
            peer.CaughtUpFor = peer.Targets.Dequeue().Number;

        if (peer.AskedAt is null && peer.AskedFor < _lastNumber)
        {
            (peer.AskedFor, peer.AskedAt) = (_lastNumber, now);
            Ask(node, peer, context);
        }
    }

    private void CompleteDue(List<NodeId> up, MonotonicTime now, IPartContext context)
    {
        while (_waiting.TryPeek(out var next))
        {
            var behind = up.FindAll(node => _peers[node].CaughtUpFor < next.Number);
            if (now < next.Until && behind.Exists(node => !IsSilent(node) && !next.Request.Step.Silent.Contains(node)))
                return;

            _waiting.Dequeue().Request.Complete(behind, context);
        }

        bool IsSilent(NodeId node) => now - _peers[node].AskedAt >= waitMax;
    }

    private void Retry(ReplicationCore core, IPartContext context)
    {
        foreach (var gone in _peers.Keys.Except(PeersIn(directory)).ToList())
            _peers.Remove(gone);

        foreach (var (node, peer) in _peers)
        {
            if (peer.AskedAt is not null)
                Ask(node, peer, context);
            if (_waiting.Count > 0 && peer.Targets.TryPeek(out var next) && !HasApplied(core, next.Version))
                context.Tell(Part.Heartbeat, new GossipInput.GapFound(next.Version.Replica, node));
        }
    }

    private void Ask(NodeId node, Peer peer, IPartContext context) =>
        HandoverPeers.Send(node, new HandoverMessage.Offer(firstToken + peer.AskedFor, shard, Until: default, []), context);

    /// <summary>The timer for retries and timeouts. It runs only while there is work.</summary>
    internal sealed class Tick;

    private sealed class Peer
    {
        /// <summary>The number of the latest request when the peer was last asked.</summary>
        public ulong AskedFor { get; set; }

        /// <summary>When that question was first sent; null once it is answered.</summary>
        public MonotonicTime? AskedAt { get; set; }

        /// <summary>The answers that this shard has yet to reach, each with the latest request that it serves.</summary>
        public Queue<(ulong Number, ReplicaContext Version)> Targets { get; } = [];

        /// <summary>No waiting request up to this number needs more from the peer.</summary>
        public ulong CaughtUpFor { get; set; }
    }
}
