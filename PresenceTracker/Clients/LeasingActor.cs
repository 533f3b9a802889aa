using Akka;
using Akka.Event;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>
/// Sends the calls of a <see cref="PresenceClient"/> to a cluster node (the gateway), and renews its leases: presences that otherwise
/// expire. One batch is in flight at a time, and is resent until it is answered. New calls are collected for the next batch.
/// </summary>
internal sealed class LeasingActor : ReceiveActor, IWithTimers
{
    internal const int WaitingMax = 10_000;

    // Half of each batch is reserved for renewals, so that a flood of calls cannot starve them.
    private const int CallBytesMax = WireLimits.MessageBytesMax / 2;
    private const int MessageBytesMax = WireLimits.MessageBytesMax - 1024;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);

    // The gateway may itself wait 1 s for the node that holds a lease.
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(2);

    // Calls wait indefinitely, so an outage that lasts longer than a normal failover is logged, once.
    private static readonly TimeSpan OutageWarningDelay = TimeSpan.FromSeconds(10);

    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly KeptLeases _leases;
    private readonly Queue<ClientCall> _waiting = [];
    private readonly List<ClientCall> _inFlight = [];
    private readonly IActorRef _clusterClient;
    private readonly SharedToken? _clusterToken;
    private ClientMessage.ClientCalls? _sentBatch;
    private TimeSpan _sentAt;
    private TimeSpan? _outageStart;
    private bool _isOutageLogged;
    private bool _isEnding;
    private ulong _lastBatchId = (ulong)Random.Shared.NextInt64();

    public LeasingActor(IActorRef clusterClient, TimeSpan leaseDuration, SharedToken? token)
    {
        (_clusterClient, _clusterToken) = (clusterClient, token);
        _leases = new KeptLeases(leaseDuration);
        Receive<ClientCall>(OnCall);
        Receive<Abandon>(abandoned =>
        {
            abandoned.Call.Abandon();
            EndIfUnwanted(abandoned.Call);
        });
        Receive<EndAll>(_ => EndAllLeases());
        Receive<ClientEnvelope>(envelope => OnResults((ClientMessage.ClientResults)envelope.Message));
        Receive<Tick>(_ => OnTick());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), new Tick(), TickInterval);

    private static TimeSpan Now() => Context.System.Scheduler.MonotonicClock;

    private void OnTick()
    {
        if (_sentBatch is null)
        {
            SendNextBatch();
        }
        else if (Now() - _sentAt > ReplyTimeout)
        {
            Send(_sentBatch);
            _outageStart ??= Now();
            if (!_isOutageLogged && Now() - _outageStart > OutageWarningDelay)
            {
                _isOutageLogged = true;
                _log.GatewaySilent();
            }
        }
    }

    private void OnCall(ClientCall call)
    {
        // A presence tracked during shutdown would stay listed until its lease expires.
        if (_isEnding)
        {
            call.Fail(new TrackerStoppedException(ClientCall.DisposedReason));
            return;
        }

        if (_waiting.Count < WaitingMax)
            Enqueue(call);
        else
            call.Fail(ClientCall.TooManyWaiting(WaitingMax));
    }

    private void Enqueue(ClientCall call)
    {
        // Update the lease table before sending, so that a later renewal cannot restore a presence that was untracked. Keep adds the lease
        // or postpones its next renewal. Retain counts this call as wanting the lease, until it is canceled (Abandon) or rejected.
        if (call is ClientCall.WriteLease { Call: LeaseCall.End end })
        {
            _leases.Forget(end.Id);
        }
        else if (call is ClientCall.WriteLease { Call: LeaseCall.Renewal renewal } write)
        {
            write.Retain(_leases.Keep(renewal.Id, renewal.Meta!, Now()));
        }

        _waiting.Enqueue(call);
        if (_sentBatch is null)
            SendNextBatch();
    }

    private void EndAllLeases()
    {
        _isEnding = true;
        foreach (var id in _leases.Ids.ToList())
            Enqueue(new ClientCall.WriteLease(new LeaseCall.End(id)));

        // Also wait for the untrack calls that were already pending.
        var ends = _inFlight.Concat(_waiting).OfType<ClientCall.WriteLease>().Where(call => call.Call is LeaseCall.End);
        Task.WhenAll(ends.Select(end => end.Completion.Task)).PipeTo(Sender, success: _ => Done.Instance);
    }

    // Stops renewing a lease that no call wants any more and that is not in flight, and ends it if the cluster had accepted it.
    private void EndIfUnwanted(ClientCall.WriteLease call)
    {
        if (call.Lease is { } lease && _leases.EndIfUnwanted(lease) is { } end)
            Enqueue(new ClientCall.WriteLease(end));
    }

    private void SendNextBatch()
    {
        // At most one call per presence in a batch, because the gateway does not keep the order within a batch.
        HashSet<PresenceId> ids = [];
        var bytes = 0;
        while (_waiting.TryPeek(out var call) && (call.IsAbandoned || TryReserve(call)))
        {
            _waiting.Dequeue();
            if (call.IsAbandoned)
                continue;

            _inFlight.Add(call);
            bytes += call.Bytes;
        }

        while (
            _inFlight.Count < WireLimits.LeaseCallsMax
            && _leases.NextDue(Now()) is { } due
            && bytes + due.EncodedBytesMax <= MessageBytesMax
        )
        {
            var lease = _leases.Keep(due.Id, due.Meta!, Now()); // Postpones the next renewal, so NextDue moves on.
            if (ids.Add(due.Id)) // Otherwise a call for this presence is already in the batch.
            {
                _inFlight.Add(new ClientCall.WriteLease(due) { Lease = lease });
                bytes += due.EncodedBytesMax;
            }
        }

        if (_inFlight.Count == 0)
            return;

        var writes = _inFlight.OfType<ClientCall.WriteLease>();
        foreach (var write in writes)
            write.Lease?.IsInFlight = true;
        var topics = _inFlight.OfType<ClientCall.CountTopic>().Select(count => count.Topic);
        _sentBatch = new ClientMessage.ClientCalls(++_lastBatchId, [.. writes.Select(write => write.Call)], [.. topics]);
        Send(_sentBatch);

        bool TryReserve(ClientCall call) =>
            bytes + call.Bytes <= CallBytesMax
            && _inFlight.Count < WireLimits.LeaseCallsMax / 2
            && (call is not ClientCall.WriteLease write || ids.Add(write.Call.Id));
    }

    private void Send(ClientMessage.ClientCalls calls)
    {
        _sentAt = Now();
        _clusterClient.Tell(ClientGatewayActor.Wrap(calls, _clusterToken));
    }

    private void OnResults(ClientMessage.ClientResults results)
    {
        (_outageStart, _isOutageLogged) = (null, false);

        if (results.Token != _sentBatch?.Token) // The token is the batch id. This is a duplicate response to a batch that was resent.
        {
            return;
        }

        foreach (var (call, result) in _inFlight.OfType<ClientCall.WriteLease>().Zip(results.Leases))
        {
            // Log the first rejection, because no caller awaits a renewal. Renewals continue, so a banned key returns after the ban.
            if (result.Refusal is not null && call.Lease is { Accepted: not null, Refusal: null } lease)
            {
                _log.LeaseRenewalRejected(LogText.Escape($"{lease.Id.Key} in {lease.Id.Topic}: {result.Refusal}"));
            }

            _leases.RecordResponse(call, result.Refusal);
            EndIfUnwanted(call);
            if (result.Refusal is { } refusal)
                call.Fail(new RefusedByClusterException(refusal));
            else
                call.Completion.TrySetResult(result.Result);
        }

        foreach (var (index, call) in _inFlight.OfType<ClientCall.CountTopic>().Index())
            call.Complete(results.Topics, index);
        _inFlight.Clear();
        _sentBatch = null;
        SendNextBatch();
    }

    /// <summary>The caller has cancelled the call. The presence is removed unless another call has tracked it.</summary>
    public sealed record Abandon(ClientCall.WriteLease Call);

    /// <summary>Ends all leases; answered when that is done. Calls that come after it fail.</summary>
    public sealed record EndAll;

    private sealed record Tick;
}
