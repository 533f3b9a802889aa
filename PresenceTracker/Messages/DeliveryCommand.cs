namespace PresenceTracker.Messages;

/// <summary>
/// A request to the actor that delivers application messages between nodes. A group is the hash of a topic, or of a named set of recipients
/// on a channel. On a starting node, <c>Send</c> and <c>Find</c> would miss recipients, so they wait for <c>Synced</c>, and then until the
/// nodes of <c>Expect</c> are up or <c>MembersOverdue</c> arrives. Answers are empty, except those of <c>Find</c> and <c>Barrier</c>.
/// </summary>
internal closed record DeliveryCommand
{
    private DeliveryCommand() { }

    /// <summary>A request to send a message to other nodes.</summary>
    /// <param name="To">The only recipient; null for all nodes.</param>
    /// <param name="Groups">Only nodes with members in any of these groups receive it; null for all nodes.</param>
    /// <param name="Cost">The bytes that it adds to <see cref="MessageExchange.QueuedBytes"/> while it is in the mailbox.</param>
    /// <param name="Answer">Completes when the message is queued for those nodes; null if no caller waits for that.</param>
    public sealed record Send(
        byte[] Content,
        NodeId? To,
        IReadOnlyList<ulong>? Groups,
        int Cost,
        TaskCompletionSource<ImmutableArray<NodeId>>? Answer
    ) : DeliveryCommand;

    /// <summary>Another node has named these members of the cluster in a handshake.</summary>
    public sealed record Expect(ImmutableArray<NodeId> Members) : DeliveryCommand;

    /// <summary>The node has caught up with its peers, or has found that it is alone.</summary>
    public sealed record Synced : DeliveryCommand;

    /// <summary>The time to wait for the expected members is over.</summary>
    public sealed record MembersOverdue : DeliveryCommand;

    /// <summary>This node is about to stop. Waits, for a limited time, until its peers have acknowledged its messages.</summary>
    public sealed record Drain(TaskCompletionSource<ImmutableArray<NodeId>> Done) : DeliveryCommand;

    /// <summary>Waits for the messages in transit to and from this node. Answers with the peers that did not confirm that.</summary>
    public sealed record Barrier(TaskCompletionSource<ImmutableArray<NodeId>> Unconfirmed) : DeliveryCommand;

    /// <summary>A channel was opened, and must be notified of the reachable nodes.</summary>
    public sealed record Opened(NodeChannel Channel) : DeliveryCommand;

    /// <summary>This node has its first member of a group.</summary>
    /// <param name="Acknowledged">Completes when every other node knows of the join.</param>
    public sealed record Join(ulong Group, TaskCompletionSource<ImmutableArray<NodeId>> Acknowledged) : DeliveryCommand;

    /// <summary>Finds the other nodes that have members in a group.</summary>
    public sealed record Find(ulong Group, TaskCompletionSource<ImmutableArray<NodeId>> Members) : DeliveryCommand;
}
