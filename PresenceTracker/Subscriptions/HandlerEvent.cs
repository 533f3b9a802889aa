using PresenceTracker.Handlers;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Subscriptions;

/// <summary>What an application's event handler receives: a change, and whether it is the key's first join or last leave.</summary>
internal readonly record struct HandlerEvent(PresenceEvent Change, KeyChange Key)
{
    /// <inheritdoc cref="KeyEvent.IsLastAttempt"/>
    public bool IsLastAttempt { get; init; }

    /// <inheritdoc cref="KeyEvent.MayBeDropped"/>
    public bool MayBeDropped { get; init; }

    // KeyEvent.Of finds the first joins and last leaves. Its time is 0, here and in Joins, because the private overload sets the real one.
    public static IEnumerable<HandlerEvent> Of(TopicDiff diff, DateTimeOffset at) =>
        IsInternal(diff.Topic) ? [] : KeyEvent.Of(diff, at: 0).Select(seen => Of(seen, at));

    /// <summary>Returns the events of one node's presences. A lease that moves there joins, and one that moves away leaves.</summary>
    public static IEnumerable<HandlerEvent> OfNode(TopicDiff diff, DateTimeOffset at, string address)
    {
        // A lease can move back and forth within one diff. Any other event of it follows its arrival, and precedes its departure.
        var moves = diff
            .Moves.GroupBy(move => move.To.Ref, (_, steps) => LeaseMove.Of(steps.First().From, steps.Last().To))
            .OfType<LeaseMove>()
            .ToList();
        return moves
            .Select(move => WithoutKeyChange(PresenceEvent.Joined(move.To)))
            .Concat(Of(diff, at).SelectMany(SplitByNode))
            .Concat(moves.Select(move => WithoutKeyChange(PresenceEvent.Left(move.From, LeaveReason.Replaced))))
            .Where(next => next.Change.Presence.Node.Address == address);

        HandlerEvent WithoutKeyChange(PresenceEvent change) => new(change with { At = at }, KeyChange.None);

        // The diff after an overflow has a move and a later update as one event.
        IEnumerable<HandlerEvent> SplitByNode(HandlerEvent next) =>
            next.Change is { Previous: { } previous, Presence: var presence } && previous.Node.Address != presence.Node.Address
                ? [WithoutKeyChange(PresenceEvent.Joined(presence)), WithoutKeyChange(PresenceEvent.Left(previous, LeaveReason.Replaced))]
                : [next];
    }

    public static HandlerEvent Of(KeyEvent report) => Of(report, DateTimeOffset.FromUnixTimeMilliseconds(report.At));

    /// <summary>Returns a join for each presence that was tracked on the node at this address before the handler subscribed.</summary>
    public static IEnumerable<HandlerEvent> Joins(ShardState state, string address) =>
        from topic in state.Topics.Values
        where !IsInternal(topic.Topic)
        from joined in KeyEvent.Joins(topic, presence => presence.Node.Address == address, at: 0)
        select Of(joined, state.At);

    /// <summary>Whether the tracker uses the topic for itself. Handlers receive no events of such a topic.</summary>
    public static bool IsInternal(string topic) => topic is ReservedTopics.Handlers or ReservedTopics.Bans;

    /// <summary>The reverse of <see cref="ToKeyEvent"/>, for an event whose change has its time already.</summary>
    public static HandlerEvent OfDated(KeyEvent seen)
    {
        var keyChange = seen.Change.Kind == PresenceEventKind.Joined ? KeyChange.Came : KeyChange.Went;
        return new(seen.Change, seen.ChangesKey ? keyChange : KeyChange.None)
        {
            IsLastAttempt = seen.IsLastAttempt,
            MayBeDropped = seen.MayBeDropped,
        };
    }

    public KeyEvent ToKeyEvent() => new(Change, Key != KeyChange.None, At: 0);

    private static HandlerEvent Of(KeyEvent seen, DateTimeOffset at) => OfDated(seen with { Change = seen.Change with { At = at } });
}
