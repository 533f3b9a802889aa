using PresenceTracker.Tests.Diagnostics;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Subscriptions;

public sealed class EventSubscriptionTests
{
    /// <summary>Or what happens would wait there for ever for who does not read it.</summary>
    [Fact]
    public async Task One_that_is_given_up_before_all_shards_have_answered_leaves_nothing_open()
    {
        await using var node = await PresenceNode
            .StartAsync(new PresenceTrackerOptions { NodePort = 0, Hocon = "presence.shards = 2" })
            .InTime();
        using var metrics = new MeterProbe(node.Tracker.Self.Address);
        var shard = (IInternalActorRef)await node.System.ActorSelection($"{ActorPaths.Root}/shard-1").ResolveOne(Expect.WaitTimeout);
        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 1, "the node to follow the bans");
        using var end = new CancellationTokenSource();
        shard.Suspend();
        var subscribing = node.Tracker.SubscribeEventsAsync(cancellationToken: end.Token);
        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 2, "the other shard to answer");

        await end.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => subscribing.InTime());
        await Expect.UntilAsync(() => metrics.Read("presence.subscriptions") == 1, "the subscription to end");
        shard.Resume();
    }
}
