namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>One random step of a property test of replication.</summary>
/// <param name="Node">Selects the node that performs the action.</param>
/// <param name="Peer">Selects the other node, if the action involves one.</param>
/// <param name="Choice">A random value for the action's remaining choices, such as the key.</param>
internal readonly record struct LawStep(LawAction Action, byte Node, byte Peer, byte Choice)
{
    public override string ToString() => $"{Action} {Node} {Peer} {Choice}";
}

internal enum LawAction
{
    Track,
    Update,
    Untrack,

    /// <summary>Several updates and untracks in one batch.</summary>
    Burst,
    Disconnect,

    /// <summary>Advances time until the next leave grace ends.</summary>
    Expire,
    Push,
    Deliver,
    Duplicate,
    Lose,
    Pull,
    PullFromRandomPosition,
    PullAllReplicas,
    Down,
    Remove,

    /// <summary>Tells the node about a peer's return, restart or new id.</summary>
    DeliverRecord,

    /// <summary>Lets the node list the presences of a peer that has returned.</summary>
    Show,

    /// <summary>Lists or unlists the next batch of presences of a peer that has returned or failed.</summary>
    AdvanceVisibilityChanges,

    /// <summary>Restarts the node's shard, which keeps its own presences.</summary>
    Crash,
    Restart,

    /// <summary>Gives the running node a newer node id.</summary>
    RaiseIncarnation,
}
