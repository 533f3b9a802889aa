namespace PresenceTracker.Protocol.Broadcast;

/// <summary>
/// Spreads broadcasts to every node over the links of the overlay: Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007). Payloads travel
/// along a self-organizing tree of <em>eager</em> links. The other, <em>lazy</em> links only announce the ids of broadcasts, so that each
/// node notices missing payloads and requests them. A <em>graft</em> is such a request and makes the link eager; a <em>prune</em> makes it
/// lazy.
/// </summary>
/// <remarks>
/// Not thread-safe: one actor owns it. It can repair only broadcasts that the neighbors still store. Digests (the state summaries that
/// nodes compare periodically) repair the rest, including everything that nodes missed during a partition.
/// </remarks>
internal sealed class BroadcastCore
{
    // No path through any cluster is this long, so a higher hop count is invalid.
    private const int HopsMax = 1_000;

    // The longest gap whose payloads are requested one by one (a heuristic). A longer gap follows a partition or a pause, and gossip
    // repairs it with fewer messages by fetching the missing changes in bulk.
    private const ulong SkippedMax = 16;

    // How far back broadcasts are announced to a new neighbor (a heuristic). Connections to dead nodes close sooner than this, and the
    // digests repair older broadcasts.
    private static readonly TimeSpan RecentFor = TimeSpan.FromSeconds(1);

    private static readonly BroadcastMessage.Prune Prune = new();

    private readonly BroadcastOptions _options;
    private readonly NodeId _self;
    private readonly TokenSource _tokens = new();

    // The neighbors in the overlay, by address.
    private readonly SortedList<NodeId, BroadcastPeer> _peers = [];
    private readonly KnownBroadcasts _known;
    private readonly PayloadStore _store;
    private readonly MissingBroadcasts _missing;
    private readonly Announcer _announcer;
    private readonly TreeRoot _root = new();
    private ulong _published;
    private ulong? _expiryTimer;

    /// <exception cref="ArgumentOutOfRangeException">An option is out of its range.</exception>
    public BroadcastCore(BroadcastOptions options, NodeId self)
    {
        options.Validate();
        _options = options;
        _self = self;
        _known = new KnownBroadcasts(options.OriginsMax);
        _store = new PayloadStore(options);
        _missing = new MissingBroadcasts(options, _peers, _tokens);
        _announcer = new Announcer(_peers, _tokens);
    }

    /// <summary>The neighbors that get payloads immediately, in address order. Costs O(neighbors).</summary>
    public IEnumerable<NodeId> EagerPeers => _peers.Values.Where(peer => peer.IsEager).Select(peer => peer.Id);

    /// <summary>Handles one input and appends its effects to <paramref name="effects"/>. The caller must execute them in order.</summary>
    /// <param name="now">Must not be earlier than in a previous call.</param>
    /// <exception cref="ArgumentException">The payload to publish exceeds <see cref="BroadcastOptions.PayloadBytesMax"/>.</exception>
    public void Handle(BroadcastInput input, MonotonicTime now, List<BroadcastEffect> effects)
    {
        var step = new BroadcastStep(now, effects);
        switch (input)
        {
            case BroadcastInput.NeighborUp up when !_peers.ContainsKey(up.Peer):
                AddNeighbor(up.Peer, step);
                break;
            case BroadcastInput.NeighborDown down:
                _peers.Remove(down.Peer);
                break;
            case BroadcastInput.SuspicionChanged(var suspected, var isSuspect) when _peers.GetValueOrDefault(suspected) is { } neighbor:
                neighbor.IsSuspect = isSuspect;
                break;
            case BroadcastInput.Publish publish:
                Publish(publish.Payload, step);
                break;
            case BroadcastInput.MessageReceived received:
                Receive(received.From, received.Message, step);
                break;
            case BroadcastInput.TimerFired(BroadcastTimer.AnnounceDue due):
                _announcer.OnDue(due.Token, step);
                break;
            case BroadcastInput.TimerFired(BroadcastTimer.GraftDue due):
                _missing.OnGraftDue(due.Id, due.Token, step);
                break;
            case BroadcastInput.TimerFired(BroadcastTimer.ExpiryDue due) when due.Token == _expiryTimer:
                _expiryTimer = null;
                _store.RemoveExpired(now);
                if (!_store.IsEmpty)
                    ScheduleExpiry(step);
                break;
        }
    }

