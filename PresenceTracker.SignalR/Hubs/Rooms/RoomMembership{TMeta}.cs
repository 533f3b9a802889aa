using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// What one connection has in one room besides its presence: the SignalR group and the callbacks. The session treats it as a feed, and so
/// ends it for a leave, a ban or lost access, and waits for that before the connection's next call about the room. Thread-safe.
/// </summary>
internal sealed class RoomMembership<TMeta>(RoomDirectory<TMeta> rooms, MemberList<TMeta> room, HubClient client, string key)
    : ITopicFollower
{
    private volatile Meta? _written;
    private bool _isEnded;

    public MemberList<TMeta> Room => room;

    /// <summary>Higher for a later entry.</summary>
    public long Number { get; init; }

    /// <summary>Null if the application has no callback.</summary>
    public RoomSubscriber<TMeta>? Callbacks { get; set; }

    public Task JoinedGroup { get; private set; } = Task.CompletedTask;

    private string ConnectionId => client.Connection.ConnectionId;

    private string MemberId => room.IsPerConnection ? ConnectionId : key;

    /// <returns>The meta to write, with the member's place in the room.</returns>
    public Meta OnWriting(AuthorizerAnswer answer)
    {
        // The group comes first, so that a client that sees the new member reaches it. The presence does not wait for the backplane, which
        // can take a second after a server has failed.
        if (Interlocked.Exchange(ref _written, answer.Meta) is null)
            JoinedGroup = JoinGroupAsync();

        // An invisible member gets its place when it appears. An earlier one would reveal that it was there before.
        if (answer.IsInvisible)
            return answer.Meta;

        var topic = rooms.Tracker.List(room.Topic);
        var order = room.Find(topic, key, MemberId) is { } listed
            ? listed.OrderAfterWriteBy(ConnectionId)
            : new MemberOrder(room.NextJoinTime(topic, rooms.Tracker.SystemClock.GetUtcNow()), Revision: 0);
        return order.AddTo(answer.Meta);
    }

    /// <param name="pending">An update that is not published yet.</param>
    public RoomMember<TMeta> Current(Meta? pending) => pending is null ? MemberIn(rooms.Tracker.List(room.Topic)) : MemberWith(pending);

    public RoomMember<TMeta> MemberIn(TopicView topic) =>
        (room.Find(topic, key, MemberId) is { } listed ? room.Read(listed) : null) ?? MemberWith(_written!);

    public bool IsRemovedBy(FeedChanges changes)
    {
        var owner = client.Session.Driver.Core.Owner!.Id;
        return changes.After.GetByKey(key).OwnedBy(owner).Count == 0 && HasRemoval(changes, owner);

        // A separate method, so that the usual case allocates no closure.
        static bool HasRemoval(FeedChanges changes, string owner) =>
            changes.Events.Any(change => change.LeaveReason == LeaveReason.Removed && change.Presence.IsOwnedBy(owner));
    }

    public void Start() => Callbacks?.Start();

    public Task EndAsync()
    {
        if (Interlocked.Exchange(ref _isEnded, true))
            return Task.CompletedTask;

        rooms.Release(room);

        // A connection that enters again stays in the group. SignalR itself removes one that has ended.
        var staysInGroup = client.Aborted.IsCancellationRequested || client.Presences.GrantOf(room.Topic)?.Spec.Room is not null;
        return Task.WhenAll(
            Callbacks?.EndAsync() ?? Task.CompletedTask,
            _written is null || staysInGroup ? Task.CompletedTask : LeaveGroupAsync()
        );
    }

    private RoomMember<TMeta> MemberWith(Meta meta) => new(room.Name, MemberId, key, rooms.Tracker.WithJsonOptions(meta).As<TMeta>()!);

    // Async, so that a backplane that throws at once fails the task and not the write.
    private async Task JoinGroupAsync() => await rooms.Groups.AddToGroupAsync(ConnectionId, room.Name).ConfigureAwait(false);

    private async Task LeaveGroupAsync()
    {
        // A ban must not wait for a slow join. That join could take effect after this removal, so it is followed by another.
        var isJoining = !JoinedGroup.IsCompleted;
        await rooms.Groups.RemoveFromGroupAsync(ConnectionId, room.Name).ConfigureAwait(false);
        if (!isJoining)
            return;

        await JoinedGroup.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await rooms.Groups.RemoveFromGroupAsync(ConnectionId, room.Name).ConfigureAwait(false);
    }
}
