using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Subscriptions;

public sealed class EventSubscriptionTests
{
    /// <summary>A leaked shard subscription would queue diffs that are never read.</summary>
    [Fact]
    public async Task Cancelling_before_all_shards_respond_leaves_no_subscription_open()
    {
        await using var node = await PresenceNode
            .StartAsync(new PresenceTrackerOptions { NodePort = 0, Hocon = "presence.shards = 2" })
            .InTime();
        using var metrics = new MeterProbe(node.Tracker.Self.Address);
        var shard = (IInternalActorRef)await node.System.ActorSelection($"{ActorPaths.Root}/shard-1").ResolveOne(Expect.WaitTimeout);
        using var cancellation = new CancellationTokenSource();
        shard.Suspend();
        var subscribing = node.Tracker.SubscribeEventsAsync(cancellationToken: cancellation.Token);
        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 1, "the other shard to answer");

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => subscribing.InTime());
        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 0, "the subscription to end");
        shard.Resume();
    }
}
