namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// Delivers messages to other nodes, at most once and in order per sender. No message is lost as long as neither node suspects the other
/// and the link between them works. Each peer has its own queue and limit on bytes in flight, so a slow peer delays only the callers that
/// send to it, and no other traffic on the connection. A node that may have missed a message notifies its subscribers.
/// </summary>
/// <remarks>
/// A state machine without I/O; one actor owns it. A message can be addressed to groups (such as topics). Nodes send each other a versioned
/// list of the groups that they have subscribers of, so that only those nodes get the message. Besides a send, four numbered requests wait
/// for peers, with a timeout: a join until they know of this node's new group, a search until they have reported their groups, a barrier
/// until the messages in transit have been delivered, and a drain (at shutdown) until they have acknowledged all messages.
/// <para>A peer is <em>gone</em> while it is down, and its link is <em>broken</em> if it stays silent without being suspected. Messages for
/// it are then dropped. Otherwise it is <em>reachable</em>, and also <em>responsive</em> (worth waiting for) unless it is suspected or has
/// been silent for a while. It has <em>ended</em> once it is stopping and has nothing more to deliver, so losing it loses nothing.</para>
/// <para>The loss of a peer is reported once. If it stays down, it is <em>presumed dead</em>, because most replaced nodes never return
/// at their address. Barriers then pass without it, and its return is reported instead.</para>
/// </remarks>
/// <param name="lastStream">Streams are numbered from here. A stream is the frames (message batches) to a peer until a reset.</param>
internal sealed class DeliveryCore(DeliveryOptions options, ulong lastStream = 0)
{
    // How many inboxes of former peers to keep. Each may hold thousands of groups, and a peer rarely returns after so long a pause.
    private const int FormerInboxesMax = 100;

    private readonly SortedDictionary<string, Peer> _byAddress = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, int> _waiting = []; // For each blocked send, the number of full queues that it waits for.
    private readonly SortedDictionary<ulong, (ulong Group, MonotonicTime Until)> _searches = [];
    private readonly TokenSource _streams = new(lastStream);
    private readonly Queue<Inbox> _formerInboxes = [];
    private readonly OwnGroups _groups = new();
    private readonly MessageBarrier _barrier = new(lastStream);

    // The same peers in address order, as an array, because each message iterates over all of them.
    private Peer[] _peers = [];
    private long _backlogBytes; // Received, but not yet handled by local subscribers. Above the limit, acknowledgements stop.
    private MonotonicTime _hadRoomAt;
    private MonotonicTime? _answersBarriersFrom;
    private (ulong Number, MonotonicTime Until)? _drain;
    private bool _isTickScheduled;

    /// <summary>The size in bytes of the longest queue for any peer.</summary>
    public long QueuedBytes
    {
        get
        {
            var most = 0L;
            foreach (var peer in _peers)
                most = Math.Max(most, peer.Queue.QueuedBytes);
            return most;
        }
    }

    public bool HasPeers => _peers.Length > 0;

    /// <summary>The peers that are not down, but do not respond to this node. The list is replaced, never modified.</summary>
    public IReadOnlyList<NodeId> BrokenLinks { get; private set; } = [];

    /// <summary>Whether a caller has sent a message to groups. A peer that this node meets afterwards may have missed it.</summary>
    public bool HasPublished { get; private set; }

    /// <summary>Whether a drain has completed, so that the core rejects all messages.</summary>
    public bool HasDrained { get; private set; }

    private bool HasRoom => _backlogBytes <= options.BacklogBytesMax;

