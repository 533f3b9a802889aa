using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// The logic of the actor that sends callers' requests to the holder of a presence, the node that tracks it. As a holder, it splits each
/// request among this node's shards and merges their results. A <see cref="LeaseCall"/> renews, updates or ends a lease (a presence that
/// expires unless renewed). A <see cref="HolderCall"/> acts on any presence, as a kick does. <see cref="LeaseCore"/> matches responses to
/// requests and times them out. This class executes its effects, or passes them to the actor (<c>context.Execute</c>) to send or report.
/// </summary>
/// <param name="self">This node. Only its address and process id are used.</param>
/// <param name="nextRef">Returns a ref (unique version id) that no presence has yet.</param>
internal sealed class LeasesPart(LeaseOptions options, NodeId self, int shardCount, Func<string> nextRef)
{
    private readonly LeaseCore _core = new(options, self.Incarnation.ProcessId);
    private readonly List<LeaseEffect> _effects = [];
    private readonly LookupTable<ulong, OnCompleted> _callbacks = new();
    private ulong _lastNumber;
    private bool _isExecuting;
    private bool _haveShardsStarted;

    /// <param name="results">In the order of the operations; default if a shard has failed.</param>
    private delegate void Responder(ImmutableArray<TrackResult> results);

    private delegate void OnCompleted(LeaseOutcome outcome, ImmutableArray<TrackResult> results);

    internal LeaseClock Clock { get; init; } = new();

    /// <summary>It shares this part's mailbox.</summary>
    public required RemovalsPart Removals { get; init; }

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case RemovalInput or LeaseInput.MessageReceived(_, RemovalMessage):
                Removals.Receive(message, context);
                break;
            case LeaseInput.MessageReceived(var from, HandoverMessage handover) when _core.IsPeer(from):
                PassToShard(from, handover, context);
                break;
            case SendHandoverMessage(var to, var handover):
                if (_core.IsPeer(to))
                    Execute(new LeaseEffect.SendMessage(to, handover), context);
                break;
            case RelayedStep relayed:
                Relay(relayed, context);
                break;
            case LeaseInput input:
                Handle(input, context);
                break;
            case ForwardedStep step:
                Forward(step, context);
                break;
            case CatchUpRequest.Wait wait:
                wait.Step.Request.Await(wait, _haveShardsStarted ? shardCount : 0, options.AnswerWait, context);
                break;
            case CatchUpRequest.ShardCompleted(var catchUp, var peer, var isBehind):
                catchUp.OnShardCompleted(peer, isBehind);
                break;
            case ShardResult served:
                OnShardResult(served, context);
                break;
            case MembershipEffect effect:
                Removals.Receive(effect, context);
                _haveShardsStarted |= effect is MembershipEffect.IdentityConfirmed; // They start once the node's id is confirmed.
                foreach (var input in InputsOf(effect))
                {
                    Handle(input, context);
                }

                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    private static ImmutableArray<LeaseInput> InputsOf(MembershipEffect effect) =>
        effect switch
        {
            MembershipEffect.NodeLive(var record) => [new LeaseInput.PeerUp(record.Node)],
            MembershipEffect.NodeDown(var peer) => [new LeaseInput.PeerGone(peer)],
            MembershipEffect.NodeRemoved(var peer, _) => [new LeaseInput.PeerGone(peer)],
            MembershipEffect.NodeRenamed(var old, var record) => [new LeaseInput.PeerGone(old), new LeaseInput.PeerUp(record.Node)],
            _ => [],
        };

    private void PassToShard(NodeId from, HandoverMessage message, IPartContext context)
    {
        if (message.Shard >= shardCount || (message is HandoverMessage.Offer offer && !offer.Leases.All(IsLeaseOfShard)))
            context.Execute(new LeaseEffect.ReportViolation(LeaseViolation.MalformedRequest, from));
        else if (_haveShardsStarted)
            context.Tell(Part.Shard0 + message.Shard, new HandoverMessageReceived(from, message));
        else if (message is HandoverMessage.Offer { Leases: [] } question)
            context.Execute(new LeaseEffect.SendMessage(from, PeerCatchUp.EmptyAnswer(question, self, context.Now)));
        else if (message is HandoverMessage.ProgressRequest(var replica))
            context.Execute(new LeaseEffect.SendMessage(from, new HandoverMessage.Progress(replica, Context: 0)));

        bool IsLeaseOfShard(OfferedLease lease) =>
            LeaseHandover.AppliesTo(lease.Id) && StableHash.ShardOf(lease.Id.Topic, shardCount) == message.Shard;
    }