    /// <summary>
    /// Deviation from Plumtree: this node announces to a new neighbor the broadcasts of the last second that began here or came from a
    /// former neighbor. If the new neighbor replaces dead ones, this node may be the only one that has these broadcasts.
    /// </summary>
    private void AddNeighbor(NodeId id, BroadcastStep step)
    {
        var peer = new BroadcastPeer(id);
        _peers.Add(id, peer);
        var recent = _store.NewerThan(RecentFor, step.Now);
        foreach (var broadcast in recent.Where(broadcast => broadcast.From is not { } from || !_peers.ContainsKey(from)))
        {
            _announcer.Announce(peer, new Announcement(broadcast.Id, broadcast.Hops + 1), step);
        }
    }

    private void Publish(ImmutableArray<byte> payload, BroadcastStep step)
    {
        if (payload.Length > _options.PayloadBytesMax)
        {
            throw new ArgumentException(
                $"The payload of {payload.Length} bytes exceeds the limit of {_options.PayloadBytesMax} bytes "
                    + $"({nameof(BroadcastOptions.PayloadBytesMax)})."
            );
        }

        var id = new BroadcastId(_self, ++_published);
        Spread(new StoredBroadcast(id, Hops: 0, From: null, payload, step.Now), step);
    }

    private void Receive(NodeId from, BroadcastMessage message, BroadcastStep step)
    {
        var peer = _peers.GetValueOrDefault(from);
        if (ViolationOf(message) is { } violation)
        {
            step.Report(violation, from);
            return;
        }

        if (peer is null)
            step.Report(BroadcastViolation.NotANeighbor, from);

        switch (message)
        {
            case BroadcastMessage.Gossip gossip:
                OnGossip(from, peer, gossip, step);
                break;
            case BroadcastMessage.IHave have when peer is not null:
                OnIHave(peer, have, step);
                break;
            case BroadcastMessage.Graft graft when peer is not null:
                OnGraft(peer, graft, step);
                break;
            case BroadcastMessage.Prune when peer is not null:
                peer.IsEager = false;
                break;
        }
    }

    /// <summary>
    /// Plumtree, tree construction: the link that delivers a payload first becomes or stays eager. A link that delivers a duplicate becomes
    /// lazy at both ends, if the origin of the broadcast is the <see cref="TreeRoot"/>.
    /// </summary>
    private void OnGossip(NodeId from, BroadcastPeer? peer, BroadcastMessage.Gossip gossip, BroadcastStep step)
    {
        if (_known.Contains(gossip.Id))
        {
            if (peer is not null && _root.Is(gossip.Id.Origin) && !CameFirstFrom(from, gossip.Id))
                MakeLazy(peer, step);

            return;
        }

        if (peer is not null)
            peer.IsEager = true;

        _missing.OnReceived(gossip.Id, from, step.Now, isOvertaken: gossip.Id.Sequence < _known.HighestOf(gossip.Id.Origin));
        step.Emit(new BroadcastEffect.Deliver(gossip.Id, from, gossip.Hops, gossip.Payload));
        if (peer is not null)
            RequestSkipped(peer, gossip.Id, step);

        Spread(new StoredBroadcast(gossip.Id, gossip.Hops, from, gossip.Payload, step.Now), step);
    }

    // Two copies over the same link are no sign of a cycle. The neighbor has forwarded the payload, and also answered a request for it.
    private bool CameFirstFrom(NodeId peer, BroadcastId id) => _store.TryGet(id, out var stored) && stored.From == peer;

    /// <summary>
    /// Deviation from Plumtree, which treats every missing payload as a broken tree. Links keep their order, so if a neighbor skips a
    /// sequence of an origin, that payload was lost and the tree still works. This node requests it from the same neighbor immediately.
    /// Waiting for the announcers would make a lazy link eager at every node downstream, and under load that turns the tree into a flood.
    /// </summary>
    private void RequestSkipped(BroadcastPeer peer, BroadcastId arrived, BroadcastStep step)
    {
        var highest = _known.HighestOf(arrived.Origin) ?? arrived.Sequence;
        if (arrived.Sequence <= highest || arrived.Sequence - highest - 1 > SkippedMax)
            return;

        for (var sequence = highest + 1; sequence < arrived.Sequence; sequence++)
        {
            step.Send(peer.Id, new BroadcastMessage.Graft(new BroadcastId(arrived.Origin, sequence)));
        }
    }

    private void OnIHave(BroadcastPeer peer, BroadcastMessage.IHave have, BroadcastStep step)
    {
        foreach (var (id, _) in have.Announcements)
        {
            if (!_known.Contains(id))
                _missing.OnAnnounced(id, peer.Id, step);
        }

        Optimize(peer, have, step);
    }

