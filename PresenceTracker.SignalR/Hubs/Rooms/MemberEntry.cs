using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>One member of a room, with its meta still in JSON. It depends only on replicated data, so all nodes agree on it.</summary>
/// <param name="Shown">The presence whose meta was written last.</param>
/// <param name="JoinedAt">The earliest <see cref="MemberOrder.JoinedAt"/> of its presences.</param>
/// <param name="Revision">That of <paramref name="Shown"/>.</param>
internal sealed record MemberEntry(string Id, Presence Shown, long JoinedAt, long Revision, bool HasOnePresence)
{
    public string Key => Shown.Key;

    public Meta Meta => MemberOrder.RemoveFrom(Shown.Meta);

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

    public static int CompareOrder(MemberEntry one, MemberEntry other) =>
        one.JoinedAt == other.JoinedAt ? string.CompareOrdinal(one.Id, other.Id) : one.JoinedAt.CompareTo(other.JoinedAt);

    /// <summary>The member keeps its place, and shows the meta that this connection writes.</summary>
    public MemberOrder OrderAfterWriteBy(string connectionId) =>
        new(JoinedAt, ConnectionIdOf(Shown) == connectionId ? Math.Max(Revision, 0) : Revision + 1);

    public bool HasSameMeta(MemberEntry other) => Shown == other.Shown || Meta.StructurallyEquals(other.Meta);

    /// <summary>Whether the member's only connection has left and entered again. A new connection is a reconnect instead.</summary>
    public bool IsReentryOf(MemberEntry earlier) =>
        JoinedAt > earlier.JoinedAt && HasOnePresence && earlier.HasOnePresence && Shown.HasSameId(earlier.Shown);

    private static MemberEntry Of(Presence presence, bool isPerConnection)
    {
        var (joinedAt, revision) = MemberOrder.Of(presence);
        return new((isPerConnection ? ConnectionIdOf(presence) : null) ?? presence.Key, presence, joinedAt, revision, HasOnePresence: true);
    }

    private static string? ConnectionIdOf(Presence presence) => (Owner.Of(presence) as Owner.ConnectionOwner)?.ConnectionId;

    // Of equal revisions, the later presence of the key wins, because every node has them in the same order.
    private static MemberEntry Merge(MemberEntry one, MemberEntry other) =>
        (one.Revision > other.Revision ? one : other) with
        {
            JoinedAt = Math.Min(one.JoinedAt, other.JoinedAt),
            HasOnePresence = false,
        };
}
