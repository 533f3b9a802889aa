using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Subscriptions;

/// <summary>Starts or restarts sending the diffs of a topic or a whole shard.</summary>
/// <remarks>
/// It is a request without writes. When the shard reaches it, the shard actor takes the snapshot, in order with its diffs.
/// </remarks>
internal sealed class SubscribeCall(ISubscription subscription) : ShardRequest([])
{
    public ISubscription Subscription { get; } = subscription;

    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => context.Execute(this);

    public override void Fail(RequestFault fault, IPartContext context)
    {
        if (fault.ToException() is { } cause)
            Subscription.RequestFailed(cause);
    }
}
