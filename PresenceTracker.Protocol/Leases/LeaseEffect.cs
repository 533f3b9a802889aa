using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>An action that the caller of <see cref="LeaseCore"/> must execute. The set of subtypes is closed.</summary>
/// <remarks>
/// A lease is a presence that expires unless it is renewed. The core sends requests to renew or end one to its holder, the node that tracks
/// it, and serves such requests from other nodes.
/// </remarks>
internal closed record LeaseEffect
{
    private LeaseEffect() { }

    /// <summary>Send the message to the lease core of that node. The message may be lost.</summary>
    public sealed record SendMessage(NodeId To, LeaseMessage Message) : LeaseEffect;

    /// <summary>Pass <see cref="LeaseInput.AnswerOverdue"/> to the core after this delay. The core ignores a stale token.</summary>
    public sealed record ScheduleTimer(ulong Token, TimeSpan After) : LeaseEffect;

    /// <summary>Let the local shards carry out the calls that node <c>To</c> sent. Answer with <see cref="LeaseInput.Served"/>.</summary>
    public sealed record Serve(NodeId To, ulong Token, ImmutableArray<LeaseCall> Calls) : LeaseEffect;

    /// <summary>Like <see cref="Serve"/>, but removes or refreshes presences of any kind, not only leases.</summary>
    public sealed record ServeHolder(NodeId To, ulong Token, HolderCall Call) : LeaseEffect;

    /// <summary>The outcome of <see cref="LeaseInput.Asked"/>. The core reports it once.</summary>
    /// <param name="Results">In the order of the calls if they were answered; default otherwise.</param>
    public sealed record RequestCompleted(ulong Number, LeaseOutcome Outcome, ImmutableArray<TrackResult> Results) : LeaseEffect;

    /// <summary>Count these commands as dropped: the log is full, and a peer has yet to receive them.</summary>
    public sealed record ReportLeaseEndsDropped(int Count) : LeaseEffect;

    /// <summary>Count a violation: a node sent an invalid message or was not (yet) a peer. Nothing else changed.</summary>
    public sealed record ReportViolation(LeaseViolation Violation, NodeId From) : LeaseEffect;
}

/// <summary>The outcome of a request to the holder of a lease.</summary>
internal enum LeaseOutcome
{
    /// <summary>The holder has answered.</summary>
    Answered,

    /// <summary>The holder is not up, went away, or did not answer in time. It may still carry out the request.</summary>
    Unanswered,

    /// <summary>Too many requests wait for an answer already; nothing was sent.</summary>
    Refused,
}

/// <summary>A protocol violation. A correct peer causes one only briefly, while two nodes learn of each other.</summary>
internal enum LeaseViolation
{
    /// <summary>This node does not see the sender as up or suspect.</summary>
    NotAPeer = 0,

    /// <summary>A request has no calls, more calls than one message may hold, or presences that its shard cannot take over.</summary>
    MalformedRequest = 1,

    /// <summary>More requests wait here at once than one node may have outstanding.</summary>
    TooManyRequests = 2,

    /// <summary>An answer does not match the calls, or comes from a node that was not asked.</summary>
    MalformedAnswer = 3,
}
