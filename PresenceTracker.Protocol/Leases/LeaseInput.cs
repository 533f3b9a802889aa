using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// An input to <see cref="LeaseCore"/>, which sends requests to the node that tracks a presence (its holder), and serves those of other
/// nodes. Most renew or end a lease: a presence that expires unless it is renewed. The set of subtypes is closed.
/// </summary>
internal closed record LeaseInput : IPartMessage
{
    private LeaseInput() { }

    /// <summary>A peer is up: it is new, or it has returned from down. A suspect peer is still up here.</summary>
    public sealed record PeerUp(NodeId Peer) : LeaseInput;

    /// <summary>A peer is down or removed, or now has a new node id (incarnation).</summary>
    public sealed record PeerGone(NodeId Peer) : LeaseInput;

    /// <summary>A local caller wants to renew or end leases. <see cref="LeaseEffect.RequestCompleted"/> answers with its number.</summary>
    /// <param name="Calls">The calls, which must fit into one message: see <see cref="LeaseCore.Split"/>.</param>
    public sealed record Asked(ulong Number, NodeId Holder, ImmutableArray<LeaseCall> Calls) : LeaseInput;

    /// <summary>Like <see cref="Asked"/>, but removes or refreshes presences of any kind, not only leases.</summary>
    public sealed record HolderAsked(ulong Number, NodeId Holder, HolderCall Call) : LeaseInput;

    /// <summary>The shards have carried out <see cref="LeaseEffect.Serve"/>, so the core can answer the requesting node.</summary>
    /// <param name="Results">In the order of the calls; default if a shard has failed and the outcome is unknown.</param>
    public sealed record Served(NodeId To, ulong Token, ImmutableArray<TrackResult> Results) : LeaseInput;

    /// <summary>A message from another node.</summary>
    public sealed record MessageReceived(NodeId From, LeaseMessage Message) : LeaseInput;

    /// <summary>A request that this node sent has timed out. The token is the id that the core gave it.</summary>
    public sealed record AnswerOverdue(ulong Token) : LeaseInput;
}
