using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Removals;

/// <summary>Sends the removals of this node's callers to each peer in order, one message at a time, and answers the callers.</summary>
internal sealed class RemovalSender(
    SortedDictionary<ulong, RemovalPeer> peers,
    RemovalReceiver receiver,
    UnresponsivePeers unresponsive,
    LeaseClock clock,
    LeaseOptions options
)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SilentRetryInterval = TimeSpan.FromSeconds(1);

    private readonly RemovalLog _log = new(options.RecordsMax, RemovalsPart.KeptFor);
    private readonly SortedDictionary<ulong, WaitingCall> _calls = [];
    private readonly TokenSource _tokens = new();

    public void Begin(List<RemovalInput.Requested> requests, IPartContext context)
    {
        List<ulong> numbers = [];
        foreach (var request in requests)
        {
            if (MakeRoom(context))
                numbers.Add(Add(request, context.Now));
            else
                request.Completed(null);
        }

        SendToIdlePeers(context);
        if (peers.Count > 0)
            context.Schedule(new RemovalInput.WaitOver(numbers), options.AnswerWait);
        receiver.ApplyOwn(numbers.ConvertAll(number => _calls[number].Request.Record), OnApplied, context);

        void OnApplied(ILookup<int, (Presence Presence, RemovalFate Fate)> found)
        {
            foreach (var (index, number) in numbers.Index())
                OnAppliedHere(number, found[index], context);
        }
    }

    /// <summary>Sends records for which no caller waits, unless they are in the log already.</summary>
    public void Remember(IEnumerable<RemovalCall> records, IPartContext context)
    {
        foreach (var record in receiver.ApplyUnknown(records, context).TakeWhile(_ => MakeRoom(context)))
            _log.Add(record, context.Now);
        SendToIdlePeers(context);
    }

    /// <summary>Sends the removals of a lost node, as far as they fit beside this node's own.</summary>
    public void Inherit(List<RemovalCall> records, IPartContext context)
    {
        _log.ForgetExpired(context.Now);
        foreach (var record in records.TakeLast(_log.Room))
            _log.Add(record, context.Now);
        SendToIdlePeers(context);
    }

    /// <summary>Sends the oldest removals that the peer lacks, if there are any.</summary>
    public void Send(RemovalPeer peer, IPartContext context)
    {
        peer.InFlight = null;
        _log.ForgetExpired(context.Now);
        if (peer.IsDown || _log.After(peer.Acknowledged, options.MessageBytesMax) is not [_, ..] due)
        {
            // No answer will come that could clear the mark.
            ClearSilence(peer);
            return;
        }

        var records = due.Select(one =>
            one.Record with
            {
                IsAwaited = _calls.GetValueOrDefault(one.Number)?.Awaited.Contains(peer) == true,
            }
        );
        clock.Share();
        if (PreviousReleaseCommands.RequestFor(peer, records, clock) is { } commands)
            context.Execute(new LeaseEffect.SendMessage(peer.Node, commands));
        context.Execute(
            new LeaseEffect.SendMessage(peer.Node, new RemovalMessage.RemovalRequest(due[0].Number, [.. records], clock.Next()))
        );
        peer.InFlight = _tokens.Next();
        context.Schedule(new RemovalInput.RetryDue(peer, peer.InFlight.Value), peer.SilentAs is null ? RetryInterval : SilentRetryInterval);
    }

    public void OnAnswer(RemovalPeer peer, RemovalMessage.RemovalAnswer answer, IPartContext context)
    {
        var (first, last) = (Math.Max(answer.First, peer.Acknowledged + 1), answer.First + (ulong)answer.Counts.Length - 1);
        if (last > _log.Last)
        {
            context.Execute(new LeaseEffect.ReportViolation(LeaseViolation.MalformedAnswer, peer.Node));
            return;
        }

        if (last < first)
            return;

        peer.Acknowledged = last;
        ClearSilence(peer);
        Send(peer, context);
        for (var number = first; number <= last; number++)
        {
            if (!_calls.TryGetValue(number, out var call))
                continue;

            call.Count += answer.Counts[(int)(number - answer.First)];
            call.Awaited.Remove(peer);
            CompleteIfDone(number, context);
        }
    }

    public void OnWaitOver(ulong number, IPartContext context)
    {
        if (!_calls.TryGetValue(number, out var call))
            return;

        call.HasTimedOut = true;
        foreach (var peer in call.Awaited.Where(peer => peer.InFlight is not null))
        {
            ClearSilence(peer);
            unresponsive.Add(peer.SilentAs = peer.Node);
        }

        call.Awaited.Clear();
        CompleteIfDone(number, context);
    }

    public void OnRemoved(RemovalPeer peer, IPartContext context)
    {
        peer.InFlight = null;
        ClearSilence(peer);
        foreach (var number in _calls.Keys.ToList().Where(number => _calls[number].Awaited.Remove(peer)))
            CompleteIfDone(number, context);
    }

    private static RemovalOutcome? Add(RemovalOutcome? outcome, int count) =>
        outcome is null ? null : outcome with { Count = outcome.Count + count };

    /// <returns>The record's number.</returns>
    private ulong Add(RemovalInput.Requested request, MonotonicTime now)
    {
        var number = _log.Add(request.Record, now);
        var call = _calls[number] = new WaitingCall(request, now, clock.Next());
        call.Awaited.AddRange(peers.Values.Where(peer => !unresponsive.IsUnreachable(peer.Node) && !call.IsSilentHolder(peer)));
        return number;
    }

    private void OnAppliedHere(ulong number, IEnumerable<(Presence Presence, RemovalFate Fate)> found, IPartContext context)
    {
        var call = _calls[number];
        call.Count += found.Count(one => one.Fate == RemovalFate.Ended);
        call.OfOthers = [.. found.Where(one => one.Fate is RemovalFate.Elsewhere or RemovalFate.Unlisted)];

        // The holder of a listed presence can change the result, so it is waited for even if it is suspect or unresponsive.
        var holders = call.OfOthers.Select(one => PeerOf(one.Presence)).OfType<RemovalPeer>().Except(call.Awaited).ToList();
        holders.RemoveAll(call.IsSilentHolder);
        if (!call.HasTimedOut)
            call.Awaited.AddRange(holders.Where(peer => !peer.IsDown && peer.Acknowledged < number));
        CompleteIfDone(number, context);
    }

    /// <returns>False if the next record would displace one that a caller waits for.</returns>
    private bool MakeRoom(IPartContext context)
    {
        _log.ForgetExpired(context.Now);
        if (_log.IsFull && _calls.GetValueOrDefault(_log.First)?.Awaited.Count > 0)
            return false;

        if (_log.IsFull && peers.Values.Any(peer => peer.Acknowledged < _log.First))
            context.Execute(new LeaseEffect.ReportLeaseEndsDropped(1));
        return true;
    }

    private void SendToIdlePeers(IPartContext context)
    {
        foreach (var peer in peers.Values.Where(peer => peer.InFlight is null))
            Send(peer, context);
    }

    private void ClearSilence(RemovalPeer peer)
    {
        if (peer.SilentAs is { } node)
            unresponsive.Remove(node);
        peer.SilentAs = null;
    }

    private RemovalPeer? PeerOf(Presence presence) => peers.GetValueOrDefault(presence.Node.Incarnation.ProcessId);

    private void CompleteIfDone(ulong number, IPartContext context)
    {
        if (_calls[number] is not { Awaited: [], OfOthers: { } ofOthers } call)
            return;

        _calls.Remove(number);
        var count = call.Count + ofOthers.Count(one => one.Fate == RemovalFate.Unlisted && !(PeerOf(one.Presence)?.Acknowledged >= number));
        var (record, completed) = call.Request;

        // The clock has stepped during the call, so it was behind a peer's, and that peer has taken the removal for older than it is.
        if (clock.Next() - call.ArrivalStamp - (context.Now - call.ArrivedAt) is var step && step > LeaseClock.CallDelayMax)
        {
            var again = record with { Began = record.Began + step };
            Begin([call.Request with { Record = again, Completed = outcome => completed(Add(outcome, count)) }], context);
            return;
        }

        var lacking = peers.Values.Where(peer => peer.Acknowledged < number).ToList();
        var isStillListed = ofOthers.Exists(one => one.Fate == RemovalFate.Elsewhere && lacking.Contains(PeerOf(one.Presence)!));
        completed(new RemovalOutcome(count, [.. lacking.Select(peer => peer.Node).Order()], isStillListed));
    }

    private sealed record WaitingCall(RemovalInput.Requested Request, MonotonicTime ArrivedAt, LeaseStamp ArrivalStamp)
    {
        public List<RemovalPeer> Awaited { get; } = [];

        public bool HasTimedOut { get; set; }

        public int Count { get; set; }

        /// <summary>The other nodes' matching presences that this node has listed; null until its shards are done.</summary>
        public List<(Presence Presence, RemovalFate Fate)>? OfOthers { get; set; }

        public bool IsSilentHolder(RemovalPeer peer) => Request.SilentHolder?.IsSameProcess(peer.Node) == true;
    }
}
