using PresenceTracker.Owners;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// What one connection has in one room besides its presence: the SignalR group and the callbacks. The session treats it as a feed, and so
/// ends it for a leave, a ban or lost access, and waits for that before the connection's next call about the room. Thread-safe.
/// </summary>
internal sealed class RoomMembership<TMeta>(RoomRegistry<TMeta> rooms, MemberList<TMeta> room, HubClient client, string key)
    : ITopicFollower
{
    // The closing node removes the members with its reason, and waits up to a second for a silent node first.
    private static readonly TimeSpan RemovalWait = TimeSpan.FromSeconds(2);

    private readonly Owner.ConnectionOwner _owner = client.Session.Driver.Core.Owner!;
    private volatile AuthorizerAnswer? _written;
    private volatile bool _hasDeferred;
    private TaskCompletionSource<Task>? _ending;
    private int _returns;

    // Stays set if this node forgets the tombstone.
    private volatile bool _isClosed;

    public MemberList<TMeta> Room => room;

    public string Key => key;

    /// <summary>Higher for a later entry.</summary>
    public long Number { get; init; }

    /// <summary>The room as this node knew it when the entry began. A close with a later stamp ends this membership.</summary>
    public long Generation { get; init; }

    /// <summary>Null if the application has no callback.</summary>
    public RoomSubscriber<TMeta>? Callbacks { get; set; }

    public Task JoinedGroup { get; private set; } = Task.CompletedTask;

    /// <summary>How often the connection has resumed after its presence had timed out, which others saw as a leave and a join.</summary>
    public int Returns => Volatile.Read(ref _returns);

    /// <summary>An update that the authorizer has allowed, and that waits for the end of the update interval.</summary>
    public DeferredUpdate? Deferred =>
        _hasDeferred ? client.Session.Driver.Read(core => core.Slots.GetValueOrDefault(SlotId.OfTopic(room.Topic))?.DeferredUpdate) : null;

    public string MemberId => MemberEntry.IsSplit(key, room.IsPerConnection) ? _owner.ConnectionId : MemberEntry.IdOf(key);

    public string OwnerId => _owner.Id;

    /// <summary>Whether the room that the connection has entered has been closed.</summary>
    public bool IsClosed => ReadValue() is null;

    private Tracker Tracker => rooms.Tracker;

    public void OnUpdating() => _hasDeferred = true;

    public bool Owns(Presence presence) => presence.IsOwnedBy(_owner.Id);

    /// <summary>Returns the room's current value; null if the room that the connection has entered has been closed.</summary>
    public RoomValue? ReadValue()
    {
        var value = rooms.ValueOf(room.Topic);
        return _isClosed || value.ClosedAt > Generation ? null : value;
    }

    public void OnRoomClosed()
    {
        _isClosed = true;
        Tracker.Background.Observe(nameof(HubRooms<>), RevokeUnlessRemovedAsync());
    }

    /// <summary>Returns the presence that the attempt is about to write, for the decisions that come before it is published.</summary>
    public RoomPresence SeatFor(Attempt attempt, TopicView members)
    {
        var now = Tracker.SystemClock.GetUtcNow();
        var joinedAt = FindSeat(members)?.Place.JoinedAt ?? room.NextJoinTime(members, now);
        var place = new RoomPlace(joinedAt, attempt.Change.Next!.MetaSetAt, AdmittedAt: now.UtcTicks);
        var connection = client.Session.HasClientId ? client.Session.Logins.ClaimFor(key).Attempt : default;
        return new(key, _owner.Id, attempt.Answer.Meta, place, connection, now.ToUnixTimeSeconds());
    }

    /// <summary>Returns the connection's listed presence with a deferred update; null if it is not listed, or has a later meta.</summary>
    public RoomPresence? WithUpdate(DeferredUpdate update, TopicView topic)
    {
        if (update.Answer is null || topic.GetByKey(key).OwnedBy(_owner.Id) is not [var listed, ..])
            return null;

        var place = listed.Place with { MetaSetAt = update.MetaSetAt };
        return update.MetaSetAt > listed.Place.MetaSetAt ? RoomPresence.Of(listed) with { Meta = update.Answer.Meta, Place = place } : null;
    }

    /// <summary>The session drops a deferred update when the connection leaves or ends, but the member can outlast that.</summary>
    public async Task PublishDeferredAsync()
    {
        var outlastsConnection = MemberId != _owner.ConnectionId;
        if (outlastsConnection && Deferred is { } update && WithUpdate(update, Tracker.List(room.Topic)) is { } updated)
            await Tracker.UpdateWithPlaceAsync(room.Topic, key, _owner, updated.Meta, updated.Place).ConfigureAwait(false);
    }

    /// <summary>Takes over the meta of another connection of the member.</summary>
    public async Task AdoptAsync(Presence latest)
    {
        OnUpdating();

        // It fails only if this connection's presence has ended, and is then no longer needed.
        Task adopting = client.Session.CallAsync(SlotId.OfTopic(room.Topic), new AdoptMetaCall(latest.Meta, latest.Place.MetaSetAt));
        await adopting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns the connection's member, or else that of the client's earlier connection, which this one supersedes.</summary>
    public MemberEntry? FindSeat(TopicView topic)
    {
        if (room.Find(topic, key, _owner.Id) is { } own)
            return own;
        if (!client.Session.HasClientId)
            return null;

        var attempt = client.Session.Logins.ClaimFor(key).Attempt;
        var earlier = topic.GetByKey(key).FirstOrDefault(presence => presence.Attempt.CompetesWith(attempt));
        return earlier is null ? null : MemberEntry.Of(earlier, room.IsPerConnection);
    }

    /// <returns>The place to write with the meta.</returns>
    public RoomPlace OnWriting(AuthorizerAnswer answer, long metaSetAt, bool isEntry)
    {
        // The group comes first, so that a client that sees the new member reaches it. The presence does not wait for the backplane, which
        // can take a second after a server has failed.
        var before = Interlocked.Exchange(ref _written, answer);
        if (before is null)
            JoinedGroup = JoinGroupAsync();

        // An invisible member gets its place when it appears. An earlier one would reveal that it was there before.
        if (answer.IsInvisible)
            return default;

        var topic = Tracker.List(room.Topic);
        if (FindSeat(topic) is not { } seat || (before is { IsInvisible: true } && !seat.HasEntered))
        {
            if (before is { IsInvisible: false })
                Interlocked.Increment(ref _returns);
            return new(room.NextJoinTime(topic, Tracker.SystemClock.GetUtcNow()), metaSetAt, AdmittedAt: metaSetAt);
        }

        // An equal meta changes nothing, unless another connection of the member may have set another one meanwhile.
        var isRepeated = seat is { HasOnePresence: true, HasEntered: true } && seat.Meta.StructurallyEquals(answer.Meta);
        return isRepeated ? seat.Place : new(seat.Place.JoinedAt, metaSetAt, isEntry ? metaSetAt : seat.Place.AdmittedAt);
    }

    /// <summary>Returns the member with the meta that was set last, even if this connection has yet to publish it.</summary>
    public RoomMember<TMeta> Current()
    {
        // An update that is published between the two reads is then in the topic.
        var deferred = Deferred;
        var topic = Tracker.List(room.Topic);
        var listedSetAt = room.Find(topic, key, _owner.Id)?.Place.MetaSetAt ?? 0;
        return deferred?.Answer is { } answer && deferred.MetaSetAt > listedSetAt ? MemberWith(answer.Meta) : MemberIn(topic);
    }

    public RoomMember<TMeta> MemberIn(TopicView topic) =>
        (room.Find(topic, key, _owner.Id) is { } listed ? room.Read(listed) : null) ?? MemberWith(_written!.Meta);

    public RoomMember<TMeta> MemberWith(Meta meta) => new(room.Name, MemberId, key, Tracker.WithJsonOptions(meta).As<TMeta>()!);

    /// <summary>
    /// Whether the connection's presence has ended or timed out. A ban or a removal reaches the list a moment before it reaches the
    /// session.
    /// </summary>
    public bool IsMissingFrom(TopicView topic, HiddenKeys hidden) =>
        !IsListedIn(topic) && _written is { IsInvisible: false } && !hidden.Contains(key) && !IsListedIn(Tracker.ListInvisible(room.Topic));

    public bool IsListedIn(TopicView topic) => topic.GetByKey(key).OwnedBy(_owner.Id).Count > 0;

    public void Start()
    {
        if (IsClosed)
            OnRoomClosed();
        Callbacks?.Start();
    }

    public Task EndAsync()
    {
        var ending = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _ending, ending, null) is null)
            ending.SetResult(EndOnceAsync());
        return _ending.Task.Unwrap();
    }

    private async Task EndOnceAsync()
    {
        rooms.Release(this);

        // A connection that enters again stays in the group. SignalR itself removes one that has ended.
        var staysInGroup = client.Aborted.IsCancellationRequested || client.Presences.GrantOf(room.Topic)?.Spec.Room is not null;

        // The leave grace was only for resuming. A stopping node's members stay until they have moved.
        var endsGrace =
            client.Session.Driver.Core.IsDisconnected
            && MemberId == _owner.ConnectionId
            && HubSocket.HasStatefulReconnect(client.Connection)
            && !Tracker.Stopping.IsCancellationRequested;
        await Task.WhenAll(
                Callbacks?.EndAsync() ?? Task.CompletedTask,
                _written is null || staysInGroup ? Task.CompletedTask : LeaveGroupAsync(),
                endsGrace ? Tracker.UntrackAsync(room.Topic, key, _owner) : Task.CompletedTask,
                client.Session.Driver.Core.IsDisconnected ? PublishDeferredAsync() : Task.CompletedTask
            )
            .ConfigureAwait(false);
    }

    // The closing node may have failed, or its removal may have preceded this entry on a node that learned of the close late.
    private async Task RevokeUnlessRemovedAsync()
    {
        await Task.Delay(RemovalWait, Tracker.SystemClock).ConfigureAwait(false);
        client.Session.Driver.Post(core =>
        {
            if (core.Slots.GetValueOrDefault(SlotId.OfTopic(room.Topic))?.Grant?.List == this)
                core.Revoke(spec => spec.Room is not null && spec.Topic == room.Topic, RoomErrors.Closed);
        });
    }

    // Async, so that a backplane that throws at once fails the task and not the write.
    private async Task JoinGroupAsync() => await rooms.Groups.AddToGroupAsync(_owner.ConnectionId, room.Name).ConfigureAwait(false);

    private async Task LeaveGroupAsync()
    {
        // A ban must not wait for a slow join. That join could take effect after this removal, so it is followed by another.
        var isJoining = !JoinedGroup.IsCompleted;
        await rooms.Groups.RemoveFromGroupAsync(_owner.ConnectionId, room.Name).ConfigureAwait(false);
        if (!isJoining)
            return;

        await JoinedGroup.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await rooms.Groups.RemoveFromGroupAsync(_owner.ConnectionId, room.Name).ConfigureAwait(false);
    }
}
