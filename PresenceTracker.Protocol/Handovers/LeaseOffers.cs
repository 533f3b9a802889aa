using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Offers a shard's leases to one receiver, a message at a time, and remembers where each went. The first message is empty: its answer
/// shows that the receiver stays, and has its clock. A receiver that declines or is silent is replaced by the next.
/// </summary>
/// <param name="firstToken">Must differ between runs of the process.</param>
internal sealed class LeaseOffers(HandoverPeers peers, ulong firstToken)
{
    // With one more lease of the maximum size, a message stays below 64 KB. With 8 shards, the receiver's pushes fit into their window.
    private const int BytesMax = 30_000;

    private static readonly TimeSpan AnswerWait = TimeSpan.FromSeconds(1);

    private readonly OrderedDictionary<PresenceId, (NodeId? Receiver, int Term, int Retries)> _offered = [];
    private readonly LookupTable<PresenceId, TimeSpan> _requestedGraces = new();
    private readonly LookupTable<PresenceId, bool> _unrelayed = new();
    private readonly Queue<PresenceId> _queue = [];

    // New leases and repeated offers go first, because a caller waits for them, or a receiver may list an outdated copy.
    private readonly Queue<PresenceId> _urgent = [];

    // The token of each lease's latest offer, until the lease is released or queued again.
    private readonly LookupTable<PresenceId, ulong> _unsettled = new();

    // The leases that no receiver has accepted. The value is true while one is in the queue, and false while it is in flight.
    private readonly LookupTable<PresenceId, bool> _pending = new();
    private readonly SortedDictionary<NodeId, int> _missedAnswers = [];
    private (NodeId Node, TimeSpan ClockLead)? _receiver;
    private (NodeId To, MonotonicTime At, List<PresenceId> Ids)? _inFlight;
    private ulong _token = firstToken;

    public bool IsIdle => _pending.Count == 0;

    /// <summary>The token of the latest message.</summary>
    public ulong Token => _token;

    public bool IsNew(PresenceId id) => _requestedGraces.Contains(id);

    public bool IsPending(PresenceId id) => _pending.Contains(id);

    /// <summary>Whether the lease was offered, and some node may lack the receiver's copy.</summary>
    public bool IsUnsettled(PresenceId id) => _unsettled.Contains(id);

    /// <summary>Whether the receiver has handled the latest offer of a lease that is not released yet.</summary>
    public bool IsAccepted(PresenceId id) => IsUnsettled(id) && !IsPending(id);

    public bool IsLatestOffer(PresenceId id, ulong token) => _unsettled.TryGet(id, out var latest) && latest == token;

    /// <summary>Whether the lease's unsettled offer was sent after the message with that token.</summary>
    public bool IsOfferedAfter(PresenceId id, ulong token) => _unsettled.TryGet(id, out var latest) && (long)(latest - token) > 0;

    public void Settle(PresenceId id) => _unsettled.Remove(id);

    /// <summary>Returns the latest offer of a lease, also an unanswered one. A rejected one has no receiver.</summary>
    public (NodeId? Receiver, int Term)? Find(PresenceId id) =>
        _offered.TryGetValue(id, out var offer) ? (offer.Receiver, offer.Term) : null;

    public IEnumerable<PresenceId> OfOwner(string owner) => _offered.Keys.Where(id => id.Owner == owner);

    /// <summary>Queues a lease that was tracked during the handover. Its local presence may have a longer leave grace.</summary>
    public void AddNew(WriteOperation operation)
    {
        if (operation is WriteOperation.Track track)
            _requestedGraces[track.Id] = track.LeaveGrace;
        Add(operation.Id);
    }

    /// <summary>Queues a lease whose new holder has not answered a renewal. The next offer takes it from that holder.</summary>
    public void AddUnrelayed(PresenceId id)
    {
        _unrelayed[id] = true;
        Add(id);
    }

    /// <summary>Queues a lease that the shard held when the handover began.</summary>
    public void AddInitial(PresenceId id) => Enqueue(_queue, id);

    public void Add(PresenceId id) => Enqueue(_urgent, id);

