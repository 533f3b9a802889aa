namespace PresenceTracker.Subscriptions;

/// <summary>
/// Makes one subscriber's leaves and updates name the objects that it has received, so that it can remove them by reference. The tracker
/// replaces a presence without an event when its lease moves or its shard restarts (<see cref="TopicDiff.Exchanged"/>).
/// </summary>
/// <remarks>It must see every diff in order, also those without events. It keeps only replaced presences that are still listed.</remarks>
/// <param name="address">For a subscriber that receives only the presences of the node at this address.</param>
internal sealed class KnownPresences(string? address = null)
{
    private static readonly EqualityComparer<Presence> ByRef = EqualityComparer<Presence>.Create(
        (one, other) => one!.HasSameRef(other!) && one.HasSameId(other!),
        presence =>
        {
            var hash = new HashCode();
            hash.AddBytes(presence.RefUtf8.Span);
            return hash.ToHashCode();
        }
    );

    private readonly Dictionary<string, HashSet<Presence>> _byTopic = new(StringComparer.Ordinal);

    /// <returns>The diff itself if no presence of its topic has been replaced.</returns>
    public TopicDiff Apply(TopicDiff diff) => IsAffected(diff) ? diff with { Events = Translate(diff, diff.Events) } : diff;

    /// <param name="events">The events that the subscriber receives for the diff.</param>
    public IEnumerable<HandlerEvent> Apply(TopicDiff diff, IEnumerable<HandlerEvent> events)
    {
        if (!IsAffected(diff) || HandlerEvent.IsInternal(diff.Topic))
            return events;

        var all = events.ToList();
        return all.Zip(Translate(diff, all.Select(next => next.Change)), (next, change) => next with { Change = change });
    }

    /// <summary>Notes that the subscriber has received a listed presence again, as this object.</summary>
    public void Replace(Presence presence)
    {
        if (_byTopic.TryGetValue(presence.Topic, out var known) && known.Remove(presence))
            known.Add(presence);
    }

    /// <summary>Returns the presence that the event removes from a subscriber's list; null for a join.</summary>
    public static Presence? RemovedBy(PresenceEvent change) => change.Kind == PresenceEventKind.Left ? change.Presence : change.Previous;

    public static PresenceEvent WithRemoved(PresenceEvent change, Presence removed) =>
        change.Kind == PresenceEventKind.Left ? change with { Presence = removed } : change with { Previous = removed };

    private bool IsAffected(TopicDiff diff) => !diff.Exchanged.IsEmpty || (_byTopic.Count > 0 && _byTopic.ContainsKey(diff.Topic));

    // A diff does not say where its exchanges lie among its events, so each object that precedes one is remembered when it is received.
    private ImmutableArray<PresenceEvent> Translate(TopicDiff diff, IEnumerable<PresenceEvent> events)
    {
        if (!_byTopic.TryGetValue(diff.Topic, out var known))
            _byTopic[diff.Topic] = known = new(ByRef);

        foreach (var presence in diff.Exchanged)
        {
            var earlier = diff.Before.GetByKey(presence.Key).OwnedBy(presence.OwnerUtf8).FirstOrDefault(presence.HasSameRef);
            if (earlier is not null && (address is null || earlier.Node.Address == address))
                known.Add(earlier);
        }

        var exchanged = diff.Exchanged.IsEmpty ? null : diff.Exchanged.ToHashSet(ByRef);
        var translated = ImmutableArray.CreateBuilder<PresenceEvent>();
        foreach (var change in events)
        {
            Presence? received = null;
            if (RemovedBy(change) is { } removed && known.TryGetValue(removed, out received))
                known.Remove(received);
            translated.Add(received is null ? change : WithRemoved(change, received));
            if (change.Kind != PresenceEventKind.Left && exchanged?.Contains(change.Presence) == true)
                known.Add(change.Presence);
        }

        if (known.Count == 0)
            _byTopic.Remove(diff.Topic);
        return translated.DrainToImmutable();
    }
}
