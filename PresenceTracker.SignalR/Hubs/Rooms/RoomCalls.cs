using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>A join whose list feed is the membership, so that the presence, the callbacks and the group always end together.</summary>
internal sealed record EnterRoomCall(IRoomRules Rules, string Key, Meta Meta, FeedSource Membership) : TopicCall
{
    public long MetaSetAt { get; init; }

    public bool IsUnlisted { get; init; }

    public bool IsGuest { get; init; }

    /// <summary>Whether <see cref="Meta"/> is that of the caller's listed member. See <see cref="SeatKeptException"/>.</summary>
    public bool HasListedMeta { get; init; }

    public override Change Plan(Slot slot)
    {
        var before = slot.Grant?.Spec ?? new SubscriptionSpec(slot.Id.Name);
        if (before is { JoinedWith: not null, Room: null })
        {
            throw new PresenceRefusedException(
                $"This connection has joined or watches {slot.Id.Name}. Leave the topic before you enter it as a room.",
                PresenceErrorCode.AlreadyJoined
            );
        }

        CheckTopicCount(slot, static spec => spec?.JoinedWith is null ? 0 : 1);
        var next = before with
        {
            Room = Rules,
            Key = Key,
            Owner = slot.Core.Owner,
            Meta = Meta,
            MetaSetAt = MetaSetAt,
            IsUnlisted = IsUnlisted,
            IsGuest = IsGuest,
            List = Membership,
            JoinedWith = FeedKind.None,
            HasClientJoined = true,
            IsNamedByServer = true,
            IsUntracked = false,
        };
        return new(next, Checks.Rate | next.Rights | Checks.Meta, PresenceWrite.Track);
    }
}

internal sealed record UpdateRoomCall(string Room, Meta Meta, long MetaSetAt) : TopicCall
{
    public override Change Plan(Slot slot) =>
        slot.Grant?.Spec is { Room: not null } spec
            ? new(spec with { Meta = Meta, MetaSetAt = MetaSetAt }, Checks.Meta, PresenceWrite.Update)
            : throw new PresenceRefusedException(
                $"This connection is not in the room '{Room}'. Enter it first.",
                PresenceErrorCode.NotJoined
            );
}

/// <summary>Takes over the meta that another connection of the member has set, unless this one has set a later one.</summary>
internal sealed record AdoptMetaCall(Meta Meta, long MetaSetAt) : SessionCall
{
    public override Change Plan(Slot slot)
    {
        var spec = slot.Grant?.Spec;
        var ownSetAt = slot.DeferredUpdate?.MetaSetAt ?? spec?.MetaSetAt;
        if (spec?.Room is null || ownSetAt >= MetaSetAt)
            return new(spec);

        return new(spec with { Meta = Meta, MetaSetAt = MetaSetAt }, Write: PresenceWrite.Update) { AuthorizedMeta = Meta };
    }
}

internal sealed record LeaveRoomCall : TopicCall
{
    public override Change Plan(Slot slot) => new(slot.Grant?.Spec is { Room: null } other ? other : null);
}
