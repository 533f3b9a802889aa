using PresenceTracker.Protocol.Rooms;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Runs <see cref="HubRoomOptions{TMeta}.OnChanged"/> for one connection in one room. Each call leads from what the previous one reported
/// to the room as it is now. A client that keeps up shares that difference with the others.
/// </summary>
internal sealed class RoomSubscriber<TMeta>(TopicFeed feed, HubClient client, RoomRegistry<TMeta> rooms, RoomMembership<TMeta> membership)
    : CallbackSubscriber<RoomBatch<TMeta>>(feed, client, rooms.NewRunner(client, feed.Topic), keepsOnlyLatest: true)
{
    // A guess at an ID and a name in JSON. Measuring would cost as much as building the list.
    private const int BytesPerMember = 64;

    private readonly Func<FeedChanges, RoomBatch<TMeta>> _createBatch = changes =>
        new(membership.Room, changes.Before, changes.After, changes.ChangedKeys);
    private volatile HubRoom<TMeta>? _latest;

    // Only the loop of the callbacks uses these.
    private TopicView _current = null!;
    private (TopicView Topic, HiddenKeys Hidden, RoomValue State, int Returns) _reported;

    /// <summary>The argument of the last callback that has ended; null before that.</summary>
    public HubRoom<TMeta>? Latest => _latest;

    public void OnStateChanged() => Wake();

    protected override int CountKeys(FeedChanges changes) => changes.ChangedKeys.Length;

    protected override RoomBatch<TMeta> BatchOf(FeedChanges changes) => changes.AsMembers(_createBatch);

    protected override RoomBatch<TMeta> BatchOf(TopicDiff missed) => Between(missed.Before, missed.After);

    protected override async Task ReportListAsync(TopicView topic)
    {
        await WaitForMemoryAsync((long)topic.MetaCount * BytesPerMember).ConfigureAwait(false);
        (_current, _reported) = (topic, (topic, Hidden, rooms.StateOf(Feed.Topic), membership.Returns));
        var view = new RoomView<TMeta>(membership, new(membership.Room, topic), Hidden, _reported.State);
        await CallAsync(view with { IsFirstCall = true }).ConfigureAwait(false);
    }

    protected override Task OnWokenAsync() => ReportCurrentAsync(batch: null);

    protected override Task ReportAsync(RoomBatch<TMeta> batch)
    {
        _current = batch.After;
        return ReportCurrentAsync(batch);
    }

    private async Task ReportCurrentAsync(RoomBatch<TMeta>? batch)
    {
        if (membership.IsMissingFrom(_current, Hidden))
            return;

        if (membership.Returns != _reported.Returns)
        {
            await ReportListAsync(_current).ConfigureAwait(false);
            return;
        }

        var (topic, hidden, state, _) = _reported;
        var steps =
            hidden == Hidden && topic == _current ? []
            : hidden == Hidden && topic.Version == batch?.Before.Version ? batch.Steps
            : Between(hidden.Filter(topic), Hidden.Filter(_current)).Steps;
        _reported = (_current, Hidden, rooms.StateOf(Feed.Topic), _reported.Returns);
        var hasNewState = !_reported.State.HasSameFields(state);
        foreach (var changes in steps.Length == 0 && hasNewState ? [new(membership.Room, _current)] : steps)
        {
            await CallAsync(new(membership, changes, Hidden, _reported.State) { PreviousState = state }).ConfigureAwait(false);
            state = _reported.State;
        }
    }

    private RoomBatch<TMeta> Between(TopicView before, TopicView after) => new(membership.Room, before, after, keys: null);

    private async Task CallAsync(RoomView<TMeta> view)
    {
        var room = rooms.Kind.NewRoom(view);
        await Runner.CallAsync(rooms.Kind.OnChanged, room).ConfigureAwait(false);
        _latest = room;
    }
}
