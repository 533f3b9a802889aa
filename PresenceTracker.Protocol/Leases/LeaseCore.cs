using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// Sends requests about presences to the node that tracks them (their holder), and serves such requests from other nodes. Most renew or end
/// a lease, a presence that expires unless it is renewed. An answer has its request's token, and the time on the holder's clock. There are
/// two kinds of request:
/// - A local caller's (<c>_outstanding</c>) is never retried. It completes once: on the answer, the loss of the holder, or a timeout. If a
///   renewal gets no answer, the caller tracks the lease on this node instead, which moves it here: see <see cref="PresenceSet.NextTerm"/>.
/// - Repeated ends (<c>_repeated</c>) are for leases that were ended through this node, but that a holder still has, as after a partition.
///   No caller waits for them. They are retried until the holder answers or goes away, and the shards submit them again when it returns.
/// </summary>
/// <param name="firstToken">Must differ between runs of the process, so that an answer to an earlier run matches no new request.</param>
/// <remarks>Not thread-safe: one actor owns it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaseCore(LeaseOptions options, ulong firstToken)
{
    private readonly SortedDictionary<string, NodeId> _peers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, PeerClock> _clocks = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, OutstandingLeaseRequest> _outstanding = [];
    private readonly SortedDictionary<ulong, RepeatedEnds> _repeated = [];
    private ulong _nextToken = firstToken;
    private int _serving;

    /// <summary>Requests that wait for an answer.</summary>
    public int OutstandingCount => _outstanding.Count + _repeated.Count;

    /// <summary>Splits the calls, in order, into requests that each fit into one message.</summary>
    public static IEnumerable<ImmutableArray<LeaseCall>> Split(IEnumerable<LeaseCall> calls, LeaseOptions options)
    {
        var part = ImmutableArray.CreateBuilder<LeaseCall>();
        var bytes = 0;
        foreach (var call in calls)
        {
            var callBytes = call.EncodedBytesMax;
            if (part.Count > 0 && (bytes + callBytes > options.MessageBytesMax || part.Count == options.CallsMax))
            {
                yield return part.DrainToImmutable();
                bytes = 0;
            }

            part.Add(call);
            bytes += callBytes;
        }

        if (part.Count > 0)
        {
            yield return part.DrainToImmutable();
        }
    }

    /// <param name="now">The time on the clock of this node's shards. It must never go backwards.</param>
    public void Handle(LeaseInput input, MonotonicTime now, List<LeaseEffect> effects)
    {
        switch (input)
        {
            case LeaseInput.PeerUp(var peer):
                _peers[peer.Address] = peer;
                if (_clocks.TryGetValue(peer.Address, out var clock) && clock.ProcessId != peer.Incarnation.ProcessId)
                    _clocks.Remove(peer.Address);
                break;
            case LeaseInput.PeerGone(var peer, var mayReturn):
                if (!mayReturn)
                    _clocks.Remove(peer.Address);
                OnPeerGone(peer, effects);
                break;
            case LeaseInput.Asked(var number, var at, var calls):
                if (PeerFor(number, at, effects) is { } asked)
                    SendCalls(new OutstandingLeaseRequest(number, asked, now + options.AnswerWait), calls, now, effects);
                break;
            case LeaseInput.HolderAsked(var number, var at, var call):
                if (PeerFor(number, at, effects) is { } holder)
                    SendHolderCall(number, holder, call, now, effects);
                break;
            case LeaseInput.ResendLeaseEnds(var at, var ends):
                ResendEnds(at, ends, clock: null, now, effects);
                break;
            case LeaseInput.Served served:
                Answer(served, now, effects);
                break;
            case LeaseInput.AnswerOverdue(var token) when _repeated.Remove(token, out var silent):
                ResendEnds(silent.Holder, silent.Ends, clock: null, now, effects);
                break;
            case LeaseInput.AnswerOverdue(var token):
                Complete(token, LeaseOutcome.Unanswered, default, effects);
                break;
            case LeaseInput.MessageReceived(var from, var message) when !IsValidSender(from, message):
                effects.Add(new LeaseEffect.ReportViolation(LeaseViolation.NotAPeer, from));
                break;
            case LeaseInput.MessageReceived(var from, LeaseMessage.LeaseRequest(var token, var calls)):
                Serve(from, calls.Length, new LeaseEffect.Serve(from, token, calls), effects);
                break;
            case LeaseInput.MessageReceived(var from, LeaseMessage.HolderRequest(var token, var call)):
                Serve(from, call.Ids.Length, new LeaseEffect.ServeHolder(from, token, call), effects);
                break;
            case LeaseInput.MessageReceived(var from, LeaseMessage.LeaseAnswer answer):
                OnAnswer(from, answer, now, effects);
                break;
            default:
                throw new InvariantViolationException($"Unknown lease input {input}.");
        }
    }

    internal bool IsPeer(NodeId node) => _peers.TryGetValue(node.Address, out var peer) && peer == node;

    private bool IsValidSender(NodeId from, LeaseMessage message) =>
        message is LeaseMessage.LeaseAnswer ? _peers.TryGetValue(from.Address, out var peer) && IsAnswerOf(peer, from) : IsPeer(from);

    /// <summary>A starting node may answer under its initial incarnation, although its peers have made it take a higher one.</summary>
    private static bool IsAnswerOf(NodeId peer, NodeId from) => from.IsSameProcess(peer) && from.Incarnation <= peer.Incarnation;

    private void OnPeerGone(NodeId peer, List<LeaseEffect> effects)
    {
        if (IsPeer(peer))
        {
            _peers.Remove(peer.Address);
        }

        foreach (var (token, _) in _outstanding.Where(request => request.Value.Holder == peer).ToList())
        {
            Complete(token, LeaseOutcome.Unanswered, default, effects);
        }

        foreach (var (token, _) in _repeated.Where(request => request.Value.Holder == peer).ToList())
        {
            _repeated.Remove(token);
        }
    }

    /// <summary>Returns the holder's current id. If the holder cannot be asked, completes the request and returns null.</summary>
    private NodeId? PeerFor(ulong number, NodeId holder, List<LeaseEffect> effects)
    {
        // Compare process ids: while a node moves to a higher incarnation, readers still see its presences under the old one. A newer
        // process at the same address would answer that the presence does not exist, although all other nodes list it.
        var isUp = _peers.TryGetValue(holder.Address, out var peer) && peer.IsSameProcess(holder);
        if (isUp && _outstanding.Count < options.OutstandingMax)
            return peer;

        effects.Add(new LeaseEffect.RequestCompleted(number, isUp ? LeaseOutcome.Refused : LeaseOutcome.Unanswered, default));
        return null;
    }

    private void SendHolderCall(ulong number, NodeId holder, HolderCall call, MonotonicTime now, List<LeaseEffect> effects)
    {
        _outstanding[_nextToken] = new OutstandingLeaseRequest(number, holder, now + options.AnswerWait, call.Ids.Length, now);
        Request(holder, new LeaseMessage.HolderRequest(_nextToken, call), options.AnswerWait, effects);
    }

    private void SendCalls(OutstandingLeaseRequest request, ImmutableArray<LeaseCall> calls, MonotonicTime now, List<LeaseEffect> effects)
    {
        var (sent, next) = (calls, default(ImmutableArray<LeaseCall>));
        if (_clocks.TryGetValue(request.Holder.Address, out var clock))
        {
            sent = WithRenewalDeadlines(calls, clock, request.Until);
        }
        else if (calls.FirstOrDefault(call => !call.IsEnd) is { } renewal)
        {
            // A renewal needs a deadline on the holder's clock, which is still unknown. So first send a call that has no effect (an end
            // that applies only to leases last renewed before time zero). Its answer carries the holder's clock.
            (sent, next) = ([LeaseCall.EndAgain(renewal.Id, default)], calls);
        }

        _outstanding[_nextToken] = request with { CallCount = sent.Length, SentAt = now, Next = next };
        Request(request.Holder, new LeaseMessage.LeaseRequest(_nextToken, sent), request.Until - now, effects);
    }

    /// <summary>
    /// Gives each renewal a deadline. A holder that was paused or disconnected must not apply a renewal late: the lease may have moved and
    /// ended since, and the repeated end would then look older than the renewal. An end gets no deadline: a late one is still wanted.
    /// </summary>
    private static ImmutableArray<LeaseCall> WithRenewalDeadlines(ImmutableArray<LeaseCall> calls, PeerClock clock, MonotonicTime until) =>
        [.. calls.Select(call => call.IsEnd ? call : call with { RenewUntil = clock.LatestAt(until) })];

    /// <summary>Sends a message that carries <c>_nextToken</c>, and starts the timer that comes back as <c>AnswerOverdue</c>.</summary>
    private void Request(NodeId holder, LeaseMessage message, TimeSpan wait, List<LeaseEffect> effects)
    {
        effects.Add(new LeaseEffect.SendMessage(holder, message));
        effects.Add(new LeaseEffect.ScheduleTimer(_nextToken, wait));
        _nextToken++;
    }

    /// <summary>
    /// Asks a holder to end leases, unless they were renewed after their end. This takes two requests. The first passes time zero, so it
    /// ends nothing; its answer has the holder's clock and the leases that it still has (AlreadyTracked). <c>OnAnswer</c> then calls this
    /// again, to send each end's time on that clock. If a lease survives that too, it was renewed since, and this node forgets its end.
    /// </summary>
    /// <param name="clock">A current or past reading of the holder's clock; null if none is known.</param>
    private void ResendEnds(NodeId at, ImmutableArray<LeaseEnd> ends, MonotonicTime? clock, MonotonicTime now, List<LeaseEffect> effects)
    {
        if (!_peers.TryGetValue(at.Address, out var holder))
        {
            return;
        }

        var sent = 0;
        var repeated = ends.Select(end => LeaseCall.EndAgain(end.Id, clock is { } shown ? ToHolderClock(end.At, now, shown) : default));
        foreach (var calls in Split(repeated, options))
        {
            // Repeated ends have their own limit, so that a silent holder cannot cause callers' requests to be rejected.
            if (_repeated.Count >= options.RepeatedMax)
            {
                effects.Add(new LeaseEffect.ReportLeaseEndsDropped(ends.Length - sent));
                return;
            }

            _repeated[_nextToken] = new RepeatedEnds(holder, ends.Slice(sent, calls.Length), HasEndTimes: clock is not null, now);
            Request(holder, new LeaseMessage.LeaseRequest(_nextToken, calls), options.AnswerWait, effects);
            sent += calls.Length;
        }
    }

    private void Serve(NodeId from, int callCount, LeaseEffect serve, List<LeaseEffect> effects)
    {
        if (callCount == 0 || callCount > options.CallsMax)
        {
            effects.Add(new LeaseEffect.ReportViolation(LeaseViolation.MalformedRequest, from));
        }
        else if (_serving >= options.ServingMax)
        {
            effects.Add(new LeaseEffect.ReportViolation(LeaseViolation.TooManyRequests, from));
        }
        else
        {
            _serving++;
            effects.Add(serve);
        }
    }

    private void Answer(LeaseInput.Served served, MonotonicTime now, List<LeaseEffect> effects)
    {
        _serving--;
        if (!served.Results.IsDefault && IsPeer(served.To))
        {
            effects.Add(new LeaseEffect.SendMessage(served.To, new LeaseMessage.LeaseAnswer(served.Token, served.Results, now)));
        }
    }

    private void OnAnswer(NodeId from, LeaseMessage.LeaseAnswer answer, MonotonicTime now, List<LeaseEffect> effects)
    {
        // A late answer finds no request, because that is already completed.
        if (_outstanding.TryGetValue(answer.Token, out var request) && Accept(request.Holder, request.CallCount, request.SentAt))
        {
            if (request.Next.IsDefault)
            {
                Complete(answer.Token, LeaseOutcome.Answered, answer.Results, effects);
            }
            else if (now < request.Until)
            {
                _outstanding.Remove(answer.Token);
                SendCalls(request, request.Next, now, effects);
            }
        }
        else if (_repeated.TryGetValue(answer.Token, out var repeated) && Accept(repeated.Holder, repeated.Ends.Length, repeated.SentAt))
        {
            _repeated.Remove(answer.Token);
            var results = answer.Results;
            var held = repeated.Ends.Where((_, index) => results[index].Status == TrackStatus.AlreadyTracked).ToImmutableArray();
            if (repeated.HasEndTimes && !held.IsEmpty)
            {
                effects.Add(new LeaseEffect.ForgetEnds(held));
            }
            else
            {
                ResendEnds(from, held, answer.Clock, now, effects);
            }
        }

        // Records the holder's clock if the answer matches the request, and reports a violation otherwise.
        bool Accept(NodeId holder, int callCount, MonotonicTime sentAt)
        {
            if (!IsAnswerOf(holder, from) || callCount != answer.Results.Length)
            {
                effects.Add(new LeaseEffect.ReportViolation(LeaseViolation.MalformedAnswer, from));
                return false;
            }

            _clocks[from.Address] = new PeerClock(from.Incarnation.ProcessId, sentAt, answer.Clock);
            return true;
        }
    }

    /// <summary>
    /// Converts a local time to the other node's clock. The result may be too early, but never too late. As in Cristian's algorithm
    /// ("Probabilistic clock synchronization", 1989), the answer carries a reading of that clock, and may have been in flight ever since.
    /// </summary>
    /// <param name="clock">The time that the other clock showed at <paramref name="now"/> or before.</param>
    private static MonotonicTime ToHolderClock(MonotonicTime time, MonotonicTime now, MonotonicTime clock)
    {
        // Computer clocks drift apart by less than 0.1%.
        var ago = (now - time) * 1.001;
        return ago.Ticks >= clock.Ticks ? default : clock + -ago;
    }

    private void Complete(ulong token, LeaseOutcome outcome, ImmutableArray<TrackResult> results, List<LeaseEffect> effects)
    {
        if (_outstanding.Remove(token, out var request))
        {
            effects.Add(new LeaseEffect.RequestCompleted(request.Number, outcome, results));
        }
    }
}

