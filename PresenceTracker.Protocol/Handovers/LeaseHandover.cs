using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Moves the leases of a stopping node's shard to a peer. The shard <em>offers</em> a lease, and the receiver takes it over with the next
/// term. Once all nodes list the new presence, the shard <em>releases</em> its own. From the offer on, it <em>relays</em> writes.
/// </summary>
/// <remarks>It runs inside <see cref="ShardPart"/>, and outlives a crash of the shard.</remarks>
internal sealed class LeaseHandover
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(25);

    private readonly HandoverPeers _peers;
    private readonly LeaseOffers _offers;
    private readonly ReplicationWaits _waits;
    private readonly RelayedWrites _writes;
    private readonly List<LeaseHandoverRequested> _requests = [];
    private readonly LookupTable<PresenceId, bool> _counted = new();
    private ReplicationCore _core;
    private HandoverDeadline? _deadline;
    private Tick? _tick;
    private int _releasing;
    private bool _hasBegun;

    public LeaseHandover(HandoverPeers peers, ReplicationCore core)
    {
        (_peers, _core) = (peers, core);
        _offers = new LeaseOffers(peers, core.Self.Node.Incarnation.ProcessId);
        _waits = new ReplicationWaits(peers);
        _writes = new RelayedWrites(peers, _offers);
        BeginEpoch(core);
    }

    private bool IsIdle => _offers.IsIdle && _waits.IsEmpty && _releasing == 0 && _writes.IsEmpty;

    /// <summary>The lease of a ban is left out, because the remaining nodes list it again from their ban tables.</summary>
    public static bool AppliesTo(PresenceId id) =>
        id.Owner.StartsWith(WriteOperation.LeasePrefix, StringComparison.Ordinal) && id.Topic != BanLease.Topic;

    public void BeginEpoch(ReplicationCore core)
    {
        (_core, _tick) = (core, null);
        core.Set.Listing.IsHandingOver = true;
    }

    public void Receive(object message, IPartContext context)
    {
        var now = context.Now;
        switch (message)
        {
            case LeaseHandoverRequested request:
                _requests.Add(request);
                break;
            case HandoverMessageReceived(var from, HandoverMessage.OfferAnswer answer, _):
                if (_offers.OnAnswer(from, answer) is { Count: > 0 } accepted)
                {
                    _waits.Add(new ReplicationWait(answer.Replica, answer.Context, now, accepted));
                    _deadline?.OnAccepted(accepted, now);
                    _writes.AnswerDue(now, context);
                }

                break;
            case HandoverMessageReceived(var from, HandoverMessage.Progress progress, _):
                _waits.OnProgress(from, progress);
                break;
            case RelayedStep relayed:
                _writes.OnRelayed(relayed, context);
                break;
            case Tick when message == _tick:
                _tick = null;
                _writes.AnswerDue(now, context);
                if (!_core.IsRebuilding)
                    _waits.Poll(_core.Set, now, context).ForEach(wait => Release(wait, context));
                break;
        }

        Advance(now, context);
    }

    /// <summary>Takes a request that the shard has applied, and completes it now or later.</summary>
    public void OnWritten(ShardRequest request, ImmutableArray<WriteResult> results, IPartContext context)
    {
        var now = context.Now;
        if (request is not ReleaseRequest release)
        {
            _writes.Add(request, results, _core.Set, now, context);
            return;
        }

        _releasing--;
        foreach (var (operation, result) in release.Operations.Zip(results))
        {
            if (result.Presence is not null)
                _offers.Add(operation.Id);
            else
                _deadline?.OnReleased(operation.Id, now);
        }

        // A peer that learned of the departure first would take it for the user's last sign of life.
        _waits.Add(new ReplicationWait(_core.Self, _core.Set.Context, now, []));
    }

    /// <summary>Makes the end of all presences of an owner include the leases that this shard has handed over.</summary>
    public OwnerCleanup WithOfferedLeases(OwnerCleanup cleanup) =>
        cleanup.IsLast && cleanup.Notice.Owner.StartsWith(WriteOperation.LeasePrefix, StringComparison.Ordinal)
            ? cleanup.With(_offers.OfOwner(cleanup.Notice.Owner))
            : cleanup;

    /// <summary>Does the work that is due. Call it after each batch of the shard.</summary>
    public void Advance(MonotonicTime now, IPartContext context)
    {
        if (!_core.IsRebuilding)
        {
            if (_requests.Count > 0 && _deadline is null)
                Begin(now);

            var wasIdle = _offers.IsIdle;
            _offers.Advance(_core, now, context);
            if (_offers.IsIdle && !wasIdle)
                _writes.AnswerDue(now, context);
            if (_deadline is not null && (IsIdle || _deadline.HasPassed(now)))
                CompleteRequests();
        }

        if (_tick is null && !IsIdle)
            context.Schedule(_tick = new Tick(), TickInterval);
    }

    /// <summary>Answers all that wait, because the shard has stopped for good.</summary>
    public void Stop(IPartContext context)
    {
        _writes.AnswerAll(context);
        CompleteRequests();
    }

    private void Begin(MonotonicTime now)
    {
        _deadline = new HandoverDeadline([.. _core.Set.LocalLeases.Where(AppliesTo)], now);

        // A lease that is left from an earlier request has ended on the other nodes, and must not return without a renewal.
        if (!_hasBegun)
            _deadline.Leases.ForEach(_offers.Add);
        _hasBegun = true;
    }

    private void CompleteRequests()
    {
        // Each lease is counted once, although it can remain both at the withdrawal and when the node leaves.
        foreach (var request in _requests)
        {
            var remaining = _deadline?.Leases.FindAll(id => _core.Set.Listing.NewestOf(id)?.Replica == _core.Self && !_counted.Contains(id))
                ?? [];
            remaining.ForEach(id => _counted[id] = true);
            request.Complete(remaining.Count);
        }

        _requests.Clear();
        _deadline = null;
    }

    private void Release(ReplicationWait wait, IPartContext context)
    {
        wait.Leases.RemoveAll(_offers.IsPending);

        // If a relayed write fails, the local presence is its only copy.
        if (wait.Leases.FindAll(_writes.IsRelaying) is { Count: > 0 } relaying)
            _waits.Add(wait with { Leases = relaying });
        wait.Leases.RemoveAll(_writes.IsRelaying);
        if (wait.Leases.Count == 0)
            return;

        // Peers may never have listed a new lease here, and then end it only at its receiver. A departed receiver's leases are just hidden.
        var isListed = _peers.Receivers.Contains(wait.Replica.Node) && _core.Set.PositionOf(wait.Replica)?.Context >= wait.Context;
        var releases = wait.Leases.Select(id => new WriteOperation.Release(id, isListed && _offers.IsNew(id) ? wait.Since : null));
        _releasing++;
        context.Tell(Part.Shard0 + _core.Self.Shard, new ReleaseRequest(this, wait, [.. releases]));
    }

    /// <summary>The timer for timeouts and polls. It runs only while there is work.</summary>
    internal sealed class Tick;

    private sealed class ReleaseRequest(LeaseHandover handover, ReplicationWait wait, ImmutableArray<WriteOperation> releases)
        : ShardRequest(releases)
    {
        public override void Fail(RequestFault fault, IPartContext context)
        {
            handover._releasing--;
            handover._waits.Add(wait);
        }
    }
}
