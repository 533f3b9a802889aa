namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// Translates a change of a room's topic into changes of its members. The cost follows the changed keys, and the first callback that needs
/// the result pays it for all. Thread-safe.
/// </summary>
/// <param name="keys">The keys to compare; null for all that differ.</param>
internal sealed class RoomBatch<TMeta>(MemberList<TMeta> room, TopicView before, TopicView after, string[]? keys)
{
    // Created by LazyInitializer, and held while the steps are computed.
    private object? _gate;

    public TopicView Before => before;

    public TopicView After => after;

    /// <summary>
    /// One for each call of the callback. There is none if no member has changed, as after a page reload. There are two if a connection has
    /// left and entered again, so that its peers see both, in that order.
    /// </summary>
    public MemberChanges<TMeta>[] Steps => field ?? LazyInitializer.EnsureInitialized(ref field, ref _gate, Compare);

    private MemberChanges<TMeta>[] Compare()
    {
        List<(MemberEntry Entry, RoomMember<TMeta> Member)> joined = [];
        List<RoomMember<TMeta>> changed = [];
        List<RoomMember<TMeta>> left = [];
        var (isReordered, hasReentry) = (false, false);
        foreach (var key in keys ?? after.KeysChangedSince(before))
        {
            var earlier = room.EntriesOf(before, key).ToDictionary(entry => entry.Id);
            foreach (var entry in room.EntriesOf(after, key))
            {
                earlier.Remove(entry.Id, out var previous);
                var isReentry = previous is not null && entry.IsReentryOf(previous);
                if (previous is not null && !isReentry && entry.HasSameMeta(previous))
                {
                    isReordered |= entry.Place.JoinedAt != previous.Place.JoinedAt;
                    continue;
                }

                // A meta of another type is not listed, so an update can also add or remove a member.
                var (was, now) = (previous is null ? null : room.Read(previous), room.Read(entry));
                hasReentry |= isReentry;
                if (was is not null && (now is null || isReentry))
                    left.Add(was);
                if (now is not null && (was is null || isReentry))
                    joined.Add((entry, now));
                else if (now is not null)
                    changed.Add(now);
            }

            left.AddRange(earlier.Values.Select(room.Read).OfType<RoomMember<TMeta>>());
        }

        if (joined.Count + changed.Count + left.Count == 0 && !isReordered)
            return [];

        joined.Sort(static (one, other) => MemberEntry.CompareOrder(one.Entry, other.Entry));
        var last = new MemberChanges<TMeta>(room, after)
        {
            Joined = [.. joined.Select(pair => pair.Member)],
            Changed = [.. changed],
            Left = hasReentry ? [] : [.. left],
        };
        return hasReentry ? [new(room, before) { Left = [.. left], Omitted = [.. left] }, last] : [last];
    }
}

/// <summary>What one call of the callback reports. The recipients share it, and its list. Thread-safe.</summary>
internal sealed class MemberChanges<TMeta>(MemberList<TMeta> room, TopicView topic)
{
    public TopicView Topic => topic;

    /// <summary>Members of <see cref="Topic"/> that are not in <see cref="Members"/>.</summary>
    public RoomMember<TMeta>[] Omitted { get; init; } = [];

    public RoomMember<TMeta>[] Joined { get; init; } = [];

    public RoomMember<TMeta>[] Changed { get; init; } = [];

    public RoomMember<TMeta>[] Left { get; init; } = [];

    public RoomMember<TMeta>[] Members
    {
        get =>
            field ??=
                Omitted.Length > 0
                    ? [.. room.MembersOf(topic).ExceptBy(Omitted.Select(gone => gone.Id), member => member.Id)]
                    : room.MembersOf(topic);
        init;
    }
}
