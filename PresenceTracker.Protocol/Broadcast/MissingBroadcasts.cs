namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// Plumtree, tree repair: an announced payload may still arrive along the tree. If it does not arrive in time, this node requests it from
/// the first announcer and makes that link eager. It then tries the other announcers in turn, until the payload arrives.
/// </summary>
/// <remarks>An eager link carries payloads; the other links only announce their ids. The request is called a graft.</remarks>
internal sealed class MissingBroadcasts(BroadcastOptions options, SortedList<NodeId, BroadcastPeer> peers, TokenSource tokens)
{
    private readonly SortedDictionary<BroadcastId, MissingBroadcast> _byId = [];
    private readonly TreeDelay _delay = new();

    public void OnAnnounced(BroadcastId id, NodeId announcer, BroadcastStep step)
    {
        if (!_byId.TryGetValue(id, out var missing))
        {
            if (_byId.Count >= options.MissingMax)
                return;

            missing = new MissingBroadcast { FirstAnnouncedAt = step.Now };
            _byId.Add(id, missing);
        }

        if (missing.Announcers.Contains(announcer))
            return;

        missing.Announcers.Add(announcer);

        // If there are earlier announcers, a timer is already running for them.
        if (missing.Announcers.Count == 1)
            ScheduleGraft(id, missing, _delay.Timeout(step.Now), step);
    }

    /// <param name="isOvertaken">
    /// Whether a later broadcast of its origin came first. Its delay then includes another node's timeout, and counting it would raise the
    /// timeout with every loss. TCP ignores the round trips of retransmissions too (RFC 6298 §3).
    /// </param>
    public void OnReceived(BroadcastId id, NodeId from, MonotonicTime now, bool isOvertaken)
    {
        if (_byId.Remove(id, out var missing) && !isOvertaken)
            _delay.Record(now - (missing.RequestedFrom == from ? missing.RequestedAt : missing.FirstAnnouncedAt), now);
    }

    public void OnGraftDue(BroadcastId id, ulong token, BroadcastStep step)
    {
        if (!_byId.TryGetValue(id, out var missing) || missing.Token != token)
            return;

        while (missing.Announcers is [var announcer, ..])
        {
            missing.Announcers.RemoveAt(0);
            if (peers.GetValueOrDefault(announcer) is { } peer)
            {
                peer.IsEager = true;
                (missing.RequestedFrom, missing.RequestedAt) = (announcer, step.Now);
                step.Send(announcer, new BroadcastMessage.Graft(id));

                // The last announcer gets the maximum timeout, so that a node with a single distant announcer learns how long answers take.
                var timeout = missing.Announcers.Count > 0 ? _delay.Timeout(step.Now) : BroadcastOptions.GraftTimeoutMax;
                ScheduleGraft(id, missing, timeout, step);
                return;
            }
        }

        // No announcer is left. This node still accepts the payload if it arrives. Otherwise periodic gossip repairs the loss.
        _byId.Remove(id);
    }

    private void ScheduleGraft(BroadcastId id, MissingBroadcast missing, TimeSpan after, BroadcastStep step) =>
        missing.Token = step.Schedule(new BroadcastTimer.GraftDue(id, tokens.Next()), after);
}

/// <summary>A broadcast that was announced and has not come.</summary>
internal sealed class MissingBroadcast
{
    /// <summary>The neighbors that announced the broadcast and have not been asked yet, in order and without duplicates.</summary>
    public List<NodeId> Announcers { get; } = [];

    public required MonotonicTime FirstAnnouncedAt { get; init; }

    /// <summary>The neighbor that was asked for it last; null if none was.</summary>
    public NodeId? RequestedFrom { get; set; }

    public MonotonicTime RequestedAt { get; set; }

    /// <summary>The token of the timer at which the next announcer is asked.</summary>
    public ulong Token { get; set; }
}
