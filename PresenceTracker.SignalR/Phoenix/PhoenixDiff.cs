namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// A diff as Phoenix clients apply it: all joins, then all leaves. A ref identifies one version of a presence, so an update becomes a leave
/// of the old ref and a join of the new one. A join and a leave of the same ref cancel out, in either order, and neither is sent.
/// </summary>
internal sealed class PhoenixDiff
{
    /// <param name="changes">The changes of one topic, in order.</param>
    public PhoenixDiff(IReadOnlyList<PresenceEvent> changes)
    {
        // In a small room, almost every diff has one change, which nothing can cancel.
        if (changes is [var only] && only.Previous?.RefUtf8.Span.SequenceEqual(only.Presence.RefUtf8.Span) != true)
        {
            var hasLeft = only.Kind == PresenceEventKind.Left;
            Joins = hasLeft ? [] : [new PhoenixMeta(only.Presence, only.Previous)];
            Leaves = (hasLeft ? only.Presence : only.Previous) is { } left ? [new PhoenixMeta(left)] : [];
            return;
        }

        Dictionary<(string Key, string Ref), PhoenixMeta> joins = [],
            leaves = [];
        foreach (var change in changes)
        {
            if (change.Kind == PresenceEventKind.Left)
                Leave(change.Presence);
            else
                Join(change.Presence, change.Previous is { } previous ? Leave(previous) : null);
        }

        (Joins, Leaves) = (ByKey(joins.Values), ByKey(leaves.Values));

        void Join(Presence presence, Presence? previous)
        {
            var id = (presence.Key, presence.Ref);
            if (!leaves.Remove(id))
                joins[id] = new PhoenixMeta(presence, previous);
        }

        // Returns the latest state of the presence that readers of the diff have seen; null if they have seen none.
        Presence? Leave(Presence presence)
        {
            var id = (presence.Key, presence.Ref);
            if (joins.Remove(id, out var join))
                return join.Previous;

            leaves[id] = new PhoenixMeta(presence);
            return presence;
        }
    }

    /// <summary>The metas, grouped by key.</summary>
    public PhoenixMeta[] Joins { get; }

    /// <inheritdoc cref="Joins"/>
    public PhoenixMeta[] Leaves { get; }

    public bool IsEmpty => Joins.Length == 0 && Leaves.Length == 0;

    public bool HasKey(Func<string, bool> predicate) =>
        Array.Exists(Joins, meta => predicate(meta.Presence.Key)) || Array.Exists(Leaves, meta => predicate(meta.Presence.Key));

    private static PhoenixMeta[] ByKey(IEnumerable<PhoenixMeta> metas) =>
        [.. metas.GroupBy(meta => meta.Presence.Key, StringComparer.Ordinal).SelectMany(ofKey => ofKey)];
}

/// <summary>An item of a key's <c>metas</c>.</summary>
/// <param name="Previous">The version of the presence that an update replaces; null for a new presence or a leave.</param>
internal readonly record struct PhoenixMeta(Presence Presence, Presence? Previous = null);
