using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Runs <see cref="HubRoomOptions{TMeta}.OnChanged"/> for one connection in one room.</summary>
internal sealed class RoomSubscriber<TMeta>(
    TopicFeed feed,
    HubClient client,
    IServiceProvider services,
    UserTrackingLog log,
    RoomMembership<TMeta> membership,
    Func<HubRecipient, HubRoom<TMeta>, Task> callback
) : CallbackSubscriber<RoomBatch<TMeta>>(feed, client, services, log)
{
    // A guess at an ID and a name in JSON. Measuring would cost as much as building the list.
    private const int BytesPerMember = 64;

    private readonly Func<FeedChanges, RoomBatch<TMeta>> _createBatch = changes =>
        new(membership.Room, changes.Before, changes.After, changes.ChangedKeys);
    private volatile HubRoom<TMeta>? _latest;
    private bool _isRemoved;

    /// <summary>The argument of the last callback that has ended; null before that.</summary>
    public HubRoom<TMeta>? Latest => _latest;

    // The callback shows the current members, so a longer queue would only make it later.
    protected override QueueLimit Limit => new(base.Limit.Diffs);

    // A ban or a removal reaches the list a moment before it reaches the session, which then ends this subscriber.
    protected override int CountKeys(FeedChanges changes) =>
        (_isRemoved |= membership.IsRemovedBy(changes)) ? 0 : changes.ChangedKeys.Length;

    protected override RoomBatch<TMeta> BatchOf(FeedChanges changes) => changes.AsMembers(_createBatch);

    protected override RoomBatch<TMeta> BatchOf(TopicDiff missed) =>
        new(membership.Room, missed.Before, missed.After, [.. missed.After.KeysChangedSince(missed.Before)]);

    protected override async Task ReportListAsync(TopicView topic)
    {
        await WaitForMemoryAsync((long)topic.MetaCount * BytesPerMember).ConfigureAwait(false);
        var room = new HubRoom<TMeta>(membership, new(membership.Room, topic), Hidden) { IsFirstCall = true };
        await CallAsync(callback, room).ConfigureAwait(false);
        _latest = room;
    }

    protected override async Task ReportAsync(RoomBatch<TMeta> batch)
    {
        foreach (var changes in batch.Steps)
        {
            var room = new HubRoom<TMeta>(membership, changes, Hidden);
            await CallAsync(callback, room).ConfigureAwait(false);
            _latest = room;
        }
    }
}
