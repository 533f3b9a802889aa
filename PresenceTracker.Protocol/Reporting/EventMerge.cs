namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Shortens the events of one key without changing their outcome. It keeps only the last update of each presence, and omits presences that
/// have joined and left. The remaining events keep their ids and times, and the key's last change is always among them.
/// </summary>
internal static class EventMerge
{
    public static List<KeyEvent> Of(List<KeyEvent> events)
    {
        // With these, the key's first joins and last leaves still alternate.
        var firstChange = events.FindIndex(next => next.ChangesKey);
        int[] needed =
        [
            firstChange >= 0 && events[firstChange].IsLeave ? firstChange : -1,
            events.FindLastIndex(next => next is { ChangesKey: true, IsLeave: false }),
            events.FindLastIndex(next => next.ChangesKey),
        ];

        var kept = new KeyEvent?[events.Count];
        var listed = new LookupTable<(string Owner, string Ref), Visit>();
        foreach (var (index, next) in events.Index())
        {
            kept[index] = next;
            var before = next.IsLeave ? next.Presence : next.Change.Previous;
            if (before is null || !listed.Remove((before.Owner, before.Ref), out var visit))
                visit = new Visit(Join: before is null && !needed.Contains(index) ? index : null, Update: null);

            if (next.Change.Kind == PresenceEventKind.Updated)
            {
                if (visit.Update is { } earlier)
                    (kept[index], kept[earlier]) = (WithPrevious(next, kept[earlier]!.Value.Change.Previous), null);
                visit = visit with { Update = index };
            }

            if (!next.IsLeave)
                listed[(next.Presence.Owner, next.Presence.Ref)] = visit;
            else if (visit.Join is { } join && !needed.Contains(index))
                kept[join] = kept[visit.Update ?? join] = kept[index] = null;
        }

        return [.. kept.OfType<KeyEvent>()];
    }

    private static KeyEvent WithPrevious(KeyEvent update, Presence? previous) =>
        update with
        {
            Change = update.Change with { Previous = previous },
        };

    /// <summary>The indexes of a listed presence's events.</summary>
    /// <param name="Join">Null unless the join can be omitted.</param>
    private readonly record struct Visit(int? Join, int? Update);
}
