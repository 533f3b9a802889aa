using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Turns the calls of one connection about rooms into calls of its session, which holds all their state.</summary>
internal sealed class RoomClient<TMeta>(HubClient client, RoomDirectory<TMeta> rooms)
{
    public async Task EnterAsync(string room, TMeta meta)
    {
        rooms.CheckName(room);
        var key = client.Caller.UserId ?? client.Caller.ConnectionId;
        rooms.Tracker.Settings.CheckKey(key);
        var source = new FeedSource((_, token) => rooms.OpenAsync(client, room, key, token));
        var grant = (Grant)(await CallAsync(room, new EnterRoomCall(rooms, key, Serialize(meta), source)).ConfigureAwait(false))!;
        var membership = (RoomMembership<TMeta>)grant.List!;
        try
        {
            await membership.JoinedGroup.ConfigureAwait(false);
        }
        catch
        {
            // Otherwise the caller would be listed, but miss the room's messages.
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
        return CallAsync(room, new UpdateRoomCall(room, Serialize(meta)));
    }

    public Task LeaveAsync(string room) => CallAsync(room, new LeaveRoomCall());

    public RoomMember<TMeta>? Find(string room) => Read(room) is var (membership, pending) ? membership.Current(pending) : null;

    public RoomMember<TMeta>? FindLatest()
    {
        var latest = client.Session.Driver.Read(core => core.Slots.Values.Select(StateOf).MaxBy(state => state?.Membership.Number));
        return latest?.Membership.Current(latest.Pending);
    }

    public async Task<IReadOnlyList<RoomMember<TMeta>>> ListAsync(string room)
    {
        rooms.CheckName(room);
        if (Read(room)?.Membership is not { } membership)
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

    private static State? StateOf(Slot? slot) =>
        slot?.Grant?.List is RoomMembership<TMeta> membership ? new(membership, slot.DeferredUpdate?.Answer?.Meta) : null;

    private State? Read(string room) =>
        client.Session.Driver.Read(core => StateOf(core.Slots.GetValueOrDefault(SlotId.OfTopic(rooms.TopicOf(room)))));

    // The size is checked before the authorizer is asked, so that a client cannot overload the application.
    private Meta Serialize(TMeta value)
    {
        var meta = rooms.Tracker.CreateMeta(value);
        rooms.Tracker.Settings.CheckMeta(meta);
        return meta;
    }

    private Task<object?> CallAsync(string room, SessionCall call) => client.Presences.CallAsync(rooms.TopicOf(room), call);

    /// <param name="Pending">An update that the authorizer has allowed, and that waits for the end of the update interval.</param>
    private sealed record State(RoomMembership<TMeta> Membership, Meta? Pending);
}
