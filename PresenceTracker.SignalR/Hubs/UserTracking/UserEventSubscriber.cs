using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>Runs the callbacks of <see cref="UserTrackingOptions"/> for one connection.</summary>
internal sealed class UserEventSubscriber(
    TopicFeed feed,
    HubClient client,
    IServiceProvider services,
    UserTrackingOptions options,
    UserTrackingLog log
) : CallbackSubscriber<KeyTransition[]>(feed, client, new CallbackRunner(client, feed.Topic, services, log))
{
    protected override int CountKeys(FeedChanges changes) => changes.Keys.Length;

    protected override KeyTransition[] BatchOf(FeedChanges changes) => changes.Keys;

    protected override KeyTransition[] BatchOf(TopicDiff missed) => [.. KeyTransition.AllIn(missed)];

    protected override async Task ReportListAsync(TopicView topic)
    {
        if (options.OnUserList is not { } callback)
            return;

        var users = Hidden.Filter(topic);
        await Runner.WaitForMemoryAsync(users.Keys.Sum(userId => (long)userId.Length)).ConfigureAwait(false);
        await Runner.CallAsync(callback, users.Keys.ToArray()).ConfigureAwait(false);
    }

    protected override async Task ReportAsync(KeyTransition[] batch)
    {
        foreach (var (userId, hasJoined) in batch)
            await Runner.CallAsync(hasJoined ? options.OnUserOnline : options.OnUserOffline, userId).ConfigureAwait(false);
    }
}
