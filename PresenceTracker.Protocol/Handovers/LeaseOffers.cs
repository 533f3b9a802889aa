using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Offers a shard's leases to one receiver, a message at a time, and remembers where each went. The first message is empty: its answer
/// shows that the receiver stays, and has its clock. A receiver that stops or is silent is replaced by the next.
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

    // The leases that no receiver has accepted. The value is true while one is in the queue, and false while it is in flight.
    private readonly LookupTable<PresenceId, bool> _pending = new();
    private readonly List<NodeId> _silent = [];
    private (NodeId Node, TimeSpan ClockLead)? _receiver;
    private (NodeId To, MonotonicTime At, List<PresenceId> Ids)? _inFlight;
    private ulong _token = firstToken;

    public bool IsIdle => _pending.Count == 0;

    public bool IsNew(PresenceId id) => _requestedGraces.Contains(id);

    public bool IsPending(PresenceId id) => _pending.Contains(id);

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

    public void Add(PresenceId id)
    {
        ref var isQueued = ref _pending.GetOrAddRef(id);
        if (!isQueued)
            _queue.Enqueue(id);
        isQueued = true;
    }

    /// <returns>The leases that the receiver has handled, and those that had ended before their turn.</returns>
    public List<PresenceId> OnAnswer(NodeId from, HandoverMessage.OfferAnswer answer)
    {
        if (_inFlight is not var (to, sentAt, ids) || from != to || answer.Token != _token)
            return [];

        if (answer.IsStopping)
        {
            peers.MarkStopping(from);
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
    public void Advance(ReplicationCore core, MonotonicTime now, IPartContext context)
    {
        if (_inFlight is var (silent, sentAt, _))
        {
            if (now - sentAt < AnswerWait && peers.IsLive(silent))
                return;

            _silent.Remove(silent);
            _silent.Add(silent);
            ChangeReceiver();
        }

        if (IsIdle)
            return;

        if (_receiver is var (receiver, lead) && peers.Receivers.Contains(receiver))
        {
            var (ids, leases) = TakeBatch(core, receiver, lead);
            Send(receiver, now + lead + AnswerWait, ids, leases);
        }
        else if (peers.Receivers.MinBy(_silent.IndexOf) is { } next)
        {
            _receiver = null;
            Send(next, until: default, [], []);
        }
        else
        {
            _queue.Clear();
            _pending.Clear();
        }

        void Send(NodeId to, MonotonicTime until, List<PresenceId> ids, ImmutableArray<OfferedLease> leases)
        {
            _inFlight = (to, now, ids);
            HandoverPeers.Send(to, new HandoverMessage.Offer(++_token, core.Self.Shard, until, leases), context);
        }
    }

    private void ChangeReceiver()
    {
        _inFlight?.Ids.ForEach(Add);
        (_inFlight, _receiver) = (null, null);
    }

    private (List<PresenceId>, ImmutableArray<OfferedLease>) TakeBatch(ReplicationCore core, NodeId receiver, TimeSpan clockLead)
    {
        var (ids, leases) = (new List<PresenceId>(), ImmutableArray.CreateBuilder<OfferedLease>());
        for (var bytes = 0; bytes < BytesMax && _queue.TryDequeue(out var id); )
        {
            _pending[id] = false;
            ids.Add(id);
            if (core.Set.GetLocal(id) is not { } own)
                continue;

            var (renewedAt, duration) = core.Leases.RenewalOf(id);
            var retries = _offered.TryGetValue(id, out var earlier) && earlier.Term == own.Term ? earlier.Retries + 1 : 0;
            _offered[id] = (receiver, own.Term, retries);
            var term = _unrelayed.Contains(id) ? Math.Max(own.Term + retries, core.Set.Listing.NewestOf(id)!.Term) : own.Term;
            bytes += own.EncodedBytesMax;
            leases.Add(
                new OfferedLease(id, own.Meta, duration, renewedAt + duration + clockLead, term)
                {
                    Retries = retries,
                    LeaveGrace = _requestedGraces.TryGet(id, out var grace) ? grace : own.LeaveGrace,
                    Since = own.SinceUnixSeconds,
                    IsInvisible = own.IsInvisible,
                }
            );
        }

        return (ids, leases.DrainToImmutable());
    }
}
