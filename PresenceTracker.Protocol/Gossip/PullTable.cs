using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Tracks the replicas on which this node lags, and pulls (requests) their missing changes from peers. Each replica has at most one
/// outstanding pull, and the total is bounded. The receiver drives the transfer, so it never gets more than it asked for.
/// </summary>
/// <remarks>
/// If a small response does not arrive, the node retries soon, with another source if there is one: fetching a few changes twice costs
/// less than waiting. It waits longer for a large response, or for the rest of a response that has begun: the link may just be slow, and
/// a retry would fetch the same data again.
/// A replica is the data that one shard of one node writes. Its context is the sequence number up to which a node has applied it.
/// </remarks>
internal sealed class PullTable(GossipState state)
{
    // A response counts as small up to this many missing operations (an estimate). With typical metas they take less than 20 KB.
    private const ulong SmallResponseMax = 64;

    private readonly SortedDictionary<ReplicaId, WantedReplica> _wanted = [];
    private int _outstanding;

    /// <summary>
    /// Records that a peer has reached that context of another node's replica, and pulls if this node holds the replica and lags.
    /// </summary>
    public void Offer(ReplicaId replica, NodeId peer, ulong context, MonotonicTime now, List<GossipEffect> effects)
    {
        if (state.Contexts.PositionOf(replica) is not { } position || position.Context >= context)
        {
            return;
        }

        if (!_wanted.TryGetValue(replica, out var wanted))
        {
            wanted = new WantedReplica();
            _wanted.Add(replica, wanted);
        }

        wanted.Add(peer, context);
        StartIfPossible(replica, wanted, now, effects);
    }

    /// <summary>A shard has received new changes from a peer, but lacks earlier ones. That peer must have them.</summary>
    /// <param name="reported">The highest context of the replica that any peer has reported.</param>
    public void OfferGap(ReplicaId replica, NodeId via, ulong reported, MonotonicTime now, List<GossipEffect> effects)
    {
        if (state.Contexts.PositionOf(replica) is { } position)
        {
            Offer(replica, via, Math.Max(reported, position.Context + 1), now, effects);
        }
    }

    /// <summary>Called when a shard has applied changes of the replica.</summary>
    public void OnPositionChanged(ReplicaId replica, MonotonicTime now, List<GossipEffect> effects)
    {
        if (_wanted.TryGetValue(replica, out var wanted))
        {
            Continue(replica, wanted, now, effects);
        }
    }

    /// <summary>
    /// Handles a part of a response. The shard applies its changes whatever the token, but only the awaited token advances the pull.
    /// </summary>
    public void OnReply(Peer from, GossipMessage.PullReply reply, MonotonicTime now, List<GossipEffect> effects)
    {
        from.PullTimeout.OnResponse(reply.Token, now);
        if (
            !_wanted.TryGetValue(reply.Replica, out var wanted)
            || wanted.Pull is not { } pull
            || pull.Token != reply.Token
            || pull.Peer != from.Id
        )
        {
            return;
        }

        pull.OnPart(reply.Changes, reply.Last, now);
        if (reply.Changes is { } changes)
        {
            wanted.OnResponse(from.Id, changes.LatestVersion);
        }

        if (reply.Last && !pull.IsUseful)
        {
            DropSource(reply.Replica, wanted, now, effects);
            return;
        }

        Continue(reply.Replica, wanted, now, effects);
    }

    public void TimerFired(GossipTimer.PullOverdue timer, MonotonicTime now, List<GossipEffect> effects)
    {
        if (!_wanted.TryGetValue(timer.Replica, out var wanted) || wanted.Pull is not { } pull || pull.Token != timer.Token)
        {
            return;
        }

        var quiet = now - pull.LastProgress;
        var wait = pull.HasBegun ? state.Options.PullTimeout : pull.Timeout;
        if (quiet >= wait)
        {
            wanted.OnTimeout(pull.Peer, wait, state.Options.PullTimeout);
            Abort(timer.Replica, wanted, now, effects);
            return;
        }

        effects.Add(new GossipEffect.ScheduleTimer(timer, wait - quiet));
    }

