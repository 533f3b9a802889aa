using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Removals;

/// <summary>A local message to <see cref="RemovalsPart"/>.</summary>
internal closed record RemovalInput
{
    private RemovalInput() { }

    /// <summary>A caller's removal.</summary>
    /// <param name="Completed">Called once. The outcome is null if the call was rejected, because too many are waiting.</param>
    public sealed record Requested(RemovalCall Record, Action<RemovalOutcome?> Completed) : RemovalInput
    {
        /// <summary>A holder that has just failed to answer, and is not waited for again.</summary>
        public NodeId? SilentHolder { get; init; }
    }

    /// <summary>A shard has found copies of these leases that have missed their ends.</summary>
    public sealed record EndsMissed(ImmutableArray<LeaseEnd> Ends) : RemovalInput;

    /// <summary>Asks for the remembered sign-outs again, because their listener has started after the node.</summary>
    public sealed record SignOutsRequested : RemovalInput;

    public sealed record WaitOver(List<ulong> Numbers) : RemovalInput;

    public sealed record RetryDue(RemovalPeer Peer, ulong Token) : RemovalInput;

    public sealed record ShardDone(RemovalBatch Batch, List<(int Index, Presence Presence, RemovalFate Fate)> Found) : RemovalInput;
}

/// <param name="Unanswered">The nodes that have yet to apply the removal.</param>
/// <param name="IsStillListed">Whether one of them holds a matching presence that this node lists.</param>
internal sealed record RemovalOutcome(int Count, List<NodeId> Unanswered, bool IsStillListed)
{
    public static RemovalOutcome None => new(0, [], IsStillListed: false);

    public static RemovalOutcome Sum(RemovalOutcome[] parts) =>
        new(
            parts.Sum(part => part.Count),
            [.. parts.SelectMany(part => part.Unanswered).Distinct()],
            parts.Any(part => part.IsStillListed)
        );
}

/// <summary>An effect: this node has applied a removal that has ended some of its presences, or can concern its connections.</summary>
/// <param name="From">Null if the caller is local.</param>
/// <param name="Cutoff">What began on this node at this time or later is not affected.</param>
/// <param name="ClosesAllConnections">False if the kicked user is known to have connected again since.</param>
internal sealed record RemovalApplied(
    NodeId? From,
    RemovalCall Record,
    LeaseStamp Cutoff,
    ImmutableArray<PresenceId> Ended,
    bool ClosesAllConnections
);

/// <summary>An effect: the user's connections on this node must be authorized again.</summary>
internal sealed record ReauthorizationDue(string User);

/// <summary>An effect: a sign-in has ended.</summary>
/// <param name="Age">How long ago. What has authenticated since is another sign-in.</param>
internal sealed record SignOutDue(string User, string SignInId, TimeSpan Age);
