using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Decides what to send to which peers so that all nodes converge: pushes carry new changes, digests summarize a node's state, and pulls
/// request missing changes. It knows only contexts: how far each replica's operations are applied. The shards hold the presences.
/// </summary>
/// <remarks>
/// Not thread-safe: one actor owns it. Only the membership adds and removes peers and replicas. A message from or about an unknown node
/// changes nothing.
/// A replica is the data that one shard of one node writes.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GossipCore
{
    private readonly GossipState _state;
    private readonly PullTable _pulls;
    private readonly PullServer _server;
    private readonly SyncRule _sync;
    private readonly DigestRounds _rounds;
    private readonly DigestExchange _digests;
    private readonly ReplicationLag _lag;
    private readonly ContextRequests _requests;
    private readonly PauseRecovery _pause;

    /// <exception cref="ArgumentOutOfRangeException">An option is out of its range.</exception>
    public GossipCore(GossipOptions options, NodeId self, Prng prng)
    {
        options.Validate();
        _state = new GossipState(
            options,
            new OwnNode(self),
            new PeerTable(prng),
            new ContextTable(options.ShardCount),
            new TokenSource(),
            prng
        );
        _pulls = new PullTable(_state);
        _server = new PullServer(_state.Peers, _state.Contexts);
        _sync = new SyncRule(_state);
        _rounds = new DigestRounds(_state, _sync);
        _digests = new DigestExchange(_state, _pulls, _sync, _rounds);
        _lag = new ReplicationLag(_state.Contexts);
        _requests = new ContextRequests(_state, _sync);
        _pause = new PauseRecovery(options.StalledPeerInterval);
    }

    /// <summary>The number of digest rounds so far.</summary>
    public long Rounds => _rounds.Count;

    /// <summary>Handles one input and appends its effects to <paramref name="effects"/>. The caller must execute them in order.</summary>
    /// <param name="now">Must not be earlier than in a previous call.</param>
    public void Handle(GossipInput input, MonotonicTime now, List<GossipEffect> effects)
    {
        _pause.OnInput(now, effects);
        switch (input)
        {
            case GossipInput.Started:
                _sync.Start(now);
                _rounds.Start(now, effects);
                break;
            case GossipInput.SeedsPending seeds:
                _sync.SeedsPending(seeds.Unanswered);
                break;
            case GossipInput.LocalChange change:
                Push(change.Deltas, now, effects);
                break;
            case GossipInput.PushHandled handled:
                _state.Peers.Get(handled.From)?.Receipts.Handle(handled.Number, effects);
                break;
            case GossipInput.PullServed served:
                _server.OnServed(served, effects);
                break;
            case GossipInput.ContextRequested wanted:
                _requests.Request(wanted, effects);
                break;
            case GossipInput.LostConnectionFound:
                _pause.OnLostConnectionFound(now, effects);
                break;
            case GossipInput.GapFound gap when _state.Peers.Get(gap.Via) is not null:
                _pulls.OfferGap(gap.Replica, gap.Via, _lag.HighestReported(gap.Replica), now, effects);
                break;
            case GossipInput.StateHashDiffers(var differing) when _state.Peers.Get(differing) is { } other:
                _rounds.OnPossibleLoss(now, effects);
                _rounds.SendRoot(other, now, effects);
                break;
            case GossipInput.NeighborsChanged(var neighbors):
                _state.Peers.Neighbors = neighbors;
                break;
            case GossipInput.BroadcastReceived(var via, var changes):
                OnBroadcast(via, changes, now, effects);
                break;
            case GossipInput.MessageReceived received:
                Receive(received, now, effects);
                break;
            case GossipInput.TimerFired fired:
                TimerFired(fired.Timer, now, effects);
                break;
            default:
                HandleMembership(input, now, effects);
                break;
        }

        _sync.Evaluate(_state.Self.Id, now, effects);
    }

    /// <summary>
    /// Returns how well this node and each peer keep up with each other, in address order. Costs O(peers + lagging replicas).
    /// </summary>
    public IReadOnlyList<PeerProgress> Progress(MonotonicTime now)
    {
        var lags = _lag.ByNode(now);
        return
        [
            .. _state.Peers.All.Select(peer =>
            {
                var (operations, behind) = lags.GetValueOrDefault(peer.Id);
                var window = peer.Window;
                return new PeerProgress(
                    peer.Id,
                    operations,
                    behind,
                    window.UnacknowledgedPushes,
                    window.UnacknowledgedBytes,
                    window.IsBlocked(now)
                );
            }),
        ];
    }

    private void HandleMembership(GossipInput input, MonotonicTime now, List<GossipEffect> effects)
    {
        switch (input)
        {
            case GossipInput.PeerUp up when _state.Peers.Get(up.Peer) is null:
                var peer = new Peer(up.Peer, _state.Options, _state.Tokens);
                _state.Peers.Add(peer);
                _sync.PeerAdded(now, effects);
                _rounds.SendRoot(peer, now, effects);
                _rounds.OnPossibleLoss(now, effects);
                break;
            case GossipInput.PeerSuspected suspected when _state.Peers.Get(suspected.Peer) is { } suspect:
                suspect.IsSuspect = true;
                break;
            case GossipInput.PeerTrusted trusted when _state.Peers.Get(trusted.Peer) is { } cleared:
                cleared.IsSuspect = false;
                _rounds.SendRoot(cleared, now, effects);
                break;
            case GossipInput.PeerGone(var gone) when _state.Peers.Get(gone) is { } lost:
                _state.Peers.Remove(gone);
                _sync.PeerRemoved(lost, now);
                _pulls.Forget(gone, now, effects);
                break;
            case GossipInput.ReplicaAdded added:
                _state.Self.UpdateIncarnation(added.Replica);
                _lag.Remove(added.Replica);
                _state.Contexts.Add(added.Replica, added.Position);
                _rounds.OnPossibleLoss(now, effects);
                break;
            case GossipInput.ReplicaRemoved removed when _state.Contexts.Remove(removed.Replica):
                _lag.Remove(removed.Replica);
                _pulls.Forget(removed.Replica, now, effects);
                _sync.ReplicaRemoved(removed.Replica);
                _rounds.OnPossibleLoss(now, effects);
                break;
            case GossipInput.ContextMoved moved when _state.Contexts.Move(moved.Replica, moved.Position):
                _lag.OnApplied(moved.Replica, moved.Position.Context, now);
                _pulls.OnPositionChanged(moved.Replica, now, effects);
                _rounds.OnActivity(now, effects);
                break;
        }
    }

    private void TimerFired(GossipTimer timer, MonotonicTime now, List<GossipEffect> effects)
    {
        switch (timer)
        {
            case GossipTimer.Round round:
                _rounds.RoundDue(round.Token, now, effects);
                break;
            case GossipTimer.StalledPeersDue stalled:
                _rounds.ContactStalledPeers(stalled.Token, now, effects);
                break;
            case GossipTimer.AckDue ack:
                _state.Peers.Get(ack.Peer)?.Receipts.TimerFired(ack.Token, effects);
                break;
            case GossipTimer.DigestOverdue digest when _state.Peers.Get(digest.Peer) is { } asked:
                _digests.OnTimeout(asked, digest, now, effects);
                break;
            case GossipTimer.PullOverdue pull:
                _pulls.TimerFired(pull, now, effects);
                break;
            case GossipTimer.SyncDue due:
                _sync.TimerFired(due.Token);
                break;
        }
    }

    private void Receive(GossipInput.MessageReceived received, MonotonicTime now, List<GossipEffect> effects)
    {
        var violation = _state.Peers.Get(received.From) is { } peer
            ? Receive(peer, received.Message, now, effects)
            : GossipViolation.NotAPeer;
        if (violation is { } found)
        {
            effects.Add(new GossipEffect.ReportViolation(found, received.From));
            return;
        }

        RecordLag(received.Message, now);
    }

    /// <summary>Records the contexts that the message mentions, to measure the replication lag.</summary>
    private void RecordLag(GossipMessage message, MonotonicTime now)
    {
        IEnumerable<ReplicaContext> reported = message switch
        {
            GossipMessage.Push push => [new ReplicaContext(push.Changes.Replica, push.Changes.LatestVersion)],
            GossipMessage.PullReply { Changes: { } changes } => [new ReplicaContext(changes.Replica, changes.LatestVersion)],
            GossipMessage.DigestContexts digest => digest.Contexts,
            _ => [],
        };
        foreach (var (replica, context) in reported)
        {
            if (!_state.Self.Owns(replica))
            {
                _lag.OnReported(replica, context, now);
            }
        }
    }

    private GossipViolation? Receive(Peer peer, GossipMessage message, MonotonicTime now, List<GossipEffect> effects)
    {
        switch (message)
        {
            case GossipMessage.Push push:
                return OnPush(peer, push, now, effects);
            case GossipMessage.PushAck ack:
                return OnAck(peer, ack, now, effects);
            case GossipMessage.DigestRoot root:
                if (peer.RootReceivedAt is null)
                    _requests.Resend(peer, effects);
                _digests.OnRoot(peer, root, now, effects);
                return null;
            case GossipMessage.DigestEqual equal:
                _digests.OnEqual(peer, equal, now);
                return null;
            case GossipMessage.DigestBuckets buckets:
                return _digests.OnBuckets(peer, buckets, now, effects) ? null : GossipViolation.MalformedDigest;
            case GossipMessage.DigestContexts contexts:
                return OnContexts(peer, contexts, now, effects);
            case GossipMessage.Pull pull:
                _server.OnPull(peer, pull, effects);
                return null;
            case GossipMessage.PullReply reply:
                return OnPullReply(peer, reply, now, effects);
            default:
                throw new InvariantViolationException($"Unknown gossip message type {message.GetType()}.");
        }
    }

    private GossipViolation? OnContexts(Peer peer, GossipMessage.DigestContexts message, MonotonicTime now, List<GossipEffect> effects)
    {
        if (message.Subject?.Shard >= _state.Options.ShardCount)
            return GossipViolation.MalformedDigest;

        if (message is { Subject: { } subject, Buckets.IsEmpty: true })
        {
            _requests.OnRelayMessage(peer, subject, message, effects);
        }
        else if (message.Subject is null || _pause.TryAdmitRequest(now, effects))
        {
            if (!_digests.OnContexts(peer, message, now, effects))
                return GossipViolation.MalformedDigest;
            _requests.OnContexts(peer, message, effects);
        }

        return null;
    }

    /// <summary>
    /// Sends a local change to every peer that keeps up. In a full mesh receivers do not forward it. In a large cluster, this node instead
    /// broadcasts the change through its overlay neighbors, which forward it.
    /// </summary>
    private void Push(ImmutableArray<ReplicaChanges> deltas, MonotonicTime now, List<GossipEffect> effects)
    {
        if (!_state.Options.PushEnabled)
        {
            return;
        }

        if (_state.Peers.Neighbors is not null)
        {
            effects.AddRange(deltas.Select(delta => new GossipEffect.Publish(delta)));
            return;
        }

        if (_state.Peers.Count == 0)
            return;

        foreach (var delta in deltas)
        {
            var bytes = ChangesSize.Of(delta);
            foreach (var peer in _state.Peers.All.Where(peer => !peer.IsSuspect))
            {
                if (peer.Window.Reserve(bytes, now) is var number and > 0)
                {
                    effects.Add(new GossipEffect.SendMessage(peer.Id, new GossipMessage.Push(number, delta)));
                }
            }
        }
    }

    private GossipViolation? OnPush(Peer peer, GossipMessage.Push push, MonotonicTime now, List<GossipEffect> effects)
    {
        var lacksEarlier = peer.Receipts.HasGapBefore(push.Number);
        if (!peer.Receipts.Receive(push.Number, ChangesSize.Of(push.Changes)))
        {
            return GossipViolation.MalformedPush;
        }

        if (lacksEarlier)
        {
            // An earlier push was lost. The shard of this push sees the gap only if the lost push was for the same shard, so compare
            // digests.
            _rounds.SendRoot(peer, now, effects);
        }

        if (CanApply(push.Changes.Replica))
        {
            Deliver(new GossipEffect.DeliverChanges(push.Changes, peer.Id, push.Number), now, effects);
            return null;
        }

        peer.Receipts.Handle(push.Number, effects);
        return _state.Self.Owns(push.Changes.Replica) ? GossipViolation.OwnReplica : null;
    }

    /// <summary>
    /// Handles changes from a broadcast. Drops them if their replica is not known yet, and the digests repair that later.
    /// </summary>
    private void OnBroadcast(NodeId via, ReplicaChanges changes, MonotonicTime now, List<GossipEffect> effects)
    {
        if (_state.Self.Owns(changes.Replica))
        {
            effects.Add(new GossipEffect.ReportViolation(GossipViolation.OwnReplica, via));
            return;
        }

        _lag.OnReported(changes.Replica, changes.LatestVersion, now);
        if (CanApply(changes.Replica))
            Deliver(new GossipEffect.DeliverChanges(changes, via, PushNumber: 0, IsBroadcast: true), now, effects);
    }

    private void Deliver(GossipEffect.DeliverChanges delivery, MonotonicTime now, List<GossipEffect> effects)
    {
        // Changes that were pushed during a pause may add users who have left since. A pull fetches only the net change.
        if ((delivery.PushNumber > 0 || delivery.IsBroadcast) && _pause.IsReadingBacklog(now) && _state.Peers.Get(delivery.From) is { } via)
        {
            if (delivery.PushNumber > 0)
                via.Receipts.Handle(delivery.PushNumber, effects);
            _pulls.Offer(delivery.Changes.Replica, via.Id, delivery.Changes.To, now, effects);
            return;
        }

        _sync.ChangesReceived(delivery.Changes, now);
        effects.Add(delivery);
    }

    private GossipViolation? OnAck(Peer peer, GossipMessage.PushAck ack, MonotonicTime now, List<GossipEffect> effects)
    {
        var outcome = peer.Window.Acknowledge(ack.Number);
        if (outcome == PushAckOutcome.Reopened)
        {
            // The peer missed the pushes that this node skipped while the peer was behind with its acknowledgements.
            _rounds.SendRoot(peer, now, effects);
        }

        return outcome == PushAckOutcome.Unsent ? GossipViolation.AckOfUnsentPush : null;
    }

    private GossipViolation? OnPullReply(Peer peer, GossipMessage.PullReply reply, MonotonicTime now, List<GossipEffect> effects)
    {
        if (reply.Changes is { } changes)
        {
            if (changes.Replica != reply.Replica)
            {
                return GossipViolation.ReplicaMismatch;
            }

            if (_state.Self.Owns(changes.Replica))
            {
                return GossipViolation.OwnReplica;
            }

            if (CanApply(changes.Replica))
            {
                Deliver(new GossipEffect.DeliverChanges(changes, peer.Id, PushNumber: 0), now, effects);
            }
        }

        _pulls.OnReply(peer, reply, now, effects);
        return null;
    }

    /// <summary>
    /// Whether changes of this replica can be applied. Changes of a replica that the membership has not reported yet are dropped, and the
    /// next digest round recovers them.
    /// </summary>
    private bool CanApply(ReplicaId replica) => !_state.Self.Owns(replica) && _state.Contexts.PositionOf(replica) is not null;
}

/// <summary>The state that the parts of one <see cref="GossipCore"/> share.</summary>
internal sealed record GossipState(
    GossipOptions Options,
    OwnNode Self,
    PeerTable Peers,
    ContextTable Contexts,
    TokenSource Tokens,
    Prng Prng
);