    private void Relay(RelayedStep relayed, IPartContext context)
    {
        Forward(new ForwardedStep(relayed.Step, IsAwaited: () => true, Complete: Reply, Reject: _ => Reply()), context);

        void Reply() => context.Tell(Part.Shard0 + relayed.Shard, relayed);
    }

    private void Handle(LeaseInput input, IPartContext context)
    {
        if (input is LeaseInput.MessageReceived(var from, var message))
            Clock.Observe(_core.ClockIn(from, message));
        _core.Handle(input, Clock.Next(), _effects);
        if (_isExecuting)
        {
            // Re-entrant call: the callback for a response has made another request. The loop below executes the new effects after the
            // earlier ones.
            return;
        }

        _isExecuting = true;
        for (var i = 0; i < _effects.Count; i++)
        {
            Execute(_effects[i], context);
        }

        _effects.Clear();
        _isExecuting = false;
    }

    private void Execute(LeaseEffect effect, IPartContext context)
    {
        switch (effect)
        {
            case LeaseEffect.SendMessage:
                Clock.Share();
                context.Execute(effect);
                break;
            case LeaseEffect.ScheduleTimer(var token, var after):
                context.Schedule(new LeaseInput.AnswerOverdue(token), after);
                break;
            case LeaseEffect.Serve(var to, var token, var calls):
                var operations = calls.Select(call => call.ToOperation(nextRef));
                Serve(new IncomingRequest(to, [.. operations], ResponderFor(to, token, context)), context);
                break;
            case LeaseEffect.ServeHolder(var to, var token, var call):
                foreach (var command in PreviousReleaseCommands.EffectsOf(call))
                    context.Execute(command);
                context.Execute(effect);
                Serve(to, call, ResponderFor(to, token, context), context);
                break;
            case LeaseEffect.RequestCompleted completed:
                context.Execute(completed);
                _callbacks.Remove(completed.Number, out var onCompleted);
                onCompleted!(completed.Outcome, completed.Results);
                break;
            default:
                context.Execute(effect);
                break;
        }
    }

    private Responder ResponderFor(NodeId to, ulong token, IPartContext context) =>
        results => Handle(new LeaseInput.Served(to, token, results), context);

    private static LeaseOutcome OutcomeOf(ImmutableArray<TrackResult> results) =>
        results.IsDefault ? LeaseOutcome.Unanswered : LeaseOutcome.Answered;

    // Sends one request. With an action, the calls only supply the ids to apply it to, and this node serves its own without a message.
    private void Ask(NodeId holder, ImmutableArray<LeaseCall> calls, HolderCall? action, OnCompleted onCompleted, IPartContext context)
    {
        var call = action is null ? null : action with { Ids = [.. calls.Select(lease => lease.Id)] };
        if (call is not null && holder.Address == self.Address)
        {
            Serve(holder, call, results => onCompleted(OutcomeOf(results), results), context);
            return;
        }

        var number = ++_lastNumber;
        _callbacks[number] = onCompleted;
        Handle(call is null ? new LeaseInput.Asked(number, holder, calls) : new LeaseInput.HolderAsked(number, holder, call), context);
    }

    // Sends a local caller's calls to their holders, and stores the results in step.Answers. Asks all holders in parallel, but sends each
    // one message at a time to avoid flooding it. One that does not answer gets no more.
    private void Forward(ForwardedStep forwarded, IPartContext context)
    {
        var step = forwarded.Step;
        var byHolder = Enumerable.Range(0, step.Calls.Length).GroupBy(index => step.Calls[index].Holder).ToList();
        var (waiting, isRejected) = (byHolder.Count, false);
        foreach (var ofHolder in byHolder)
        {
            // A call to this node needs no message, so it is not split. Each connection is then notified only once, after all of its
            // presences have ended.
            var calls = ofHolder.Select(index => step.Calls[index].Call);
            var isLocal = step.HolderCall is not null && ofHolder.Key.Address == self.Address;
            var messages = isLocal ? [calls.ToImmutableArray()] : LeaseCore.Split(calls, options);
            SendNext(ofHolder.Key, new Queue<ImmutableArray<LeaseCall>>(messages), new Queue<int>(ofHolder));
        }

        void SendNext(NodeId holder, Queue<ImmutableArray<LeaseCall>> messages, Queue<int> indexes)
        {
            if (forwarded.IsAwaited() && messages.TryDequeue(out var calls))
            {
                Ask(holder, calls, step.HolderCall, OnResponse, context);
            }
            else if (--waiting == 0)
            {
                if (isRejected)
                    forwarded.Reject(options.OutstandingMax);
                else
                    Removals.LogUnanswered(step, forwarded.Complete, context);
            }

            void OnResponse(LeaseOutcome outcome, ImmutableArray<TrackResult> results)
            {
                isRejected |= outcome == LeaseOutcome.Refused; // Not sent, because too many requests are waiting.
                if (outcome != LeaseOutcome.Answered)
                {
                    messages.Clear();
                }
                else
                {
                    foreach (var result in results)
                        step.Answers[indexes.Dequeue()] = result;
                }

                SendNext(holder, messages, indexes);
            }
        }
    }

