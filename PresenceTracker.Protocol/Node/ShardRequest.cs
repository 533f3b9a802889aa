using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// A request to a shard, with the callbacks for the response. The shard executes all waiting requests in one batch, and answers once
/// readers see the changes. It calls either <see cref="Complete"/> or <see cref="Fail"/>, once, inside its own actor.
/// </summary>
/// <remarks>An epoch is one run of a shard. A shard that crashes restarts in the next epoch.</remarks>
/// <param name="operations">May be empty. The response then confirms that the shard has executed all earlier requests.</param>
/// <param name="mayBeRejected">See <see cref="ReplicationInput.Write"/>.</param>
internal class ShardRequest(ImmutableArray<WriteOperation> operations, bool mayBeRejected = false) : IPartMessage
{
    public ImmutableArray<WriteOperation> Operations { get; } = operations;

    public bool MayBeRejected { get; } = mayBeRejected;

    /// <summary>Whether a caller waits who relies on this node alone to keep the change. A removal's record reaches every node.</summary>
    public virtual bool IsOwnersCall => MayBeRejected;

    /// <param name="results">In the order of the operations.</param>
    /// <param name="context">The shard's context.</param>
    public virtual void Complete(ImmutableArray<WriteResult> results, IPartContext context) { }

    public virtual void Fail(RequestFault fault, IPartContext context) { }
}

/// <summary>Why a shard has not executed a request.</summary>
internal closed record RequestFault
{
    private RequestFault() { }

    /// <summary>
    /// The shard crashed while handling the request. Reads show whether it took effect. The caller may retry it in the next epoch.
    /// </summary>
    public sealed record Crashed(int Shard, Exception Cause) : RequestFault;

    /// <summary>The shard stays down after repeated crashes.</summary>
    public sealed record StaysDown(int Shard) : RequestFault;

    /// <summary>Too many operations already wait for the shard's next epoch.</summary>
    public sealed record QueueFull(int Max) : RequestFault;

    /// <summary>The node has stopped, gracefully or not. The node itself reports the reason.</summary>
    public sealed record NodeStopped : RequestFault;
}
