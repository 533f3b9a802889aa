namespace PresenceTracker.Protocol.Reporting;

/// <summary>A change of one presence to report to a webhook or handler, and whether its key (user) entered or left the topic.</summary>
/// <param name="ChangesKey">Whether this is the key's first join or last leave in the topic.</param>
/// <param name="At">When this node saw the change, in Unix milliseconds.</param>
internal readonly record struct KeyEvent(PresenceEvent Change, bool ChangesKey, long At)
{
    // The objects of a presence, of its id and of the queue entry, rounded up.
    private const int OverheadBytes = 300;

    /// <summary>Whether the event has an id that no other node uses, so that a webhook or handler cannot skip it as a duplicate.</summary>
    internal bool HasUniqueId { get; init; }

    /// <summary>Whether it has waited behind an event whose retries ran out, so that a handler gets it only once.</summary>
    internal bool IsLastAttempt { get; init; }

    /// <summary>Whether other events wait for this one, so that its retries end if it keeps failing while the handler works.</summary>
    internal bool MayBeDropped { get; init; }

    internal Presence Presence => Change.Presence;

    internal bool IsLeave => Change.Kind == PresenceEventKind.Left;

    /// <summary>An estimate of the memory that the event keeps alive.</summary>
    internal int Bytes => OverheadBytes + Presence.EncodedBytesMax + (Change.Previous?.EncodedBytesMax ?? 0);

    /// <summary>Whether this node concluded that the presence left, without a message from its owner. It may return.</summary>
    internal bool IsInferredLeave => Change.LeaveReason is LeaveReason.NodeDown or LeaveReason.Unobserved;

    /// <summary>
    /// Whether another node may see this event as the key's first join or last leave. The leave of a replaced presence is never the last,
    /// because every node applies it together with the join of its successor.
    /// </summary>
    internal bool MayChangeKey => ChangesKey || (Change.Kind != PresenceEventKind.Updated && Change.LeaveReason != LeaveReason.Replaced);

    /// <summary>Returns the events of a diff, with <c>ChangesKey</c> on an added key's first join and a removed key's last leave.</summary>
    public static KeyEvent[] Of(TopicDiff diff, long at)
    {
        var came = new SortedSet<string>(diff.KeysJoined, StringComparer.Ordinal);
        var went = new SortedSet<string>(diff.KeysLeft, StringComparer.Ordinal);
        var events = diff
            .Events.Select(change => new KeyEvent(change, change.Kind == PresenceEventKind.Joined && came.Remove(change.Presence.Key), at))
            .ToArray();
        for (var index = events.Length - 1; index >= 0 && went.Count > 0; index--)
        {
            if (events[index].Change.Kind == PresenceEventKind.Left && went.Remove(events[index].Presence.Key))
            {
                events[index] = events[index] with { ChangesKey = true };
            }
        }

        return events;
    }

    /// <summary>Returns a join per selected presence. A key's first has <c>ChangesKey</c> if all its presences are selected.</summary>
    public static IEnumerable<KeyEvent> Joins(TopicView topic, Func<Presence, bool> isSelected, long at) =>
        from key in topic.Keys
        let presences = topic.GetByKey(key)
        let came = presences.All(isSelected)
        from joined in presences.Where(isSelected).Select((presence, n) => new KeyEvent(PresenceEvent.Joined(presence), came && n == 0, at))
        select joined;

    /// <summary>Returns the leaves of a key whose presences all end with their nodes.</summary>
    internal static IEnumerable<KeyEvent> LeavesWithNode(KeyPresences presences, long at) =>
        presences.Select((presence, n) => new KeyEvent(PresenceEvent.Left(presence, LeaveReason.NodeLeft), n == presences.Count - 1, at));
}