    private void Serve(NodeId from, HolderCall call, Responder respond, IPartContext context) =>
        Serve(
            new IncomingRequest(from, call.ToOperations(nextRef, isLocal: from.Address == self.Address), respond) { Call = call },
            context
        );

    private void Serve(IncomingRequest request, IPartContext context)
    {
        if (!_haveShardsStarted && request.From.Address != self.Address)
        {
            // The shards have not started, so the sender mistakes this process for the previous one at this address. NotTracked makes the
            // sender track the lease itself.
            request.Respond([.. request.Operations.Select(_ => new TrackResult(TrackStatus.NotTracked, null))]);
            return;
        }

        var byShard = Enumerable
            .Range(0, request.Operations.Length)
            .GroupBy(index => StableHash.ShardOf(request.Operations[index].Id.Topic, shardCount))
            .ToList();
        request.PendingShards = byShard.Count;
        foreach (var ofShard in byShard)
        {
            context.Tell(Part.Shard0 + ofShard.Key, new PartialRequest(request, [.. ofShard]));
        }
    }

    private void OnShardResult(ShardResult served, IPartContext context)
    {
        var (request, indexes, results, fault) = served;
        for (var i = 0; fault is null && i < results.Length; i++)
        {
            request.Results[indexes[i]] = results[i].Result;
        }

        request.Fault ??= fault;
        if (--request.PendingShards > 0)
            return;

        if (request.Fault is not null)
        {
            context.Execute(new HolderRequestFailed(request.From, request.Results.Length, request.Fault));
        }
        else if (request.Call is { Action: HolderAction.Disconnect or HolderAction.Remove } call)
        {
            // Disconnect only after all shards have answered. Otherwise each connection would be notified of its own leave.
            var ended = call.Ids.Where((_, index) => request.Results[index].Status != TrackStatus.AlreadyTracked);
            context.Execute(new OwnersDisconnected(call with { Ids = [.. ended] }));
        }

        request.Respond(request.Fault is null ? [.. request.Results] : default);
    }

    /// <summary>A request that the shards of this node are executing.</summary>
    /// <param name="From">The node that made the request; this node if the caller is local.</param>
    private sealed record IncomingRequest(NodeId From, ImmutableArray<WriteOperation> Operations, Responder Respond)
    {
        public TrackResult[] Results { get; } = new TrackResult[Operations.Length];

        /// <summary>The action to apply regardless of owner, such as a disconnect; null if the request renews or ends leases.</summary>
        public HolderCall? Call { get; init; }

        public int PendingShards { get; set; }

        public RequestFault? Fault { get; set; }
    }

    /// <summary>One shard's share of the operations of a request. The shard calls Complete or Fail.</summary>
    private sealed class PartialRequest(IncomingRequest request, int[] indexes)
        : ShardRequest([.. indexes.Select(index => request.Operations[index])], mayBeRejected: true)
    {
        public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) =>
            context.Tell(Part.Leases, new ShardResult(request, indexes, results, Fault: null));

        public override void Fail(RequestFault fault, IPartContext context)
        {
            if (fault is not RequestFault.NodeStopped)
                context.Tell(Part.Leases, new ShardResult(request, indexes, [], fault));
        }
    }

    private sealed record ShardResult(IncomingRequest Request, int[] Indexes, ImmutableArray<WriteResult> Results, RequestFault? Fault);
}

/// <summary>
/// The calls of a write request that go to holders. <see cref="LeasesPart"/> fills in the responses, then completes or rejects it once.
/// </summary>
/// <param name="IsAwaited">Whether the caller is still waiting. If not, the remaining calls are not sent.</param>
/// <param name="Reject">Gets the limit on requests that wait for other nodes, if some calls were not sent because of it.</param>
internal sealed record ForwardedStep(WriteStep.AtHolders Step, Func<bool> IsAwaited, Action Complete, Action<int> Reject) : IPartMessage;

/// <summary>A request for <paramref name="Count"/> local presences gets no response, because a shard has failed.</summary>
/// <param name="From">The node that made the request; this node if the caller is local.</param>
internal sealed record HolderRequestFailed(NodeId From, int Count, RequestFault Fault);

/// <summary>A caller has ended presences of this node, and their owners must be disconnected: entirely, or from those topics.</summary>
internal sealed record OwnersDisconnected(HolderCall Call);