    /// <summary>Plumtree, tree repair: makes the link eager at this end too, and sends the missing payload over it.</summary>
    private void OnGraft(BroadcastPeer peer, BroadcastMessage.Graft graft, BroadcastStep step)
    {
        peer.IsEager = true;
        if (graft.Missing is { } id && _store.TryGet(id, out var stored))
            Send(peer, stored, step);
    }

    /// <summary>
    /// Plumtree, optimization: a lazy link replaces the eager link if its path is shorter by a threshold. Deviation from the paper, which
    /// compares an announcement with a payload that arrives later: here announcements are batched, so the payload arrives first. Only the
    /// broadcasts of the <see cref="TreeRoot"/> count. Otherwise nodes swap links for different origins at the same time, which keeps
    /// breaking the tree.
    /// </summary>
    private void Optimize(BroadcastPeer peer, BroadcastMessage.IHave have, BroadcastStep step)
    {
        if (peer.IsEager)
            return;

        foreach (var (id, hops) in have.Announcements)
        {
            if (!_root.Is(id.Origin) || !_store.TryGet(id, out var stored) || stored.Hops - hops < _options.OptimizationThreshold)
                continue;

            if (stored.From is { } from && _peers.GetValueOrDefault(from) is { IsEager: true } parent)
            {
                peer.IsEager = true;
                step.Send(peer.Id, new BroadcastMessage.Graft(Missing: null));
                MakeLazy(parent, step);
                return;
            }
        }
    }

    private static void MakeLazy(BroadcastPeer peer, BroadcastStep step)
    {
        peer.IsEager = false;
        step.Send(peer.Id, Prune);
    }

    /// <remarks>
    /// Deviation from Plumtree: a suspect gets only announcements, even over an eager link. Payloads that a stopped or slow node does not
    /// read would fill this node's memory. A wrongly suspected node requests the payloads that it lacks.
    /// </remarks>
    private void Spread(StoredBroadcast broadcast, BroadcastStep step)
    {
        _root.OnBroadcast(broadcast.Id.Origin, broadcast.StoredAt);
        _known.Add(broadcast.Id);
        _store.Add(broadcast);
        if (_expiryTimer is null)
            ScheduleExpiry(step);

        foreach (var peer in _peers.Values)
        {
            if (peer.Id == broadcast.From)
                continue;

            if (peer is { IsEager: true, IsSuspect: false })
            {
                Send(peer, broadcast, step);
            }
            else
            {
                _announcer.Announce(peer, new Announcement(broadcast.Id, broadcast.Hops + 1), step);
            }
        }
    }

    private static void Send(BroadcastPeer peer, StoredBroadcast broadcast, BroadcastStep step) =>
        step.Send(peer.Id, new BroadcastMessage.Gossip(broadcast.Id, broadcast.Hops + 1, broadcast.Payload));

    private void ScheduleExpiry(BroadcastStep step) =>
        _expiryTimer = step.Schedule(new BroadcastTimer.ExpiryDue(_tokens.Next()), BroadcastOptions.StoredFor);

    private BroadcastViolation? ViolationOf(BroadcastMessage message) =>
        message switch
        {
            BroadcastMessage.Gossip gossip when gossip.Payload.Length > _options.PayloadBytesMax => BroadcastViolation.Malformed,
            BroadcastMessage.Gossip gossip => ViolationOf(gossip.Id, gossip.Hops),
            BroadcastMessage.IHave { Announcements.Length: > BroadcastOptions.AnnouncementsMax } => BroadcastViolation.Malformed,
            BroadcastMessage.IHave have => have
                .Announcements.Select(announced => ViolationOf(announced.Id, announced.Hops))
                .FirstOrDefault(violation => violation is not null),
            _ => null,
        };

    private BroadcastViolation? ViolationOf(BroadcastId id, int hops)
    {
        if (id.Sequence == 0 || hops is < 1 or > HopsMax)
            return BroadcastViolation.Malformed;
        return id.Origin == _self && id.Sequence > _published ? BroadcastViolation.OwnBroadcast : null;
    }
}

/// <summary>The time of one input, and the list that collects its effects.</summary>
internal readonly record struct BroadcastStep(MonotonicTime Now, List<BroadcastEffect> Effects)
{
    public void Emit(BroadcastEffect effect) => Effects.Add(effect);

    public void Send(NodeId to, BroadcastMessage message) => Emit(new BroadcastEffect.SendMessage(to, message));

    public void Report(BroadcastViolation violation, NodeId from) => Emit(new BroadcastEffect.ReportViolation(violation, from));

    /// <returns>The token of the timer.</returns>
    public ulong Schedule(BroadcastTimer timer, TimeSpan after)
    {
        Emit(new BroadcastEffect.ScheduleTimer(timer, after));
        return timer.Token;
    }
}
