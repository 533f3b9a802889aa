using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Tracks the replicas on which this node lags, and pulls them. Each replica has at most one outstanding pull, and the total is bounded.
/// The receiver drives the transfer, so it never gets more than it asked for.
/// </summary>
/// <remarks>
/// If a small response does not arrive, the node retries soon, with another source if there is one: fetching a few changes twice costs
/// less than waiting. It waits longer for a large response, or for the rest of a response that has begun: the link may just be slow, and
/// a retry would fetch the same data again.
/// </remarks>
internal sealed class PullTable(GossipState state)
{
    // A response counts as small up to this many missing operations (an estimate). With typical metas they take less than 20 KB.
    private const ulong SmallMax = 64;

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
        StartWaiting(replica, wanted, now, effects);
    }

    /// <summary>A shard found a gap before a push. The sender of the push must have the missing dots.</summary>
    /// <param name="heard">The highest context of the replica that any peer has reported.</param>
    public void OfferGap(ReplicaId replica, NodeId via, ulong heard, MonotonicTime now, List<GossipEffect> effects)
    {
        if (state.Contexts.PositionOf(replica) is { } position)
        {
            Offer(replica, via, Math.Max(heard, position.Context + 1), now, effects);
        }
    }

    /// <summary>Called when a shard has applied dots of the replica.</summary>
    public void Moved(ReplicaId replica, MonotonicTime now, List<GossipEffect> effects)
    {
        if (_wanted.TryGetValue(replica, out var wanted))
        {
            Continue(replica, wanted, now, effects);
        }
    }

    /// <summary>
    /// Handles a part of a response. The shard applies its dots whatever the token, but only the awaited token advances the pull.
    /// </summary>
    public void Answered(Peer from, GossipMessage.PullReply reply, MonotonicTime now, List<GossipEffect> effects)
    {
        from.PullAnswers.Answered(reply.Token, now);
        if (
            !_wanted.TryGetValue(reply.Replica, out var wanted)
            || wanted.Pull is not { } pull
            || pull.Token != reply.Token
            || pull.Peer != from.Id
        )
        {
            return;
        }

        pull.Take(reply.Dots, reply.Last, now);
        if (reply.Dots is { } dots)
        {
            wanted.Answered(from.Id, dots.Horizon);
        }

        if (reply.Last && !pull.IsUseful)
        {
            GiveUp(reply.Replica, wanted, now, effects);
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
        var wait = pull.HasBegun ? state.Options.PullTimeout : pull.Wait;
        if (quiet >= wait)
        {
            wanted.WasSilent(pull.Peer, wait, state.Options.PullTimeout);
            Leave(timer.Replica, wanted, now, effects);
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
            GiveUp(replica, wanted, now, effects);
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
            // A push, or a late response from another peer, has already delivered the requested dots.
            End(replica, wanted, now, effects);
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

        End(replica, wanted, now, effects);
    }

    /// <summary>Drops a source that did not deliver. This node asks it again only after a new offer.</summary>
    private void GiveUp(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.Remove(wanted.Pull!.Peer);
        Leave(replica, wanted, now, effects);
    }

    private void Leave(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.DropReached(state.Contexts.PositionOf(replica)!.Value.Context);
        End(replica, wanted, now, effects);
    }

    private void End(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
    {
        wanted.Pull = null;
        _outstanding--;
        StartWaiting(replica, wanted, now, effects);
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
                StartWaiting(replica, wanted, now, effects);
                return;
            }
        }
    }

    private void StartWaiting(ReplicaId replica, WantedReplica wanted, MonotonicTime now, List<GossipEffect> effects)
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
        var wait = WaitFor(wanted.Get(peer)!.Value, position);
        wanted.Pull = new OutstandingPull(token, peer, position, wait, now);
        state.Peers.Get(peer)!.PullAnswers.Asked(token, now);
        effects.Add(new GossipEffect.SendMessage(peer, new GossipMessage.Pull(token, replica, position)));
        effects.Add(new GossipEffect.ScheduleTimer(new GossipTimer.PullOverdue(replica, token), wait));
    }

    private TimeSpan WaitFor(PullSource source, PullPosition position)
    {
        var longest = state.Options.PullTimeout - source.SilentFor;
        if (position.CoveredTo > position.Context || source.Context - position.Context > SmallMax)
        {
            return longest;
        }

        // A pull takes at least as long as a digest.
        var peer = state.Peers.Get(source.Peer)!;
        var (digest, pull) = (peer.DigestAnswers.Wait(source.Silences), peer.PullAnswers.Wait(source.Silences));
        var wait = digest > pull ? digest : pull;
        return 2 * wait < longest ? wait : longest;
    }
}