    /// <param name="now">The current time. It must never go backwards.</param>
    public void Handle(DeliveryInput input, MonotonicTime now, List<DeliveryEffect> effects)
    {
        Apply(input, now, effects);
        if (_groups.IsWaiting)
            _groups.CompleteJoins(AcknowledgedGroupsVersion(), now, effects);

        if (_searches.Count > 0)
            CompleteSearches(now, effects);

        if (_barrier.IsWaiting)
            _barrier.Advance(BarrierPeers(now), now, effects);

        if (_drain is { } drain)
            CompleteDrainIfDone(drain.Number, isLate: now >= drain.Until, effects);

        if (!_isTickScheduled && (_groups.IsWaiting || _searches.Count > 0 || _barrier.IsWaiting || _peers.Any(NeedsTick)))
        {
            _isTickScheduled = true;
            effects.Add(new DeliveryEffect.ScheduleTick(options.TickInterval));
        }
    }

    /// <summary>Whether the peer's last frame has yet to arrive, and still can.</summary>
    internal bool AwaitsEndOf(NodeId node) => Find(node) is { Inbox.HasEnded: false, Queue.IsGone: false };

    /// <summary>Whether the peer is down, and did not deliver all of its messages before.</summary>
    internal bool IsDown(NodeId node) => Find(node) is { Inbox: { HasEnded: false, DownSince: not null } };

    private void Apply(DeliveryInput input, MonotonicTime now, List<DeliveryEffect> effects)
    {
        switch (input)
        {
            case DeliveryInput.Send send:
                Send(send, effects);
                break;
            case DeliveryInput.Join(var number, var group):
                QueueForAllPeers(_groups.Join(number, group, now + options.JoinWaitMax));
                break;
            case DeliveryInput.Leave(var group):
                QueueForAllPeers(_groups.Leave(group));
                break;
            case DeliveryInput.Find(var number, var group):
                _searches.Add(number, (group, now + options.JoinWaitMax));
                break;
            case DeliveryInput.Flush:
                Flush(now, effects);
                break;
            case DeliveryInput.Drain(var number):
                _drain = (number, now + options.DrainWaitMax);
                Flush(now, effects);
                break;
            case DeliveryInput.Barrier(var number):
                _barrier.Add(number, now + options.BarrierWaitMax);
                break;
            case DeliveryInput.BarrierReceived(var from, var round, IsReply: true):
                _barrier.OnReply(from, round);
                break;
            case DeliveryInput.BarrierReceived(var from, var round, IsReply: false) when !(now < _answersBarriersFrom):
                effects.Add(new DeliveryEffect.SendBarrier(from, round, IsReply: true));
                break;
            case DeliveryInput.CheckLink(var node) when Find(node) is { Queue.HasFramesInFlight: false } peer:
                peer.Queue.Add(_groups.EmptyUpdate); // Gives an idle link something to acknowledge, so that silence is noticed.
                Pump(peer, now, effects);
                break;
            case DeliveryInput.MessageReceived(var from, var message) when Find(from) is { } peer:
                Receive(peer, message, now, effects);
                break;
            case DeliveryInput.Handled(var bytes):
                OnHandled(bytes, effects);
                break;
            case DeliveryInput.Tick:
                Tick(now, effects);
                break;
            case DeliveryInput.PeerUp(var node):
                AddPeer(node, now, effects);
                Pump(_byAddress[node.Address], now, effects);
                break;
            case DeliveryInput.PeerTrusted(var node):
                Find(node)?.Queue.Trust();
                break;
            case DeliveryInput.Stalled(var stalled):
                foreach (var silent in _peers.Where(other => stalled is null || other.Node == stalled))
                    silent.Queue.ExcuseSilence();
                break;
            case DeliveryInput.PeerSuspected(var node) when Find(node) is { } peer:
                peer.Queue.Suspect(effects);
                Pump(peer, now, effects);
                break;
            case DeliveryInput.PeerGone(var node, var mayReturn) when Find(node) is { } peer:
                OnPeerGone(peer, effects);
                if (mayReturn)
                    peer.Inbox.DownSince ??= now;
                else
                    Forget(peer);
                break;
            case DeliveryInput.SelfRenamed: // This node has a new id, for which its peers know no stream.
                foreach (var peer in _peers)
                {
                    peer.Queue.BeginStream(effects);
                    Pump(peer, now, effects);
                }

                break;
        }
    }

