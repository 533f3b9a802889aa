using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Turns the calls of one connection about rooms into calls of its session, which holds all their state.</summary>
internal sealed class RoomClient<TMeta>(HubClient client, RoomRegistry<TMeta> rooms)
{
    // No topic is empty, so no other reader of a hub connection has this slot.
    private static readonly SlotId DirectorySlot = new(SlotKind.Reader);

    /// <param name="guestId">The member ID of a caller without a user ID; null for its connection ID.</param>
    public async Task EnterAsync(string room, TMeta meta, bool isUnlisted, string? guestId)
    {
        rooms.CheckName(room);
        var key = KeyIn(room, guestId);
        rooms.Tracker.Settings.CheckKey(key);

        // The hub may have checked a password, which is no ticket for the next room of that name.
        var generation = rooms.Tracker.RoomStates.GenerationOf(rooms.ValueOf(rooms.TopicOf(room)));
        var source = new FeedSource((_, _) => rooms.OpenAsync(client, room, key, generation));
        var call = new EnterRoomCall(rooms, key, Serialize(meta), source)
        {
            MetaSetAt = NextMetaTime(room, key),
            IsUnlisted = isUnlisted,
            IsGuest = key == GuestKey() || key.StartsWith(MemberEntry.GuestKeyPrefix, StringComparison.Ordinal),
        };
        var membership = (RoomMembership<TMeta>)((Grant)(await EnterOrKeepSeatAsync(room, call).ConfigureAwait(false))!).List!;
        try
        {
            await membership.JoinedGroup.ConfigureAwait(false);
            if (!isUnlisted)
                await rooms.NoteMemberAsync(membership.Room.Topic).ConfigureAwait(false);
        }
        catch
        {
            // Otherwise the caller would be listed after a failed call, and might miss the room's messages.
            await LeaveAsync(room).ConfigureAwait(false);
            throw;
        }

        if (membership.Callbacks is not { } callbacks)
            return;

        // Waiting keeps the order of a hub that sends the list itself: the list arrives before the method's result and later messages.
        await callbacks.Started.WaitAsync(client.Aborted).ConfigureAwait(false);
        await callbacks.SendListAsync().WaitAsync(client.Aborted).ConfigureAwait(false);
        rooms.Tracker.Background.Observe(nameof(HubRooms<>), Task.Run(callbacks.RunCallbacksAsync));
    }

    public Task UpdateAsync(string room, TMeta meta)
    {
        rooms.CheckName(room);
        var membership = MembershipIn(room);
        membership?.OnUpdating();
        return CallAsync(room, new UpdateRoomCall(room, Serialize(meta), NextMetaTime(room, membership?.Key ?? "")));
    }

    public async Task LeaveAsync(string room)
    {
        var membership = MembershipIn(room);
        if (membership is not null)
            await membership.PublishDeferredAsync().ConfigureAwait(false);
        await CallAsync(room, new LeaveRoomCall()).ConfigureAwait(false);
        if (membership is null)
            return;

        await MemberTabs<TMeta>.EndClosedAsync(rooms.Tracker, client.Session.Registry.Connections.Open, membership).ConfigureAwait(false);

        // A write that has begun must not follow the method's result.
        if (membership.Callbacks is { } callbacks)
            await callbacks.Runner.EndAsync().WaitAsync(client.Aborted).ConfigureAwait(false);
    }

    public RoomMember<TMeta>? Find(string room) => IfMember(client.Presences.GrantOf(rooms.TopicOf(room)))?.Current();

    public RoomMember<TMeta>? FindLatest() =>
        client
            .Session.Driver.Read(core =>
                core.Slots.Values.Select(slot => IfMember(slot.Grant))
                    .OfType<RoomMembership<TMeta>>()
                    .MaxBy(membership => membership.Number)
            )
            ?.Current();

    public async Task<IReadOnlyList<RoomMember<TMeta>>> ListAsync(string room)
    {
        rooms.CheckName(room);
        if (MembershipIn(room) is not { } membership)
        {
            return await client
                .Presences.ReadAsync(rooms.TopicOf(room), CallOrigin.Application, visible =>
                    Task.FromResult(rooms.MembersOf(room, visible))
                )
                .ConfigureAwait(false);
        }

        // The list of the latest callback can be older than a block.
        var members = membership.Callbacks?.Latest?.Members ?? rooms.List(room);
        return MemberList<TMeta>.Without(members, client.Session.HiddenKeys.Current);
    }

