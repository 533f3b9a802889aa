using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>A step of <see cref="WriteSteps"/>.</summary>
internal closed record WriteStep
{
    private WriteStep() { }

    /// <summary>A step that the shards of this node execute.</summary>
    public sealed record Local(IReadOnlyList<WriteOperation> Operations) : WriteStep
    {
        /// <summary>The results, in the order of the operations.</summary>
        public IReadOnlyList<TrackResult> Results { get; set; } = [];
    }

    /// <summary>A step that <see cref="LeasesPart"/> forwards to the nodes that hold the presences.</summary>
    /// <param name="Calls">At least one call. Each has the index of the caller's operation.</param>
    /// <param name="HolderCall">An action to apply to the presences, regardless of their owner; null to execute the calls instead.</param>
    public sealed record AtHolders(ImmutableArray<(int Index, NodeId Holder, LeaseCall Call)> Calls, HolderCall? HolderCall = null)
        : WriteStep
    {
        /// <summary>The responses, in the order of the calls. Null if the holder has not answered; it may still execute the call.</summary>
        public TrackResult?[] Answers { get; } = new TrackResult?[Calls.Length];

        internal static AtHolders? Of(IEnumerable<(int Index, NodeId Holder, LeaseCall Call)> calls, HolderCall? holderCall = null) =>
            calls.ToImmutableArray() is { IsEmpty: false } all ? new AtHolders(all, holderCall) : null;
    }

    /// <summary>A step that waits until a catch-up is done with at least one more peer. See <see cref="PeerCatchUp"/>.</summary>
    internal sealed record CatchUp(CatchUpRequest Request) : WriteStep
    {
        /// <summary>The peers whose acknowledged writes this node now lists.</summary>
        public List<NodeId> Reached { get; } = [];

        /// <summary>The peers that this node has not caught up with in time.</summary>
        public List<NodeId> Behind { get; } = [];
    }
}