    /// <returns>The leases that the receiver has handled, and those that had ended before their turn.</returns>
    public List<PresenceId> OnAnswer(NodeId from, HandoverMessage.OfferAnswer answer)
    {
        if (_inFlight is not var (to, sentAt, ids) || from != to || answer.Token != _token)
            return [];

        if (answer.IsStopping)
        {
            peers.MarkDeclining(from);
            foreach (var id in ids.Where(_offered.ContainsKey))
                _offered[id] = _offered[id] with { Receiver = null };
            ChangeReceiver();
            return [];
        }

        // The receiver read its clock after the request was sent, so this is an upper bound, and no lease expires early.
        var lead = answer.Clock - sentAt;
        if (!(_receiver?.ClockLead < lead))
            _receiver = (from, lead);
        _inFlight = null;
        ids.RemoveAll(id => _pending.TryGet(id, out var isQueued) && isQueued);
        ids.ForEach(id => _pending.Remove(id));
        ids.ForEach(id => _unrelayed.Remove(id));
        return ids;
    }

    /// <summary>Sends the next message if none is in flight. Without a receiver, it drops the queue.</summary>
    /// <param name="mustWait">Whether a lease cannot be offered yet, because writes to it are still to be applied.</param>
    public void Advance(ReplicationCore core, Predicate<PresenceId> mustWait, MonotonicTime now, IPartContext context)
    {
        if (_inFlight is var (silent, sentAt, _))
        {
            if (now - sentAt < AnswerWait && peers.IsLive(silent))
                return;

            _missedAnswers[silent] = _missedAnswers.GetValueOrDefault(silent) + 1;
            ChangeReceiver();
        }

        if (IsIdle)
            return;

        if (_receiver is var (receiver, lead) && peers.Receivers.Contains(receiver))
        {
            if (TakeBatch(core, mustWait, receiver, lead) is ({ Count: > 0 } ids, var leases))
                Send(receiver, now + lead + AnswerWait, ids, leases);
        }
        else if (peers.Receivers.MinBy(peer => _missedAnswers.GetValueOrDefault(peer)) is { } next)
        {
            _receiver = null;
            Send(next, until: default, [], []);
        }
        else
        {
            _queue.Clear();
            _urgent.Clear();
            _pending.Clear();
        }

        void Send(NodeId to, MonotonicTime until, List<PresenceId> ids, ImmutableArray<OfferedLease> leases)
        {
            _inFlight = (to, now, ids);
            _token++;
            ids.ForEach(id => _unsettled[id] = _token);
            HandoverPeers.Send(to, new HandoverMessage.Offer(_token, core.Self.Shard, until, leases), context);
        }
    }

    private void Enqueue(Queue<PresenceId> queue, PresenceId id)
    {
        Settle(id);
        ref var isQueued = ref _pending.GetOrAddRef(id);
        if (!isQueued)
            queue.Enqueue(id);
        isQueued = true;
    }

    private void ChangeReceiver()
    {
        _inFlight?.Ids.ForEach(Add);
        (_inFlight, _receiver) = (null, null);
    }

    private (List<PresenceId>, ImmutableArray<OfferedLease>) TakeBatch(
        ReplicationCore core,
        Predicate<PresenceId> mustWait,
        NodeId receiver,
        TimeSpan clockLead
    )
    {
        var (ids, leases) = (new List<PresenceId>(), ImmutableArray.CreateBuilder<OfferedLease>());
        for (var bytes = 0; bytes < BytesMax && TakeNext(mustWait) is { } id; )
        {
            _pending[id] = false;
            ids.Add(id);
            if (core.Set.GetLocal(id) is not { } own)
                continue;

            var (renewedAt, duration, stamps) = core.Leases.Find(id)!;
            var retries = _offered.TryGetValue(id, out var earlier) && earlier.Term == own.Term ? earlier.Retries + 1 : 0;
            _offered[id] = (receiver, own.Term, retries);
            var term = _unrelayed.Contains(id) ? Math.Max(own.Term + retries, core.Set.Listing.NewestOf(id)!.Term) : own.Term;
            bytes += own.EncodedBytesMax;
            leases.Add(
                new OfferedLease(id, own.Meta, duration, renewedAt + duration + clockLead, term)
                {
                    Ref = own.Ref,
                    Stamps = stamps,
                    Retries = retries,
                    LeaveGrace = _requestedGraces.TryGet(id, out var grace) ? grace : own.LeaveGrace,
                    Since = own.SinceUnixSeconds,
                    IsInvisible = own.IsInvisible,
                }
            );
        }

        return (ids, leases.DrainToImmutable());
    }

    // Only a lease that was offered before can have to wait, and only until the next tick.
    private PresenceId? TakeNext(Predicate<PresenceId> mustWait) =>
        _urgent.TryPeek(out var first) && !mustWait(first) ? _urgent.Dequeue()
        : _queue.TryDequeue(out var next) ? next
        : null;
}
