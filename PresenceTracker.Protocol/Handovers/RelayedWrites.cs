using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Passes on the writes that a shard applies during a handover: a new lease is offered, and a write to an offered one is repeated at its
/// receiver. The caller is answered afterwards, so that its next write, through any node, is the later one.
/// </summary>
/// <param name="peers">Knows which holders are still live.</param>
/// <param name="offers">Knows where each lease went, and queues those that must be offered.</param>
/// <param name="waits">Tracks whether the peers have the local copies of new leases.</param>
/// <param name="postponed">Holds the writes that the local copies do not show yet.</param>
internal sealed class RelayedWrites(
    HandoverPeers peers,
    LeaseOffers offers,
    ReplicationWaits waits,
    PostponedWrites postponed,
    LeaseClock clock
)
{
    // Half of the time that a forwarding peer waits. It must not take the lease over because this node's receiver is silent.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(500);

    private readonly List<WaitingWrite> _waiting = [];
    private readonly LookupTable<PresenceId, int> _callsInFlight = new();

    public bool IsEmpty => _waiting.TrueForAll(write => write.IsAnswered);

    public bool IsRelaying(PresenceId id) => _callsInFlight.Contains(id);

    /// <summary>Takes a request that the shard has applied, and completes it now or later.</summary>
    public void Add(ShardRequest request, ImmutableArray<WriteResult> results, PresenceSet set, MonotonicTime now, IPartContext context)
    {
        var write = new WaitingWrite(request, [.. results], now + WaitMax);
        List<(int Index, NodeId Holder, LeaseCall Call)> calls = [];
        foreach (var (index, operation) in request.Operations.Index().Where(one => LeaseHandover.AppliesTo(one.Item.Id)))
        {
            var status = results[index].Result.Status;
            if (status == TrackStatus.Tracked)
            {
                offers.AddNew(operation);
                write.NewLeases.Add(operation.Id);
            }

            if (postponed.Contains(operation.Id))
                write.Postponed.Add(operation.Id);

            // The write follows the lease to its new holder. If there is none, the next offer carries the write.
            if (CallOf(operation, status) is { } call)
            {
                if (SuccessorsOf(call, set) is { Count: > 0 } holders)
                    calls.AddRange(holders.Select(holder => (index, holder, call)));
                else if (results[index].Presence is not null)
                    offers.Add(operation.Id);
            }
        }

        // If the caller's next write ended the receiver's copy before the local one has arrived, a peer would show the key again.
        if (write.NewLeases.Count > 0)
            waits.Add(write.Replication = new ReplicationWait(set.Self, set.Context, now, []));

        Relay(calls, request, write, set.Self.Shard, context);
        if (IsDone(write))
            write.Answer(context);
        else
            _waiting.Add(write);
    }

    public void OnRelayed(RelayedStep relayed, IPartContext context)
    {
        var (_, step, write) = relayed;

        // The shard gets the message again if it crashes while handling it.
        if (!write.Steps.Remove(step))
            return;

        foreach (var ((index, _, call), answer) in step.Calls.Zip(step.Answers))
        {
            write.Merge(index, call, answer);
            if (--_callsInFlight.GetOrAddRef(call.Id) == 0)
                _callsInFlight.Remove(call.Id);

            if (TakesLeaseFromHolder(call, answer))
                offers.AddUnrelayed(call.Id);
            else if (NeedsAnotherOffer(call, answer, relayed.LastOffer))
                offers.Add(call.Id);
        }

        if (IsDone(write))
            write.Answer(context);
    }

    /// <summary>Answers the callers whose new leases were accepted, or who have waited long enough.</summary>
    public void AnswerDue(MonotonicTime now, IPartContext context)
    {
        foreach (var write in _waiting.Where(write => now >= write.Until || IsDone(write)))
            write.Answer(context);
        _waiting.RemoveAll(write => write.IsAnswered);
    }

    public void AnswerAll(IPartContext context) => _waiting.ForEach(write => write.Answer(context));

    private static string? ReasonOf(WriteOperation operation) =>
        (operation as WriteOperation.EndLease)?.Text ?? (operation as WriteOperation.Untrack)?.Text;

    // Only a renewal may take the lease from a silent holder, because an update lacks the expiry that the holder knows.
    private static bool TakesLeaseFromHolder(LeaseCall call, TrackResult? answer) => call is LeaseCall.Renewal && answer is null;

    private bool NeedsAnotherOffer(LeaseCall call, TrackResult? answer, ulong lastOffer)
    {
        var holderMayLackWrite = answer is null or { Status: TrackStatus.NotTracked };

        // A later offer already has the write, and queuing the lease again would let the next write overtake that offer.
        return call is not LeaseCall.End && holderMayLackWrite && !offers.IsOfferedAfter(call.Id, lastOffer);
    }

    /// <summary>Sends the calls to their holders, in one step for each reason of a removal.</summary>
    private void Relay(
        List<(int Index, NodeId Holder, LeaseCall Call)> calls,
        ShardRequest request,
        WaitingWrite write,
        int shard,
        IPartContext context
    )
    {
        calls.ForEach(call => _callsInFlight.GetOrAddRef(call.Call.Id)++);
        foreach (var ofReason in calls.GroupBy(call => ReasonOf(request.Operations[call.Index])))
        {
            var began = ofReason.First().Call.NotAfter!.Value - LeaseClock.CallDelayMax;
            var removal = ofReason.Key is { } reason ? new HolderCall(HolderAction.Remove, [], reason) { Began = began } : null;
            write.Steps.Add(new WriteStep.AtHolders([.. ofReason], removal));
            context.Tell(Part.Leases, new RelayedStep(shard, write.Steps[^1], write) { LastOffer = offers.Token });
        }
    }

    /// <returns>The call that repeats the operation at another holder, or null if there is nothing to repeat.</returns>
    private LeaseCall? CallOf(WriteOperation operation, TrackStatus status)
    {
        // The log of commands brings a removal to the receiver too.
        if (operation is WriteOperation.EndLease { IsPartOfRemoval: true })
            return null;

        var isVoid = status == TrackStatus.Conflict || (operation as WriteOperation.Renew)?.IsOverdue(clock) == true;
        if (isVoid || LeaseCall.Of(operation) is not { } call)
            return null;

        // The holder checks the condition of an update only if this node could not.
        if (operation is WriteOperation.Update update && status == TrackStatus.NotTracked)
            call = new LeaseCall.Update(update.Id, update.Meta, update.ExpectedRef);
        return call with { NotAfter = (clock.Next() + LeaseClock.CallDelayMax).AtMost(operation.NotAfter) };
    }

    private bool IsDone(WaitingWrite write) =>
        !AwaitsHolder(write) && !AwaitsOffer(write) && !AwaitsReplication(write) && !AwaitsLocalCopy(write);

    private static bool AwaitsHolder(WaitingWrite write) => write.Steps.Count > 0;

    private bool AwaitsOffer(WaitingWrite write) => write.NewLeases.Exists(offers.IsPending);

    private bool AwaitsReplication(WaitingWrite write) => write.Replication is { } wait && waits.Contains(wait);

    private bool AwaitsLocalCopy(WaitingWrite write) => write.Postponed.Exists(postponed.Contains);

    // A call only follows rising terms, so it cannot circle among stopping nodes.
    private List<NodeId> SuccessorsOf(LeaseCall call, PresenceSet set)
    {
        var (own, offer) = (set.GetLocal(call.Id), offers.Find(call.Id));
        var term = own?.Term ?? offer?.Term;
        var newer = set.Listing.WithId(call.Id).Where(copy => copy.Term > term).OrderByDescending(copy => (copy.Term, copy.Node));

        // The receiver's copy may not be listed here yet. An offer of another term is outdated.
        var receiver = offer?.Term == term ? offer?.Receiver : null;
        var holders = newer.Select(copy => copy.Node).Append(receiver).OfType<NodeId>().Distinct();

        // Callers do not list the copies that have this node's ref, so an end goes to all of them.
        return [.. holders.Take(call is LeaseCall.End ? int.MaxValue : 1).Where(peers.IsLive)];
    }
}

/// <summary>Calls that a shard sends through <see cref="LeasesPart"/>, which returns this message with the answers filled in.</summary>
internal sealed record RelayedStep(int Shard, WriteStep.AtHolders Step, WaitingWrite Write)
{
    /// <summary>The token of the latest offer before the write.</summary>
    public ulong LastOffer { get; init; }
}
