using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Tracks the replicas (each the data that one shard of one node writes) on which this node lags, and pulls (requests) the missing changes.
/// A context is the sequence number up to which a node has applied a replica, and a source is a peer whose context is ahead of this node's.
/// Each replica has at most one outstanding pull, and the total is bounded, so this node never gets more than it asked for.
/// </summary>
/// <remarks>
/// If a small response does not arrive, the node retries soon, with another source if there is one: fetching a few changes twice costs
/// less than waiting. It waits longer for a large response, or for the rest of a response that has begun: the link may just be slow, and
/// a retry would fetch the same data again.
/// </remarks>
internal sealed class PullTable(GossipState state)
{
    // A response counts as small up to this many missing operations (an estimate). With typical metas they take less than 20 KB.
    private const ulong SmallResponseMax = 64;

    private readonly SortedDictionary<ReplicaId, WantedReplica> _wanted = [];
    private int _outstanding;

    /// <summary>Records that a peer has reached that context of a replica, and pulls if this node holds the replica and lags.</summary>
    public void Offer(ReplicaId replica, NodeId peer, ulong context, GossipStep step)
    {
        if (state.Contexts.PositionOf(replica) is not { } position || position.Context >= context)
        {
            return;
        }

        if (!_wanted.TryGetValue(replica, out var wanted))
        {
            _wanted[replica] = wanted = new WantedReplica(replica);
        }

        wanted.Add(peer, context);
        StartIfPossible(wanted, step);
    }

    /// <summary>A shard has received new changes from a peer, but lacks earlier ones. That peer must have them.</summary>
    /// <param name="reported">The highest context of the replica that any peer has reported.</param>
    public void OfferGap(ReplicaId replica, NodeId via, ulong reported, GossipStep step)
    {
        if (state.Contexts.PositionOf(replica) is { } position)
        {
            Offer(replica, via, Math.Max(reported, position.Context + 1), step);
        }
    }

    /// <summary>Called when a shard has applied changes of the replica.</summary>
    public void OnPositionChanged(ReplicaId replica, GossipStep step)
    {
        if (_wanted.TryGetValue(replica, out var wanted))
        {
            Continue(wanted, step);
        }
    }

    /// <summary>Handles a part of a response. Its changes are applied in any case, but only the awaited token advances the pull.</summary>
    public void OnReply(Peer from, GossipMessage.PullReply reply, GossipStep step)
    {
        from.PullTimeout.OnResponse(reply.Token, step.Now);
        if (_wanted.GetValueOrDefault(reply.Replica) is not { Pull: { } pull } wanted || pull.Token != reply.Token || pull.Peer != from.Id)
        {
            return;
        }

        pull.OnPart(reply.Changes, reply.Last, step.Now);
        if (reply.Changes is { } changes)
        {
            wanted.OnResponse(from.Id, changes.LatestVersion);
        }

        if (reply.Last && !pull.IsUseful) // The response had nothing that this node lacked.
        {
            DropSource(wanted, step);
            return;
        }

        Continue(wanted, step);
    }

    public void TimerFired(GossipTimer.PullOverdue timer, GossipStep step)
    {
        if (_wanted.GetValueOrDefault(timer.Replica) is not { Pull: { } pull } wanted || pull.Token != timer.Token)
        {
            return;
        }

        var quiet = step.Now - pull.LastProgress;
        var wait = pull.HasBegun ? GossipOptions.PullTimeout : pull.Timeout;
        if (quiet >= wait)
        {
            wanted.OnTimeout(pull.Peer, wait);
            EndPull(wanted, step);
            return;
        }

        step.Schedule(timer, wait - quiet);
    }

    /// <summary>The peer will not answer any more. Moves its pulls to other sources immediately.</summary>
    public void Forget(NodeId peer, GossipStep step)
    {
        foreach (var wanted in _wanted.Values.ToList())
        {
            wanted.Remove(peer);
            DropIfDone(wanted);
        }

        foreach (var wanted in _wanted.Values.Where(wanted => wanted.Pull?.Peer == peer).ToList())
        {
            DropSource(wanted, step);
        }
    }