/// <summary>A local caller's request that was sent and not answered yet.</summary>
/// <param name="Number">The caller's number for the request.</param>
/// <param name="Until">When the caller stops waiting.</param>
/// <param name="Next">The calls to send once the answer has reported the holder's clock; default if there are none.</param>
internal readonly record struct OutstandingLeaseRequest(
    ulong Number,
    NodeId Holder,
    MonotonicTime Until,
    int CallCount = 0,
    MonotonicTime SentAt = default,
    ImmutableArray<LeaseCall> Next = default
);

/// <summary>Ends of leases that were resent to a holder and are not answered yet.</summary>
/// <param name="HasEndTimes">Whether the request gave each end's time on the holder's clock. Otherwise it only reads that clock.</param>
internal readonly record struct RepeatedEnds(NodeId Holder, ImmutableArray<LeaseEnd> Ends, bool HasEndTimes, MonotonicTime SentAt);

/// <summary>A reading of another process's clock, taken between a request and its answer.</summary>
internal readonly record struct PeerClock(ulong ProcessId, MonotonicTime AskedAt, MonotonicTime Reading)
{
    // Far more than real clock drift. A deadline that is too late does little harm, but one that is too early would move leases needlessly.
    private const double Drift = 1.05;

    /// <summary>
    /// Returns an upper bound on the other clock at the given local time. It assumes that the peer answered the moment the request was
    /// sent. Returns null if the result would overflow.
    /// </summary>
    public MonotonicTime? LatestAt(MonotonicTime time)
    {
        var since = (time - AskedAt) * Drift;
        return since.Ticks <= long.MaxValue - Reading.Ticks ? Reading + since : null;
    }
}