    public async Task WatchRoomsAsync(string prefix, int limit)
    {
        var callback = rooms.Kind.OnRoomsChanged
            ?? throw new InvalidOperationException("WatchRoomsAsync needs a callback. Set OnRoomsChanged in AddPresenceRooms.");

        // The hub method decides who sees the list, so the authorizer is asked only for the hidden keys.
        var source = new FeedSource(
            (_, _) =>
                Task.FromResult<ITopicFollower>(
                    new DirectoryWatcher(rooms.Directory, client.Session, rooms.NewRunner(client, ""), callback)
                    {
                        Prefix = prefix,
                        Limit = limit,
                    }
                )
        )
        {
            Authorize = static (_, _) => Task.FromResult(AuthorizerAnswer.Empty),
        };
        client.Session.Limits.TakeCall();
        var spec = new SubscriptionSpec(Topic: null) { List = source, ReportEnded = static _ => Task.CompletedTask };
        var grant = (Grant)(await client.Session.CallAsync(DirectorySlot, new SubscribeCall(spec)).ConfigureAwait(false))!;
        await ((DirectoryWatcher)grant.List!).FirstCall.WaitAsync(client.Aborted).ConfigureAwait(false);
    }

    public Task UnwatchRoomsAsync() => client.Session.CallAsync(DirectorySlot, new UnsubscribeCall());

    // Hubs use Find to check that the caller may act in the room.
    private static RoomMembership<TMeta>? IfMember(Grant? grant) =>
        grant is { Spec.IsUnlisted: false, List: RoomMembership<TMeta> { IsClosed: false } membership } ? membership : null;

    private string KeyIn(string room, string? guestId)
    {
        if (guestId is null || client.Caller.UserId is not null)
            return MembershipIn(room)?.Key ?? client.Caller.UserId ?? GuestKey();

        if (string.IsNullOrWhiteSpace(guestId))
            throw Refusal.Invalid("The guest ID is empty. Pass an ID that the guest keeps when it reconnects.").ToException();
        if (rooms.Tracker.List(rooms.TopicOf(room)).Contains(guestId))
            throw Refusal.Invalid("The guest ID belongs to another member of this room. Choose another.").ToException();
        return MemberEntry.GuestKeyPrefix + guestId;
    }

    private async Task<object?> EnterOrKeepSeatAsync(string room, EnterRoomCall call)
    {
        try
        {
            return await CallAsync(room, call).ConfigureAwait(false);
        }
        catch (SeatKeptException seat)
        {
            return await CallAsync(room, call with { Meta = seat.Listed, HasListedMeta = true }).ConfigureAwait(false);
        }
    }

    private RoomMembership<TMeta>? MembershipIn(string room) =>
        client.Presences.GrantOf(rooms.TopicOf(room))?.List as RoomMembership<TMeta>;

    private string GuestKey() =>
        client.Session.HasClientId
            ? $"{MemberEntry.ClientKeyPrefix}{client.Session.Logins.ClaimFor(key: "").Attempt.Client:x16}"
            : client.Caller.ConnectionId;

    // Later than the listed metas of the user's connections, even if another server's clock is ahead.
    private long NextMetaTime(string room, string key)
    {
        var next = rooms.Tracker.SystemClock.GetUtcNow().UtcTicks;
        foreach (var presence in rooms.Tracker.List(rooms.TopicOf(room)).GetByKey(key))
            next = Math.Max(next, presence.Place.MetaSetAt + 1);
        return next;
    }

    // The size is checked before the authorizer is asked, so that a client cannot overload the application.
    private Meta Serialize(TMeta value)
    {
        var meta = rooms.Serializer.Serialize(value);
        rooms.Tracker.Settings.CheckMeta(meta);
        return meta;
    }

    private Task<object?> CallAsync(string room, SessionCall call) => client.Presences.CallAsync(rooms.TopicOf(room), call);
}
