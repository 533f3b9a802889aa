using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// Sends requests about presences to the node that tracks them (their holder), and serves such requests from other nodes. Most renew or end
/// a lease, a presence that expires unless it is renewed. An answer has its request's token. A request completes once: on the
/// answer, the loss of the holder, or a timeout. If a renewal gets no answer, the caller tracks the lease on this node instead, which moves
/// it here: see <see cref="PresenceSet.NextTerm"/>. An end that gets none goes into the log of commands.
/// </summary>
/// <param name="firstToken">Must differ between runs of the process, so that an answer to an earlier run matches no new request.</param>
/// <remarks>Not thread-safe: one actor owns it.</remarks>
internal sealed class LeaseCore(LeaseOptions options, ulong firstToken)
{
    private readonly SortedDictionary<string, NodeId> _peers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, OutstandingRequest> _outstanding = [];
    private ulong _nextToken = firstToken;
    private int _serving;

    /// <summary>Requests that wait for an answer.</summary>
    public int OutstandingCount => _outstanding.Count;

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

    /// <param name="now">A new reading of this node's lease clock.</param>
    public void Handle(LeaseInput input, LeaseStamp now, List<LeaseEffect> effects)
    {
        switch (input)
        {
            case LeaseInput.PeerUp(var peer):
                _peers[peer.Address] = peer;
                break;
            case LeaseInput.PeerGone(var peer):
                OnPeerGone(peer, effects);
                break;
            case LeaseInput.Asked(var number, var at, var calls):
                if (PeerFor(number, at, effects) is { } asked)
                    SendCalls(new OutstandingRequest(number, asked, now + options.AnswerWait, calls), now, effects);
                break;
            case LeaseInput.HolderAsked(var number, var at, var call):
                if (PeerFor(number, at, effects) is { } holder)
                {
                    var request = new OutstandingRequest(number, holder, now + options.AnswerWait, []) { CallCount = call.Ids.Length };
                    Send(request, new LeaseMessage.HolderRequest(_nextToken, call), now, effects);
                }

                break;
            case LeaseInput.Served served:
                Answer(served, now, effects);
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
                OnAnswer(from, answer, effects);
                break;
            default:
                throw new InvariantViolationException($"Unknown lease input {input}.");
        }
    }

    public bool IsPeer(NodeId node) => _peers.GetValueOrDefault(node.Address) == node;

    /// <summary>Returns the reading of the lease clock in a peer's message; the default if it has none.</summary>
    public LeaseStamp ClockIn(NodeId from, LeaseMessage message) =>
        !IsPeer(from)
            ? default
            : message switch
            {
                LeaseMessage.LeaseRequest request => request.Clock,
                LeaseMessage.HolderRequest request => request.Call.Began,
                LeaseMessage.LeaseAnswer answer => answer.Clock,
                _ => default,
            };

    /// <summary>A starting node may answer under its initial incarnation, although its peers have made it take a higher one.</summary>
    private static bool IsAnswerOf(NodeId peer, NodeId from) => from.IsSameProcess(peer) && from.Incarnation <= peer.Incarnation;

    private bool IsValidSender(NodeId from, LeaseMessage message) =>
        message is LeaseMessage.LeaseAnswer ? _peers.TryGetValue(from.Address, out var peer) && IsAnswerOf(peer, from) : IsPeer(from);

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
    }

    /// <summary>Returns the holder's current id. If the holder cannot be asked, completes the request and returns null.</summary>
    private NodeId? PeerFor(ulong number, NodeId holder, List<LeaseEffect> effects)
    {
        // Compare process ids: while a node moves to a higher incarnation, readers still see its presences under the old one. A newer
        // process at the same address would answer that the presence does not exist, although all other nodes list it.
        var peer = _peers.GetValueOrDefault(holder.Address);
        var isUp = peer?.IsSameProcess(holder) == true;
        if (isUp && _outstanding.Count < options.OutstandingMax)
            return peer;

        effects.Add(new LeaseEffect.RequestCompleted(number, isUp ? LeaseOutcome.Refused : LeaseOutcome.Unanswered, default));
        return null;
    }

    /// <summary>
    /// Gives each renewal a deadline. After it, the caller has taken the lease over, and the old holder must not extend its own copy. An
    /// end gets no deadline, because a late one is still wanted.
    /// </summary>
    private void SendCalls(OutstandingRequest request, LeaseStamp now, List<LeaseEffect> effects)
    {
        var calls = request.Calls.Select(call => call is LeaseCall.Renewal renewal ? renewal with { Until = request.Until } : call);
        var message = new LeaseMessage.LeaseRequest(_nextToken, [.. calls]) { Clock = now };
        Send(request with { CallCount = request.Calls.Length }, message, now, effects);
    }

    /// <summary>Sends a message that carries <c>_nextToken</c>, and starts the timer that comes back as <c>AnswerOverdue</c>.</summary>
    private void Send(OutstandingRequest request, LeaseMessage message, LeaseStamp now, List<LeaseEffect> effects)
    {
        _outstanding[_nextToken] = request;
        effects.Add(new LeaseEffect.SendMessage(request.Holder, message));
        effects.Add(new LeaseEffect.ScheduleTimer(_nextToken, request.Until - now));
        _nextToken++;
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

    private void Answer(LeaseInput.Served served, LeaseStamp now, List<LeaseEffect> effects)
    {
        _serving--;
        if (!served.Results.IsDefault && IsPeer(served.To))
        {
            effects.Add(new LeaseEffect.SendMessage(served.To, new LeaseMessage.LeaseAnswer(served.Token, served.Results, now)));
        }
    }

    private void OnAnswer(NodeId from, LeaseMessage.LeaseAnswer answer, List<LeaseEffect> effects)
    {
        // A late answer finds no request, because that is already completed.
        if (!_outstanding.TryGetValue(answer.Token, out var request))
            return;

        if (!IsAnswerOf(request.Holder, from) || request.CallCount != answer.Results.Length)
        {
            effects.Add(new LeaseEffect.ReportViolation(LeaseViolation.MalformedAnswer, from));
            return;
        }

        Complete(answer.Token, LeaseOutcome.Answered, answer.Results, effects);
    }

    private void Complete(ulong token, LeaseOutcome outcome, ImmutableArray<TrackResult> results, List<LeaseEffect> effects)
    {
        if (_outstanding.Remove(token, out var request))
            effects.Add(new LeaseEffect.RequestCompleted(request.Number, outcome, results));
    }

    /// <param name="Number">The caller's number for the request.</param>
    /// <param name="Until">When the request times out.</param>
    /// <param name="Calls">Empty for a <see cref="HolderCall"/>.</param>
    private readonly record struct OutstandingRequest(ulong Number, NodeId Holder, LeaseStamp Until, ImmutableArray<LeaseCall> Calls)
    {
        /// <summary>How many results the answer must have.</summary>
        public int CallCount { get; init; }
    }
}
