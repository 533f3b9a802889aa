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
    private Reported _reported;

    /// <summary>The argument of the last callback that has ended; null before that.</summary>
    public HubRoom<TMeta>? Latest => _latest;

    public void OnStateChanged() => Wake();

    protected override int CountKeys(FeedChanges changes) => changes.ChangedKeys.Length;

    protected override RoomBatch<TMeta> BatchOf(FeedChanges changes) => changes.AsMembers(_createBatch);

    protected override RoomBatch<TMeta> BatchOf(TopicDiff missed) => Between(missed.Before, missed.After);

    protected override async Task ReportListAsync(TopicView topic)
    {
        await Runner.WaitForMemoryAsync((long)topic.MetaCount * BytesPerMember).ConfigureAwait(false);
        _current = topic;
        _reported = new(topic, Hidden, membership.ReadValue() ?? RoomValue.None, membership.Returns);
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
        // The connection is about to be removed. It must not see the empty room, or the one that was opened in its place.
        if (membership.IsMissingFrom(_current, Hidden) || membership.ReadValue() is not { } state)
            return;

        if (membership.Returns != _reported.Returns)
        {
            await ReportListAsync(_current).ConfigureAwait(false);
            return;
        }

        var steps = StepsSinceReported(batch);
        var previousState = _reported.State;
        if (steps.Length == 0 && !state.HasSameState(previousState))
            steps = [new(membership.Room, _current)];

        _reported = new(_current, Hidden, state, _reported.Returns);
        foreach (var changes in steps)
        {
            await CallAsync(new(membership, changes, Hidden, state) { PreviousState = previousState }).ConfigureAwait(false);
            previousState = state;
        }
    }

    private MemberChanges<TMeta>[] StepsSinceReported(RoomBatch<TMeta>? batch)
    {
        var hasSameHidden = _reported.Hidden == Hidden;
        if (hasSameHidden && _reported.Topic == _current)
            return [];

        // A client that keeps up shares the batch with the others.
        if (hasSameHidden && _reported.Topic.Version == batch?.Before.Version)
            return batch.Steps;

        return Between(_reported.Hidden.Filter(_reported.Topic), Hidden.Filter(_current)).Steps;
    }

    private RoomBatch<TMeta> Between(TopicView before, TopicView after) => new(membership.Room, before, after, keys: null);

    private async Task CallAsync(RoomView<TMeta> view)
    {
        var room = rooms.Kind.NewRoom(view);
        await Runner.CallAsync(rooms.Kind.OnChanged, room).ConfigureAwait(false);
        _latest = room;
    }

    /// <summary>What the client's last call has shown.</summary>
    /// <param name="Returns">See <see cref="RoomMembership{TMeta}.Returns"/>.</param>
    private readonly record struct Reported(TopicView Topic, HiddenKeys Hidden, RoomValue State, int Returns);
}