    private void Flush(MonotonicTime now, List<DeliveryEffect> effects)
    {
        foreach (var peer in _peers)
        {
            Pump(peer, now, effects);
        }
    }

    private void QueueForAllPeers(GroupUpdate update)
    {
        foreach (var peer in _peers)
        {
            peer.Queue.Add(update);
        }
    }

    private ulong AcknowledgedGroupsVersion() =>
        _peers.Where(peer => peer.Queue.IsResponsive).Select(peer => peer.GroupsVersion).DefaultIfEmpty(ulong.MaxValue).Min();

    private bool KnowsGroups(Peer peer) => peer.GroupsVersion >= _groups.CompletedVersion;

    private bool NeedsTick(Peer peer) => peer.Queue.HasFramesInFlight || peer.Inbox.OwesAck || (!peer.Queue.IsGone && !KnowsGroups(peer));

    // Until now, the peer left this node out of groups that it did not know of. If such a join has completed, messages may be missing.
    private void OnGroupsKnown(Peer peer, ulong version, List<DeliveryEffect> effects)
    {
        if (_groups.CompletedBetween(peer.GroupsVersion, version) is { IsEmpty: false } late)
            effects.Add(new DeliveryEffect.MessagesMissed(late));
        peer.GroupsVersion = Math.Max(peer.GroupsVersion, version);
    }

    private bool IsPresumedDead(Peer peer, MonotonicTime now) =>
        peer.Inbox.DownSince is { } since && now - since >= options.PresumedDeadAfter;

    private List<BarrierPeer> BarrierPeers(MonotonicTime now)
    {
        var senders = _peers.Where(peer => !peer.Inbox.HasEnded && !IsPresumedDead(peer, now));
        return [.. senders.Select(peer => new BarrierPeer(peer.Node, peer.IsReachable, KnowsGroups(peer)))];
    }

    private void CompleteSearches(MonotonicTime now, List<DeliveryEffect> effects)
    {
        var isKnown = _peers.All(peer => peer.Inbox.Groups.IsKnown || !peer.Queue.IsResponsive);
        foreach (var (number, (group, until)) in _searches.ToList())
        {
            if (!isKnown && now < until)
                continue;

            _searches.Remove(number);
            var members = _peers.Where(peer => peer.IsReachable && peer.Inbox.Groups.IsKnown && peer.Inbox.Groups.HasAny([group]));
            effects.Add(new DeliveryEffect.Found(number, [.. members.Select(peer => peer.Node)]));
        }
    }

    private void CompleteDrainIfDone(ulong number, bool isLate, List<DeliveryEffect> effects)
    {
        var awaited = _peers.Where(peer => peer.Queue is { IsResponsive: true, Unacknowledged: > 0 }).ToList();
        if (awaited.Count > 0 && !isLate)
        {
            awaited.ForEach(peer => peer.Queue.AskToDrain(effects));
            return;
        }

        foreach (var peer in _peers)
        {
            if (peer.Queue.Unacknowledged is > 0 and var count)
                effects.Add(new DeliveryEffect.Abandoned(peer.Node, count));
            peer.Queue.End(effects);
            MarkGone(peer, effects);
        }

        (_drain, HasDrained) = (null, true);
        effects.Add(new DeliveryEffect.Accepted(number));
    }

    private Peer? Find(NodeId node) => _byAddress.TryGetValue(node.Address, out var peer) && peer.Node == node ? peer : null;

