using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Membership;

/// <summary>A node that is up, suspect or down. Only <see cref="MemberTable"/> changes its state, as each change has an effect.</summary>
internal sealed class Member(NodeRecord record, MonotonicTime now)
{
    public NodeRecord Record { get; set; } = record;

    public NodeId Node => Record.Node;

    public string Address => Record.Node.Address;

    public MemberState State { get; private set; } = MemberState.Up;

    /// <summary>When the member entered its state, moved forward by the length of this node's own pauses.</summary>
    public MonotonicTime Since { get; private set; } = now;

    /// <summary>When the node became a member, or last returned from being down.</summary>
    public MonotonicTime JoinedAt { get; private set; } = now;

    /// <summary>The current suspicion; null unless the member is suspect.</summary>
    public Suspicion? Suspicion { get; private set; }

    /// <summary>The addresses of the member's neighbors in the overlay, as it last reported them.</summary>
    public ImmutableArray<string> Neighbors { get; set; } = [];

    /// <summary>
    /// Whether the member has refuted a suspicion since this node last sent it the recent failures. If so, it may have been partitioned
    /// and missed some.
    /// </summary>
    public bool MayHaveMissedFailures { get; set; }

    /// <summary>The suspect or down update that the member must refute; null while it is up.</summary>
    public MemberUpdate? SuspicionOrDown =>
        State switch
        {
            MemberState.Suspect => new MemberUpdate(Node, Record.Refutation, UpdateKind.Suspect, Suspicion!.FirstAccuser),
            MemberState.Down => new MemberUpdate(Node, Record.Refutation, UpdateKind.Down),
            _ => null,
        };

    /// <summary>SWIM §4.2: whether the known state takes precedence over a suspect or down update with this refutation.</summary>
    public bool Overrides(ulong refutation) => State == MemberState.Down ? refutation <= Record.Refutation : refutation < Record.Refutation;

    public void ChangeTo(MemberState state, Suspicion? suspicion, MonotonicTime now)
    {
        MayHaveMissedFailures = state == MemberState.Up;
        if (State == MemberState.Down)
            JoinedAt = now;
        State = state;
        Suspicion = suspicion;
        Since = now;
    }

    /// <summary>Moves the member's timestamps forward, so that a pause of this node does not count against the member.</summary>
    public void DiscountPause(TimeSpan pause, MonotonicTime now, MonotonicTime notBefore)
    {
        Since = Since + pause < now ? Since + pause : now;
        JoinedAt = JoinedAt + pause < now ? JoinedAt + pause : now;
        Suspicion?.DiscountPause(pause, notBefore);
    }
}

/// <summary>The state of a node as another node sees it.</summary>
internal enum MemberState
{
    /// <summary>The node's presences are visible.</summary>
    Up = 0,

    /// <summary>The node is suspected of having failed, but its presences are still visible.</summary>
    Suspect = 1,

    /// <summary>The node's presences are hidden but kept, so they need not be transferred again if it returns.</summary>
    Down = 2,

    /// <summary>The node's presences are purged. Only a record of its removal remains.</summary>
    Removed = 3,
}

/// <summary>One node as this one sees it.</summary>
internal sealed record MemberView(NodeId Node, ulong Refutation, MemberState State);