    /// <summary>The replica is no longer held.</summary>
    public void Forget(ReplicaId replica, GossipStep step)
    {
        if (_wanted.Remove(replica, out var wanted) && wanted.Pull is not null)
        {
            _outstanding--;
            StartNext(step);
        }
    }

    // Waits until the shard has applied the whole response. Then pulls again if that peer is still ahead, and otherwise ends the pull.
    private void Continue(WantedReplica wanted, GossipStep step)
    {
        var position = PositionOf(wanted);
        wanted.DropReached(position.Context);
        if (wanted.Pull is not { } pull)
        {
            DropIfDone(wanted);
            return;
        }

        // No source is ahead any more if changes that a peer sent unasked, or a late response, have closed the gap already.
        var isObsolete = !pull.HasBegun && wanted.Best is null;
        if (!isObsolete && !pull.IsAppliedAt(position))
        {
            return;
        }

        if (wanted.Has(pull.Peer))
        {
            Send(wanted, pull.Peer, step);
            return;
        }

        EndPull(wanted, step);
    }

    /// <summary>Drops a source that did not deliver. This node asks it again only after it reports once more that it is ahead.</summary>
    private void DropSource(WantedReplica wanted, GossipStep step)
    {
        wanted.Remove(wanted.Pull!.Peer);
        EndPull(wanted, step);
    }

    private void EndPull(WantedReplica wanted, GossipStep step)
    {
        wanted.DropReached(PositionOf(wanted).Context);
        wanted.Pull = null;
        _outstanding--;
        StartIfPossible(wanted, step);
        DropIfDone(wanted);
        StartNext(step);
    }

    private void DropIfDone(WantedReplica wanted)
    {
        if (wanted.Pull is null && wanted.Best is null)
        {
            _wanted.Remove(wanted.Id);
        }
    }

    /// <summary>Starts the next waiting pull. Every waiting replica has a source, so the search skips only outstanding pulls.</summary>
    private void StartNext(GossipStep step)
    {
        if (_outstanding < state.Options.PullsMax && _wanted.Values.FirstOrDefault(wanted => wanted.Pull is null) is { } next)
        {
            StartIfPossible(next, step);
        }
    }

    private void StartIfPossible(WantedReplica wanted, GossipStep step)
    {
        if (wanted.Pull is null && wanted.Best is { } best && _outstanding < state.Options.PullsMax)
        {
            _outstanding++;
            Send(wanted, best.Peer, step);
        }
    }

    private void Send(WantedReplica wanted, NodeId peer, GossipStep step)
    {
        var position = PositionOf(wanted);
        var token = state.Tokens.Next();
        var wait = TimeoutFor(wanted.Get(peer)!.Value, position);
        wanted.Pull = new OutstandingPull(token, peer, position, wait, step.Now);
        state.Peers.Get(peer)!.PullTimeout.OnRequest(token, step.Now);
        step.Send(peer, new GossipMessage.Pull(token, wanted.Id, position));
        step.Schedule(new GossipTimer.PullOverdue(wanted.Id, token), wait);
    }

    private PullPosition PositionOf(WantedReplica wanted) => state.Contexts.PositionOf(wanted.Id)!.Value;

    private TimeSpan TimeoutFor(PullSource source, PullPosition position)
    {
        var longest = GossipOptions.PullTimeout - source.SilentFor; // The source is dropped once its timeouts add up to PullTimeout.
        if (position.SnapshotReceivedTo > position.Context || source.Context - position.Context > SmallResponseMax)
        {
            return longest; // A snapshot is under way, or much is missing.
        }

        // A peer answers a pull no faster than a digest (a comparison of state), so use the longer of the two measured timeouts.
        var peer = state.Peers.Get(source.Peer)!;
        var (digest, pull) = (peer.DigestTimeout.After(source.Timeouts), peer.PullTimeout.After(source.Timeouts));
        var wait = digest > pull ? digest : pull;
        // If no time would remain for a retry of the same length, wait for all of the remaining time.
        return 2 * wait < longest ? wait : longest;
    }
}
