using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// One member of a room, with its meta still in JSON. This type decides which of a member's connections counts: the member has the place
/// of the one that entered first, and the meta that was set last. It depends only on replicated data, so all nodes agree on it.
/// </summary>
/// <param name="Shown">The presence whose meta was set last.</param>
/// <param name="Place">
/// The earliest <c>JoinedAt</c> of the member's presences, and the <c>MetaSetAt</c> of <paramref name="Shown"/>.
/// </param>
internal sealed record MemberEntry(string Id, Presence Shown, Meta Meta, RoomPlace Place)
{
    /// <summary>Begins the key of a guest that has a client ID. A key that outlives the connection lets a reconnect supersede it.</summary>
    public const string ClientKeyPrefix = "presence-client:";

    /// <summary>Begins the key of a guest whose ID the hub has named. It keeps such an ID from being taken for a user's.</summary>
    public const string GuestKeyPrefix = "presence-guest:";

    public string Key => Shown.Key;

    public bool HasOnePresence { get; private init; } = true;

    /// <summary>False for a presence that other code has tracked in the room's topic.</summary>
    public bool HasEntered { get; private init; }

    /// <summary>Whether each connection of the key is a member of its own.</summary>
    public static bool IsSplit(string key, bool isPerConnection) =>
        isPerConnection || key.StartsWith(ClientKeyPrefix, StringComparison.Ordinal);

    /// <summary>Returns the ID of the member that has all connections of the key.</summary>
    public static string IdOf(string key) => key.StartsWith(GuestKeyPrefix, StringComparison.Ordinal) ? key[GuestKeyPrefix.Length..] : key;

    /// <summary>Returns the members of one key: a single one, or one for each connection.</summary>
    public static MemberEntry[] AllOf(KeyPresences presences, bool isPerConnection) =>
        presences.Count == 1
            ? [Of(presences[0], isPerConnection)]
            :
            [
                .. presences
                    .Select(presence => Of(presence, isPerConnection))
                    .GroupBy(entry => entry.Id, (_, same) => same.Aggregate(Merge)),
            ];

    public static MemberEntry Of(Presence presence, bool isPerConnection)
    {
        var meta = presence.Meta;
        var place = presence.Place;
        var id = IsSplit(presence.Key, isPerConnection) ? (Owner.Of(presence) as Owner.ConnectionOwner)?.ConnectionId : null;

        // A presence without a place is the last of its second, and its meta loses.
        var lastTick = DateTimeOffset.FromUnixTimeSeconds(presence.SinceUnixSeconds + 1).UtcTicks - 1;
        return new(id ?? IdOf(presence.Key), presence, meta, place.IsSet ? place : new(lastTick, MetaSetAt: -1))
        {
            HasEntered = place.IsSet,
        };
    }

    public static int CompareOrder(MemberEntry one, MemberEntry other) =>
        one.Place.JoinedAt == other.Place.JoinedAt
            ? string.CompareOrdinal(one.Id, other.Id)
            : one.Place.JoinedAt.CompareTo(other.Place.JoinedAt);

    public bool HasSameMeta(MemberEntry other) => Shown == other.Shown || Meta.StructurallyEquals(other.Meta);

    /// <summary>Whether the member's only connection has left and entered again. A new connection is a reconnect instead.</summary>
    public bool IsReentryOf(MemberEntry earlier) =>
        Place.JoinedAt > earlier.Place.JoinedAt && HasOnePresence && earlier.HasOnePresence && Shown.HasSameId(earlier.Shown);

    // Of metas that were set at the same time, that of the key's later presence wins, because every node has them in the same order.
    private static MemberEntry Merge(MemberEntry one, MemberEntry other)
    {
        var shown = one.Place.MetaSetAt > other.Place.MetaSetAt ? one : other;
        var joinedAt = Math.Min(one.Place.JoinedAt, other.Place.JoinedAt);
        return shown with { Place = shown.Place with { JoinedAt = joinedAt }, HasOnePresence = false };
    }
}
