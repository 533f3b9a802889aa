namespace PresenceTracker.Protocol.Overlay;

/// <summary>
/// Chooses the few nodes with which this node exchanges broadcasts (HyParView). The active view holds these neighbors, and the passive view
/// holds possible replacements. A node joins through a contact (any other member), which passes its id along random walks; the node at the
/// end of each walk asks it for a link. <c>KeepLink</c> tests a link: a receiver that does not have it answers <c>Disconnect</c>.
/// </summary>
/// <remarks>
/// Deviation from the paper, where a node simply adds the node that it asked: here the other node must grant the request first. So a link
/// is one-sided only while a message is in flight, or from a lost message until the next <c>KeepLink</c>. Messages between two nodes stay
/// in order, so a node's latest message wins, and only the requester needs to tell its requests apart.
/// </remarks>
internal sealed class Neighborhood(OverlayOptions options, PartialView active, PassiveView passive, TokenSource tokens)
{
    private static readonly OverlayMessage.Disconnect Disconnect = new();

    private readonly SortedList<NodeId, PendingRequest> _requests = [];
    private bool _isContactWanted;
    private int _contactsLost;
    private MonotonicTime? _linksCheckedAt;
    private int _recentlyLost;

    public PartialView Active { get; } = active;

    public PassiveView Passive { get; } = passive;

    /// <summary>Asks the contact for a link, and to start the random walks that find more neighbors.</summary>
    public void Join(NodeId contact, OverlayStep step)
    {
        if (Active.Contains(contact))
            return;

        var token = tokens.Next();
        SendRequest(contact, new PendingRequest(token, IsUrgent: true, MakesRoom: true), new OverlayMessage.Join(token), step);
    }

    /// <summary>Asks the newcomer whose walk ends here for a link. With too many open requests, only adds it to the passive view.</summary>
    public void OnWalkEnded(NodeId newcomer, OverlayStep step)
    {
        if (_requests.Count >= options.RequestsMax)
            Passive.Add(newcomer, []);
        else if (!Active.Contains(newcomer))
            Request(newcomer, makesRoom: true, step);
    }

    /// <summary>Grants a high-priority request even if a random neighbor must be dropped, and another only if a slot is free.</summary>
    public void OnRequest(NodeId peer, ulong token, NeighborPriority priority, OverlayStep step)
    {
        var isGranted = Active.Contains(peer) || priority == NeighborPriority.High || !Active.IsFull;
        step.Send(peer, new OverlayMessage.NeighborReply(token, isGranted));
        CheckLinks(step);
        if (isGranted)
        {
            Connect(peer, step);
        }
        else
        {
            // The peer is alive and has room, so keep it as a candidate.
            Passive.Add(peer, []);
        }
    }

    /// <summary>As the contact, accepts the newcomer even if it must drop a neighbor, and starts a walk at each other neighbor.</summary>
    public void OnJoin(NodeId newcomer, ulong token, OverlayStep step)
    {
        step.Send(newcomer, new OverlayMessage.NeighborReply(token, IsGranted: true));

        // A newcomer may join twice if the first response was lost. One round of walks is enough.
        if (Active.Contains(newcomer))
            return;

        Connect(newcomer, step);
        foreach (var neighbor in Active.Nodes.Where(neighbor => neighbor != newcomer))
        {
            step.Send(neighbor, new OverlayMessage.ForwardJoin(newcomer, options.WalkLength));
        }
    }

    public void OnReply(NodeId peer, OverlayMessage.NeighborReply reply, OverlayStep step)
    {
        if (!IsAwaited(peer, reply.Token, out var request))
        {
            step.Report(OverlayViolation.UnawaitedReply, peer);

            // The response came too late. Close the link, unless the peer is a neighbor by now or a later request is still outstanding.
            if (reply.IsGranted && !Active.Contains(peer) && !_requests.ContainsKey(peer))
                step.Send(peer, Disconnect);
            return;
        }

        _requests.Remove(peer);
        if (!reply.IsGranted)
        {
            OnRejected(peer, request);
        }
        else if (request.MakesRoom || !Active.IsFull || Active.Contains(peer))
        {
            Connect(peer, step);
        }
        else
        {
            // Another node has taken the free slot meanwhile.
            step.Send(peer, Disconnect);
        }
    }

    public void OnOverdue(NodeId peer, ulong token, OverlayStep step)
    {
        if (!IsAwaited(peer, token, out _))
            return;

        GiveUpRequest(peer);

        // The peer may have asked this node at the same time, and so be a neighbor already.
        if (Active.Contains(peer))
            return;

        // The peer may have granted the request even though no response arrived.
        step.Send(peer, Disconnect);
        Passive.Remove(peer);
    }

    public void OnDisconnect(NodeId peer, OverlayStep step)
    {
        if (!Active.Remove(peer))
            return;

        step.Emit(new OverlayEffect.NeighborDown(peer));
        Passive.Add(peer, []);

        // The peer has just dropped this node to make room for another, so it would reject a request.
        Passive.RecordRejection(peer);
    }

    public void OnKeepLink(NodeId peer, OverlayStep step)
    {
        if (Active.Contains(peer))
            return;

        // If a request to the peer is outstanding, its response decides whether there is a link.
        if (!_requests.ContainsKey(peer))
            step.Send(peer, Disconnect);
        CheckLinks(step);
    }

    /// <summary>Removes the node from the active and the passive view.</summary>
    public void Remove(NodeId peer, OverlayStep step)
    {
        GiveUpRequest(peer);
        Passive.Remove(peer);
        if (!Active.Remove(peer))
            return;

        step.Emit(new OverlayEffect.NeighborDown(peer));

        // Deviation from the paper: a node that loses most of its neighbors within one period assumes a mass failure. Some nodes have
        // then lost all their neighbors. They receive nothing, and notice nothing until they send. So this node sends one message to each
        // node in its passive view, and each receiver checks its own neighbors.
        if (++_recentlyLost == (options.ActiveMax / 2) + 1)
            SendKeepLink(Passive.Nodes, step);
    }

