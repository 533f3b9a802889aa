namespace PresenceTracker.Tests.Protocol.Replication.Laws;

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
    DeliverRecord,
    Show,
    AdvanceVisibilityChanges,
    Crash,
    Restart,
    RaiseIncarnation,
}
