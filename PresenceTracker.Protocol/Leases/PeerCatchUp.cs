using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// Waits until a shard lists every write that a peer had acknowledged when the wait began, so that a call finds them. The shard asks the
/// peer for the version of its own replica, and pulls what it lacks of that version.
/// </summary>
/// <remarks>
/// <para>This is the read index of Raft (Ongaro, 2014, section 6.4). Deviation: every peer is asked, because each one writes. The question
/// is an empty <see cref="HandoverMessage.Offer"/>. One is in flight per peer, and its answer serves all earlier requests.</para>
/// <para>It runs inside <see cref="ShardPart"/>, and outlives a crash of the shard.</para>
/// </remarks>
/// <param name="firstToken">Must differ between runs of the process, and from the tokens of a handover.</param>
internal sealed class PeerCatchUp(int shard, UnresponsivePeers unresponsive, TimeSpan answerWait, ulong firstToken)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    // A peer that has answered gets longer, because a node that returns from a pause is shown only after about a second.
    private static readonly TimeSpan ShownWait = TimeSpan.FromSeconds(2);

    // Only the peers that a request waits for, or that have yet to answer.
    private readonly SortedDictionary<NodeId, Peer> _peers = [];
    private ulong _lastToken = firstToken;
    private Tick? _tick;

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
                foreach (var node in request.Peers)
                {
                    _peers.TryAdd(node, new Peer());
                    _peers[node].Waiting.Add(new Waiter(request, now + answerWait));
                }

                break;
            case HandoverMessageReceived(var from, HandoverMessage.OfferAnswer answer):
                if (_peers.GetValueOrDefault(from) is { } asked && asked.Question == answer.Token)
                    OnAnswer(from, asked, new ReplicaContext(answer.Replica, answer.Context));
                break;
            case Tick when message == _tick:
                _tick = null;
                foreach (var (node, peer) in _peers)
                {
                    peer.PulledAt = null;
                    if (peer.Question is not null && unresponsive.IsUp(node))
                        Ask(node, peer, context);
                }

                break;
        }

        Advance(core, now, context);
    }

    /// <summary>Completes the requests that are due. Call it after each batch of the shard.</summary>
    public void Advance(ReplicationCore core, MonotonicTime now, IPartContext context)
    {
        if (_peers.Count == 0)
            return;

        var due = now + RetryInterval;
        foreach (var (node, peer) in _peers.ToList())
        {
            if (!unresponsive.IsUp(node))
            {
                Drop(node, context);
                continue;
            }

            CompleteDue(node, peer, core, now, context);
            Follow(node, peer, core, context);

            // An unresponsive peer is asked until it answers, because no request waits for it before that.
            if (peer is { Waiting: [], Question: null })
                _peers.Remove(node);
            else if (peer.Waiting is [var first, ..] && first.Until < due)
                due = first.Until;
        }

        if (_tick is null && _peers.Count > 0)
            context.Schedule(_tick = new Tick(), due - now);
    }

    /// <summary>Completes all requests, because the shard has stopped for good.</summary>
    public void Stop(IPartContext context) => _peers.Keys.ToList().ForEach(node => Drop(node, context));

    private static ulong AppliedOf(ReplicationCore core, ReplicaId replica) => core.Set.PositionOf(replica)?.Context ?? 0;

    private static bool IsListed(ReplicationCore core, ReplicaContext target) =>
        !core.IsRebuilding
        && core.Set.CompleteVersionOf(target.Replica) >= target.Context
        && (target.Context == 0 || core.Set.Replicas.Get(target.Replica)!.Visibility.IsAllShown);

    private void OnAnswer(NodeId node, Peer peer, ReplicaContext version)
    {
        foreach (var waiter in peer.Waiting.Where(waiter => waiter.Question == peer.Question))
            (waiter.Target, waiter.Until) = (version, waiter.Until + ShownWait);
        (peer.Question, peer.PulledAt) = (null, null);
        unresponsive.Remove(node);
    }

    // The requests of a peer complete in order, so only the first ones are checked.
    private void CompleteDue(NodeId node, Peer peer, ReplicationCore core, MonotonicTime now, IPartContext context)
    {
        var count = 0;
        for (; count < peer.Waiting.Count; count++)
        {
            var waiter = peer.Waiting[count];
            var isListed = waiter.Target is { } target && IsListed(core, target);
            if (!isListed && now < waiter.Until)
                break;

            if (waiter.Target is null && peer.Question is not null)
                unresponsive.Add(node);
            waiter.Request.Complete(node, isBehind: !isListed, context);
        }

        peer.Waiting.RemoveRange(0, count);
    }

    private void Follow(NodeId node, Peer peer, ReplicationCore core, IPartContext context)
    {
        if (peer is { Question: null, Waiting: [.., { Question: null }] })
        {
            peer.Question = ++_lastToken;
            peer.Waiting.ForEach(waiter => waiter.Question ??= peer.Question);
            Ask(node, peer, context);
        }

        // The missing changes may wait for the peer's flush window, so they are pulled at once.
        if (peer.Waiting is [{ Target: { } target }, ..] && AppliedOf(core, target.Replica) is var applied && applied < target.Context)
        {
            if (peer.PulledAt != applied)
                context.Tell(Part.Heartbeat, new GossipInput.GapFound(target.Replica, node));
            peer.PulledAt = applied;
        }
    }

    // A peer that is suspect, down or stopping is no longer waited for.
    private void Drop(NodeId node, IPartContext context)
    {
        _peers.Remove(node, out var peer);
        unresponsive.Remove(node);
        peer!.Waiting.ForEach(waiter => waiter.Request.Complete(node, isBehind: false, context));
    }

    private void Ask(NodeId node, Peer peer, IPartContext context) =>
        HandoverPeers.Send(node, new HandoverMessage.Offer(peer.Question!.Value, shard, Until: default, []), context);

    /// <summary>The timer for retries and timeouts. It runs only while there is work.</summary>
    internal sealed class Tick;

    private sealed class Peer
    {
        public List<Waiter> Waiting { get; } = [];

        /// <summary>The token of the unanswered question, if there is one.</summary>
        public ulong? Question { get; set; }

        /// <summary>The context at which this shard has last pulled, since the latest answer or retry.</summary>
        public ulong? PulledAt { get; set; }
    }

    private sealed class Waiter(CatchUpRequest request, MonotonicTime until)
    {
        public CatchUpRequest Request => request;

        public MonotonicTime Until { get; set; } = until;

        /// <summary>The token of the first question that was sent after the request began.</summary>
        public ulong? Question { get; set; }

        /// <summary>The answer to that question.</summary>
        public ReplicaContext? Target { get; set; }
    }
}