    private void AddPeer(NodeId node, MonotonicTime now, List<DeliveryEffect> effects)
    {
        if (Find(node) is { } known)
        {
            if (IsPresumedDead(known, now))
                ReportReturn(now, effects);
            known.Inbox.DownSince = null;
            known.Queue.Trust();
            return;
        }

        if (_byAddress.TryGetValue(node.Address, out var former))
        {
            OnPeerGone(former, effects);
            Forget(former);
        }

        // A new process sends this node everything until it has our groups, so it counts as knowing them. One that returns from a long
        // partition, perhaps with a higher incarnation, may still filter by an old list, so it counts as knowing none.
        var earlier = _formerInboxes.LastOrDefault(inbox => inbox.Peer.IsSameProcess(node));
        var inbox = _formerInboxes.FirstOrDefault(inbox => inbox.Peer == node) ?? new Inbox(node, options);
        if (earlier?.DownSince is not null)
            ReportReturn(now, effects);
        inbox.DownSince = null;
        _byAddress[node.Address] = new Peer(node, new PeerQueue(node, options, _streams, hasGap: HasPublished), inbox)
        {
            GroupsVersion = earlier is null ? _groups.Version : 0,
        };
        _peers = [.. _byAddress.Values];
        inbox.RequestIgnoredFrames(effects);
    }

    // Barriers have passed without this peer, so clients may have moved here from another node that missed its messages. Other nodes may
    // presume it dead for a little longer. Their barriers must fail meanwhile, because their clients would arrive after this notice.
    private void ReportReturn(MonotonicTime now, List<DeliveryEffect> effects)
    {
        effects.Add(new DeliveryEffect.MessagesMissed());
        _answersBarriersFrom = now + options.ReturnSpreadMax;
    }

    private void OnPeerGone(Peer peer, List<DeliveryEffect> effects)
    {
        if (peer.Inbox is { HasEnded: false, DownSince: null })
            effects.Add(new DeliveryEffect.MessagesMissed());
        MarkGone(peer, effects);
    }

    // Keeps the inbox: the peer may still be alive and return, and then no message may be delivered twice.
    private void Forget(Peer peer)
    {
        _byAddress.Remove(peer.Node.Address);
        _peers = [.. _byAddress.Values];
        peer.Inbox.OnPeerGone();
        _formerInboxes.Enqueue(peer.Inbox);
        if (_formerInboxes.Count > FormerInboxesMax)
            _formerInboxes.Dequeue();
    }

    private void Send(DeliveryInput.Send send, List<DeliveryEffect> effects)
    {
        Peer[] peers = send switch
        {
            { To: { } to } => Find(to) is { } only ? [only] : [],
            { Groups: { } groups } => [.. _peers.Where(peer => peer.Inbox.Groups.HasAny(groups))],
            _ => _peers,
        };
        if (HasDrained || peers.Any(peer => !peer.Queue.HasRoom))
        {
            effects.Add(new DeliveryEffect.Rejected(send.Number));
            return;
        }

        HasPublished |= send.Groups is not null;
        if (send.To is { } gone && peers.Length == 0)
            effects.Add(new DeliveryEffect.ReportDropped(gone, 1));

        var waiting = peers.Count(peer => peer.Queue.Add(send.Number, send.Content, effects));
        if (waiting > 0)
            _waiting.Add(send.Number, waiting);
        else
            effects.Add(new DeliveryEffect.Accepted(send.Number));
    }

    // Sends as many frames as the limit on bytes in flight allows, then completes the blocked sends that no longer wait for any queue.
    private void Pump(Peer peer, MonotonicTime now, List<DeliveryEffect> effects)
    {
        if (peer.Queue.IsLinkBroken != peer.IsListedAsBroken)
            LinkChanged(peer, effects);

        if (peer.Queue is { LacksGroups: true })
            peer.Queue.Add(_groups.All);

        peer.Queue.Pump(now, effects);
        while (peer.Queue.TakeAdmitted(out var number))
        {
            if (--_waiting[number] > 0)
                continue;

            _waiting.Remove(number);
            effects.Add(new DeliveryEffect.Accepted(number));
        }
    }

