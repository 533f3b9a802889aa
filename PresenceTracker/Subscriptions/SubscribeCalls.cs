using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Subscriptions;

/// <summary>Starts or restarts sending the diffs of a topic.</summary>
/// <remarks>
/// It is a request without writes. When the shard reaches it, the shard actor takes the snapshot, in order with its diffs.
/// </remarks>
internal sealed class SubscribeCall(Subscription subscription) : ShardRequest([])
{
    public Subscription Subscription { get; } = subscription;

    public void Deconstruct(out Subscription subscription) => subscription = Subscription;

    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => context.Execute(this);

    public override void Fail(RequestFault fault, IPartContext context)
    {
        if (fault.ToException() is { } cause)
            Subscription.RequestFailed(cause);
    }
}

/// <summary>Starts or restarts sending the diffs of all topics of the shard.</summary>
internal sealed class SubscribeAllCall(ShardSubscription subscription) : ShardRequest([])
{
    public void Deconstruct(out ShardSubscription all) => all = subscription;

    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => context.Execute(this);

    public override void Fail(RequestFault fault, IPartContext context)
    {
        if (fault.ToException() is { } cause)
            subscription.RequestFailed(cause);
    }
}
