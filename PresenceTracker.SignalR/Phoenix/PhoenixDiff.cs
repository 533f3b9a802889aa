using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// A diff as Phoenix clients apply it: all joins, then all leaves. A ref identifies one version of a presence, so an update becomes a leave
/// of the old ref and a join of the new one. A join and a leave of the same ref cancel out, in either order, and neither is sent.
/// </summary>
internal sealed class PhoenixDiff
{
    // Up to this many changes, comparing each pair of keys costs less than hashing them.
    private const int ComparedChangesMax = 16;

    /// <param name="changes">The changes of one topic, in order.</param>
    public PhoenixDiff(ImmutableArray<PresenceEvent> changes) =>
        (Joins, Leaves) = changes.Length <= ComparedChangesMax && AreIndependent(changes) ? Split(changes) : Merge(changes);

    /// <summary>The metas, grouped by key.</summary>
    public PhoenixMeta[] Joins { get; }

    /// <inheritdoc cref="Joins"/>
    public PhoenixMeta[] Leaves { get; }

    public bool IsEmpty => Joins.Length == 0 && Leaves.Length == 0;

    public bool NeedsEscaping => HasKeyToEscape(Joins) || HasKeyToEscape(Leaves);

    private static bool HasKeyToEscape(PhoenixMeta[] metas) =>
        Array.Exists(metas, static meta => PrototypeNames.NeedsEscaping(meta.Presence.Key));

    // In a small room, almost every diff changes each key once, so nothing cancels out and no key needs grouping.
    private static bool AreIndependent(ImmutableArray<PresenceEvent> changes)
    {
        for (var i = 0; i < changes.Length; i++)
        {
            var (presence, previous) = (changes[i].Presence, changes[i].Previous);
            if (previous?.RefUtf8.Span.SequenceEqual(presence.RefUtf8.Span) == true)
                return false;

            foreach (var earlier in changes.AsSpan(0, i))
            {
                if (earlier.Presence.KeyHash == presence.KeyHash)
                    return false;
            }
        }

        return true;
    }

    private static (PhoenixMeta[] Joins, PhoenixMeta[] Leaves) Split(ImmutableArray<PresenceEvent> changes)
    {
        var (joins, leaves) = (new PhoenixMeta[changes.Length], new PhoenixMeta[changes.Length]);
        var (joinCount, leaveCount) = (0, 0);
        foreach (var change in changes)
        {
            var hasLeft = change.Kind == PresenceEventKind.Left;
            if (!hasLeft)
                joins[joinCount++] = new PhoenixMeta(change.Presence, change.Previous);
            if ((hasLeft ? change.Presence : change.Previous) is { } left)
                leaves[leaveCount++] = new PhoenixMeta(left);
        }

        Array.Resize(ref joins, joinCount);
        Array.Resize(ref leaves, leaveCount);
        return (joins, leaves);
    }

    private static (PhoenixMeta[] Joins, PhoenixMeta[] Leaves) Merge(ImmutableArray<PresenceEvent> changes)
    {
        Dictionary<(string Key, string Ref), PhoenixMeta> joins = [],
            leaves = [];
        foreach (var change in changes)
        {
            if (change.Kind == PresenceEventKind.Left)
                Leave(change.Presence);
            else
                Join(change.Presence, change.Previous is { } previous ? Leave(previous) : null);
        }

        return (ByKey(joins.Values), ByKey(leaves.Values));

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

    private static PhoenixMeta[] ByKey(IEnumerable<PhoenixMeta> metas) =>
        [.. metas.GroupBy(meta => meta.Presence.Key, StringComparer.Ordinal).SelectMany(ofKey => ofKey)];
}

/// <summary>An item of a key's <c>metas</c>.</summary>
/// <param name="Previous">The version of the presence that an update replaces; null for a new presence or a leave.</param>
internal readonly record struct PhoenixMeta(Presence Presence, Presence? Previous = null);