    /// <summary>The peer will not answer any more. Moves its pulls to other sources immediately.</summary>
    public void Forget(NodeId peer, MonotonicTime now, List<GossipEffect> effects)
    {
        foreach (var (replica, wanted) in _wanted.ToList())
        {
            wanted.Remove(peer);
            DropIfDone(replica, wanted);
        }

        foreach (var (replica, wanted) in _wanted.Where(pair => pair.Value.Pull?.Peer == peer).ToList())
        {
            DropSource(replica, wanted, now, effects);
        }
    }

    /// <summary>The replica is no longer held.</summary>
    public void Forget(ReplicaId replica, MonotonicTime now, List<GossipEffect> effects)
    {
        if (_wanted.Remove(replica, out var wanted) && wanted.Pull is not null)
        {
            _outstanding--;
            StartNext(now, effects);
        }
    }

    private void Continue(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        var position = state.Contexts.PositionOf(replica)!.Value;
        wanted.DropReached(position.Context);
        if (wanted.Pull is not { } pull)
        {
            DropIfDone(replica, wanted);
            return;
        }

        if (!pull.HasBegun && wanted.Best is null)
        {
            // A push, or a late response from another peer, has already delivered the requested changes.
            EndPull(replica, wanted, now, effects);
            return;
        }

        if (!pull.IsAppliedAt(position))
        {
            return;
        }

        if (wanted.Has(pull.Peer))
        {
            Send(replica, wanted, pull.Peer, now, effects);
            return;
        }

        EndPull(replica, wanted, now, effects);
    }

    /// <summary>Drops a source that did not deliver. This node asks it again only after it reports once more that it is ahead.</summary>
    private void DropSource(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.Remove(wanted.Pull!.Peer);
        Abort(replica, wanted, now, effects);
    }

    private void Abort(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.DropReached(state.Contexts.PositionOf(replica)!.Value.Context);
        EndPull(replica, wanted, now, effects);
    }

    private void EndPull(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.Pull = null;
        _outstanding--;
        StartIfPossible(replica, wanted, now, effects);
        DropIfDone(replica, wanted);
        StartNext(now, effects);
    }

    private void DropIfDone(ReplicaId replica, WantedReplica wanted)
    {
        if (wanted.Pull is null && wanted.Best is null)
        {
            _wanted.Remove(replica);
        }
    }

    /// <summary>
    /// Starts the next waiting pull. Every waiting replica has a source, so the loop skips at most one entry per outstanding pull.
    /// </summary>
    private void StartNext(MonotonicTime now, List<GossipEffect> effects)
    {
        if (_outstanding >= state.Options.PullsMax)
        {
            return;
        }

        foreach (var (replica, wanted) in _wanted)
        {
            if (wanted.Pull is null)
            {
                StartIfPossible(replica, wanted, now, effects);
                return;
            }
        }
    }

    private void StartIfPossible(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        if (wanted.Pull is null && wanted.Best is { } best && _outstanding < state.Options.PullsMax)
        {
            _outstanding++;
            Send(replica, wanted, best.Peer, now, effects);
        }
    }

    private void Send(ReplicaId replica, WantedReplica wanted, NodeId peer, MonotonicTime now, List<GossipEffect> effects)
    {
        var position = state.Contexts.PositionOf(replica)!.Value;
        var token = state.Tokens.Next();
        var wait = TimeoutFor(wanted.Get(peer)!.Value, position);
        wanted.Pull = new OutstandingPull(token, peer, position, wait, now);
        state.Peers.Get(peer)!.PullTimeout.OnRequest(token, now);
        effects.Add(new GossipEffect.SendMessage(peer, new GossipMessage.Pull(token, replica, position)));
        effects.Add(new GossipEffect.ScheduleTimer(new GossipTimer.PullOverdue(replica, token), wait));
    }

    private TimeSpan TimeoutFor(PullSource source, PullPosition position)
    {
        var longest = state.Options.PullTimeout - source.SilentFor;
        if (position.SnapshotReceivedTo > position.Context || source.Context - position.Context > SmallResponseMax)
        {
            return longest;
        }

        // A peer answers a pull no faster than a digest (a comparison of state), so use the longer of the two measured timeouts.
        var peer = state.Peers.Get(source.Peer)!;
        var (digest, pull) = (peer.DigestTimeout.After(source.Timeouts), peer.PullTimeout.After(source.Timeouts));
        var wait = digest > pull ? digest : pull;
        return 2 * wait < longest ? wait : longest;
    }
}