    public void RemoveAt(string address, OverlayStep step)
    {
        if ((Active.At(address) ?? _requests.Keys.FirstOrDefault(asked => asked.Address == address)) is { } peer)
            Remove(peer, step);
    }

    /// <summary>Ends every link, and every request.</summary>
    public void DisconnectAll(OverlayStep step)
    {
        foreach (var peer in _requests.Keys.Where(peer => !Active.Contains(peer)))
        {
            step.Send(peer, Disconnect);
        }

        _requests.Clear();
        foreach (var peer in Active.Nodes.ToArray())
        {
            Drop(peer, step);
        }
    }

    /// <summary>Called periodically. Tests the links, and allows new requests for a contact and to nodes that had no room before.</summary>
    public void BeginPeriod(OverlayStep step)
    {
        Passive.ClearRejections();
        _isContactWanted = false;
        _contactsLost = 0;
        _recentlyLost = 0;
        SendKeepLink(Active.Nodes, step);
    }

    /// <summary>
    /// HyParView, active view management: the node asks a random node of its passive view, and asks another if that node fails or
    /// rejects. Deviation: it sends one request per free slot in parallel. With no neighbors at all it sends only one, because the
    /// receiver has to make room.
    /// </summary>
    public void Refill(OverlayStep step)
    {
        var isAlone = Active.Count == 0;
        var freeSlots = isAlone ? 1 : options.ActiveMax - Active.Count;
        while (_requests.Count < freeSlots && Passive.PickCandidate(_requests.ContainsKey) is { } candidate)
        {
            Request(candidate, makesRoom: false, step);
        }

        // A small group of nodes that know only each other is as isolated as a single node.
        if (freeSlots > 0 && _requests.Count == 0 && !_isContactWanted && (isAlone || Passive.Nodes.Count == 0))
        {
            _isContactWanted = true;
            step.Emit(new OverlayEffect.ContactWanted());
        }
    }

    private void Request(NodeId peer, bool makesRoom, OverlayStep step)
    {
        var token = tokens.Next();
        var isUrgent = Active.Count == 0;
        var priority = isUrgent ? NeighborPriority.High : NeighborPriority.Low;
        SendRequest(peer, new PendingRequest(token, isUrgent, makesRoom), new OverlayMessage.NeighborRequest(token, priority), step);
    }

    private void SendRequest(NodeId peer, PendingRequest request, OverlayMessage message, OverlayStep step)
    {
        _requests[peer] = request;
        step.Send(peer, message);
        step.Schedule(new OverlayTimer.RequestOverdue(peer, request.Token), OverlayOptions.RequestTimeout);
    }

    private bool IsAwaited(NodeId peer, ulong token, out PendingRequest request) =>
        _requests.TryGetValue(peer, out request!) && request.Token == token;

    /// <summary>
    /// Gives up an unanswered request. After a mass failure many contacts are dead too, so this node asks for another contact without
    /// waiting for the next period. It tries as many contacts as its passive view can hold.
    /// </summary>
    private void GiveUpRequest(NodeId peer)
    {
        if (_requests.Remove(peer) && _isContactWanted && ++_contactsLost < options.PassiveMax)
            _isContactWanted = false;
    }

    private void OnRejected(NodeId peer, PendingRequest request)
    {
        if (request.IsUrgent)
        {
            // The peer rejected an urgent request, so it has left the overlay.
            Passive.Remove(peer);
        }
        else if (Active.Count > 0)
        {
            // A node without neighbors skips this, and asks the peer again immediately with high priority.
            Passive.RecordRejection(peer);
        }
    }

    /// <summary>
    /// Deviation from the paper: a node that looks for neighbors has lost some, and other nodes may have died at the same time. So the
    /// receiver of a request checks its own links, to avoid rejecting requests because dead neighbors fill its view. This also spreads
    /// the news of a mass failure. A node checks at most once per request timeout, however many nodes ask.
    /// </summary>
    private void CheckLinks(OverlayStep step)
    {
        if (_linksCheckedAt is { } last && step.Now - last < OverlayOptions.RequestTimeout)
            return;

        _linksCheckedAt = step.Now;
        SendKeepLink(Active.Nodes, step);
    }

    private static void SendKeepLink(IReadOnlyList<NodeId> peers, OverlayStep step)
    {
        foreach (var peer in peers)
        {
            step.Send(peer, new OverlayMessage.KeepLink());
        }
    }

    private void Connect(NodeId peer, OverlayStep step)
    {
        if (Active.Contains(peer))
            return;

        if (Active.IsFull)
            Drop(Active.Pick(_ => true)!, step);

        Passive.Remove(peer);
        Active.Add(peer);
        step.Emit(new OverlayEffect.NeighborUp(peer));
    }

    private void Drop(NodeId peer, OverlayStep step)
    {
        Active.Remove(peer);
        step.Send(peer, Disconnect);
        step.Emit(new OverlayEffect.NeighborDown(peer));
        Passive.Add(peer, []);
    }
}

/// <summary>A neighbor request that has not been answered yet.</summary>
/// <param name="Token">Distinguishes the request from an earlier one, whose timer or answer may still arrive.</param>
/// <param name="IsUrgent">Whether it is a join or a high-priority request. Only a node outside the overlay rejects those.</param>
/// <param name="MakesRoom">Whether this node drops a neighbor for the new link if necessary, or needs a free slot.</param>
internal sealed record PendingRequest(ulong Token, bool IsUrgent, bool MakesRoom);