    private void LinkChanged(Peer peer, List<DeliveryEffect> effects)
    {
        peer.IsListedAsBroken = peer.Queue.IsLinkBroken;
        BrokenLinks = [.. _peers.Where(other => other.IsListedAsBroken).Select(other => other.Node)];
        if (!peer.Queue.IsGone)
            effects.Add(new DeliveryEffect.LinkChanged(peer.Node, peer.IsListedAsBroken));
    }

    private void MarkGone(Peer peer, List<DeliveryEffect> effects)
    {
        peer.GroupsVersion = 0;
        peer.Queue.MarkGone(effects);
        Pump(peer, default, effects);
    }

    private void Receive(Peer peer, DeliveryMessage message, MonotonicTime now, List<DeliveryEffect> effects)
    {
        switch (message)
        {
            case DeliveryMessage.Frame when peer.Queue.IsLinkBroken:
                // The frame may have waited in a TCP buffer for minutes. If it is still wanted, the peer resends it once the link works.
                break;
            case DeliveryMessage.Frame frame:
                if (HasRoom)
                    _hadRoomAt = now;

                _backlogBytes += peer.Inbox.Receive(frame, effects);
                if (peer.Inbox.HasEnded)
                    OnGroupsKnown(peer, ulong.MaxValue, effects);
                if (peer.Inbox.IsAckDue && HasRoom)
                    peer.Inbox.Acknowledge(effects);
                break;
            case DeliveryMessage.Received received: // An acknowledgement of this node's frames.
                peer.Queue.Receive(received, now, effects);
                Pump(peer, now, effects);
                break;
            // A higher version is meant for an earlier process at this address.
            case DeliveryMessage.GroupsKnown(var version) when version <= _groups.Version:
                OnGroupsKnown(peer, version, effects);
                break;
            case DeliveryMessage.Ask ask: // The peer asks which of its frames have arrived.
                peer.Inbox.Answer(ask, HasRoom, effects);
                break;
        }
    }

    private void OnHandled(int bytes, List<DeliveryEffect> effects)
    {
        var hadRoom = HasRoom;
        _backlogBytes -= bytes;
        if (!hadRoom && HasRoom)
            SendAcknowledgements(effects);
    }

    private void Tick(MonotonicTime now, List<DeliveryEffect> effects)
    {
        _isTickScheduled = false;
        if (HasRoom)
            SendAcknowledgements(effects);
        else if (now - _hadRoomAt >= options.ReadWaitMax)
            effects.Add(new DeliveryEffect.SkipStalledReaders()); // Stops a stalled local subscriber from blocking the senders.

        foreach (var peer in _peers)
        {
            // The peer's acknowledgement of our groups may have been lost, and an empty update makes it send another. Ask on every tick
            // while a join waits, and otherwise only when no frames are in flight.
            if (_groups.IsWaiting ? peer.GroupsVersion < _groups.Version : !KnowsGroups(peer) && !peer.Queue.HasFramesInFlight)
                peer.Queue.Add(_groups.EmptyUpdate);

            // Asks a silent peer for an acknowledgement. After too many unanswered requests, senders stop waiting for it.
            peer.Queue.AskIfSilent(now, effects);
            Pump(peer, now, effects);
        }
    }

    private void SendAcknowledgements(List<DeliveryEffect> effects)
    {
        foreach (var peer in _peers.Where(peer => peer.Inbox.OwesAck))
        {
            peer.Inbox.Acknowledge(effects);
        }
    }

    // Queue is the sending side of the link to the peer, and Inbox the receiving side.
    private sealed record Peer(NodeId Node, PeerQueue Queue, Inbox Inbox)
    {
        /// <summary>The version of this node's groups that the peer has acknowledged.</summary>
        public ulong GroupsVersion { get; set; }

        public bool IsListedAsBroken { get; set; }

        public bool IsReachable => !Queue.IsGone && !Queue.IsLinkBroken;
    }
}
