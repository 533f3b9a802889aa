using Akka;
using Akka.Event;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>
/// Keeps the presences of a program outside the cluster alive: renews their leases, through whichever node answers. One message is in hand
/// at a time, and is said again until it is answered; meanwhile calls are collected for the next.
/// </summary>
internal sealed class LeasingActor : ReceiveActor, IWithTimers
{
    internal const int WaitingMax = 10_000;

    // So that renewals have room however many calls come.
    private const int CallBytesMax = WireLimits.MessageBytesMax / 2;
    private const int MessageBytesMax = WireLimits.MessageBytesMax - 1024;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);

    // A node gives another that holds a lease 1 s to answer.
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(2);

    private readonly SilenceWarning _silence = new(Context.GetLogger().AsLogger());
    private readonly KeptLeases _leases;
    private readonly Queue<ClientCall> _waiting = [];
    private readonly List<ClientCall> _inHand = [];
    private readonly IActorRef _cluster;
    private readonly SharedToken? _token;
    private ClientMessage.ClientCalls? _said;
    private TimeSpan _saidAt;
    private bool _isEnding;
    private ulong _lastToken = (ulong)Random.Shared.NextInt64();

    /// <param name="cluster">The cluster client.</param>
    /// <param name="duration">Of each lease.</param>
    public LeasingActor(IActorRef cluster, TimeSpan duration, SharedToken? token)
    {
        (_cluster, _token) = (cluster, token);
        _leases = new KeptLeases(duration);
        Receive<ClientCall>(Take);
        Receive<GiveUp>(given =>
        {
            given.Call.GiveUp();
            EndIfUnwanted(given.Call);
        });
        Receive<EndAll>(_ =>
        {
            _isEnding = true;
            _leases.Ids.Select(id => new ClientCall.OfLease(LeaseCall.End(id))).ToList().ForEach(Enqueue);

            // Those too that the program has ended a moment ago.
            var ends = _inHand
                .Concat(_waiting)
                .OfType<ClientCall.OfLease>()
                .Where(call => call.Call.IsEnd)
                .Select(end => end.Completion.Task);
            Task.WhenAll(ends).PipeTo(Sender, success: _ => Done.Instance);
        });
        Receive<ClientEnvelope>(envelope => Settle((ClientMessage.ClientResults)envelope.Message));
        Receive<Look>(_ =>
        {
            if (_said is null)
            {
                SayNext();
            }
            else if (Now() - _saidAt > ReplyTimeout)
            {
                Say(_said);
                _silence.Unanswered(Now());
            }
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("look", new Look(), Tick);

    private static TimeSpan Now() => Context.System.Scheduler.MonotonicClock;

    private void Take(ClientCall call)
    {
        // What is tracked now would stay listed without the program, until its lease ends.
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
        // What is wanted counts from now on: a renewal that is said later must not bring back what was ended.
        if (call is ClientCall.OfLease { Call: { IsEnd: true } end })
        {
            _leases.Forget(end.Id);
        }
        else if (call is ClientCall.OfLease renewal)
        {
            renewal.Want(_leases.Keep(renewal.Call.Id, renewal.Call.Meta!, Now()));
        }

        _waiting.Enqueue(call);
        if (_said is null)
            SayNext();
    }

    private void EndIfUnwanted(ClientCall.OfLease call)
    {
        if (call.Lease is { } lease && _leases.EndIfUnwanted(lease) is { } end)
            Enqueue(new ClientCall.OfLease(end));
    }

    private void SayNext()
    {
        // One call about each presence, so that their order counts.
        HashSet<PresenceId> ids = [];
        var bytes = 0;
        while (
            _waiting.TryPeek(out var call)
            && (
                call.IsGivenUp
                || (
                    bytes + call.Bytes <= CallBytesMax
                    && _inHand.Count < WireLimits.LeaseCallsMax / 2
                    && (call is not ClientCall.OfLease { Call.Id: var id } || ids.Add(id))
                )
            )
        )
        {
            _waiting.Dequeue();
            if (call.IsGivenUp)
                continue;

            _inHand.Add(call);
            bytes += call.Bytes;
        }

        while (
            _inHand.Count < WireLimits.LeaseCallsMax && _leases.NextDue(Now()) is { } due && bytes + due.EncodedBytesMax <= MessageBytesMax
        )
        {
            var lease = _leases.Keep(due.Id, due.Meta!, Now());
            if (ids.Add(due.Id))
            {
                _inHand.Add(new ClientCall.OfLease(due) { Lease = lease });
                bytes += due.EncodedBytesMax;
            }
        }

        if (_inHand.Count > 0)
        {
            foreach (var call in _inHand.OfType<ClientCall.OfLease>())
                call.Lease?.IsInHand = true;
            Say(
                _said = new ClientMessage.ClientCalls(
                    ++_lastToken,
                    [.. _inHand.OfType<ClientCall.OfLease>().Select(call => call.Call)],
                    [.. _inHand.OfType<ClientCall.OfTopic>().Select(call => call.Topic)]
                )
            );
        }
    }

    private void Say(ClientMessage.ClientCalls calls)
    {
        _saidAt = Now();
        _cluster.Tell(ClientGatewayActor.From(calls, _token));
    }

    private void Settle(ClientMessage.ClientResults results)
    {
        _silence.Answered();

        // A second answer to what was said twice.
        if (results.Token != _said?.Token)
        {
            return;
        }

        foreach (var (call, result) in _inHand.OfType<ClientCall.OfLease>().Zip(results.Leases))
        {
            // Nobody waits for the answer to a renewal. It goes on, so that whoever was banned is back after the ban.
            if (result.Refusal is not null && call.Lease is { Accepted: not null, Refusal: null } lease)
            {
                var failure = LogText.Escape($"{lease.Id.Key} in {lease.Id.Topic}: {result.Refusal}");
                Context.GetLogger().AsLogger().LeaseRenewalRejected(failure);
            }

            _leases.Settle(call, result.Refusal);
            EndIfUnwanted(call);
            if (result.Refusal is { } refusal)
                call.Fail(new RefusedByClusterException(refusal));
            else
                call.Completion.TrySetResult(result.Result);
        }

        foreach (var (index, call) in _inHand.OfType<ClientCall.OfTopic>().Index())
            call.Complete(results.Topics, index);
        _inHand.Clear();
        _said = null;
        SayNext();
    }

    /// <summary>Its caller waits no longer. A presence that no other caller wants must not stay listed for it.</summary>
    public sealed record GiveUp(ClientCall.OfLease Call);

    /// <summary>Ends all leases; answered when that is done. Calls that come after it fail.</summary>
    public sealed record EndAll;

    private sealed record Look;
}
