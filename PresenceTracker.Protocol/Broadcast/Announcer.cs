namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// Serves the lazy links of Plumtree, which carry only the ids of broadcasts instead of their payloads. These announcements are not urgent,
/// so this class batches them, as the paper allows. It sends nothing while there is nothing to announce.
/// </summary>
internal sealed class Announcer(SortedList<NodeId, BroadcastPeer> peers, TokenSource tokens)
{
    private ulong? _timer;

    public void Announce(BroadcastPeer peer, Announcement announcement, BroadcastStep step)
    {
        peer.Announcements.Add(announcement);
        if (peer.Announcements.Count >= BroadcastOptions.AnnouncementsMax)
        {
            Send(peer, step);
        }
        else if (_timer is null)
        {
            _timer = step.Schedule(new BroadcastTimer.AnnounceDue(tokens.Next()), BroadcastOptions.AnnounceInterval);
        }
    }

    public void OnDue(ulong token, BroadcastStep step)
    {
        if (token != _timer)
            return;

        _timer = null;
        foreach (var peer in peers.Values)
        {
            if (peer.Announcements.Count > 0)
                Send(peer, step);
        }
    }

    private static void Send(BroadcastPeer peer, BroadcastStep step)
    {
        step.Send(peer.Id, new BroadcastMessage.IHave([.. peer.Announcements]));
        peer.Announcements.Clear();
    }
}

/// <summary>The sender has this broadcast and has not sent it to the receiver.</summary>
/// <param name="Hops">The hop count that the broadcast would have on arrival at the receiver.</param>
internal readonly record struct Announcement(BroadcastId Id, int Hops);
