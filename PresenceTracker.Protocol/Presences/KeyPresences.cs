using System.Collections;
using System.Text;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// The presences of one key in a topic, sorted by node and age: one for each device or connection of a user. Immutable. Two values are
/// equal only if they share the same underlying object.
/// </summary>
public readonly record struct KeyPresences : IReadOnlyList<Presence>
{
    // A user has one to three presences, and for so few an array is smallest and fastest. A key that all users share has thousands, and a
    // change must not copy them all. Above this size, changing a tree costs less than copying an array.
    private const int ArrayMax = 16;

    private static readonly IComparer<Presence> ByAge = Comparer<Presence>.Create(Compare);

    // A single Presence, a Presence[] or a Trees; null if there are none. Most keys have one presence, and with a single field they need no
    // extra object.
    private readonly object? _presences;

    private KeyPresences(object presences) => _presences = presences;

    public int Count =>
        _presences switch
        {
            Presence => 1,
            null => 0,
            Presence[] few => few.Length,
            var many => ((Trees)many).All.Count,
        };

    /// <summary>The presence if there is exactly one; null otherwise.</summary>
    internal Presence? Only => _presences as Presence;

    /// <summary>The root of a shared key's tree, which has the presences of each owner; null if there are few presences.</summary>
    internal SortedTreeNode<KeyPresences>? OwnersRoot => (_presences as Trees)?.ByOwner.Root;

    public Presence this[int index] =>
        _presences switch
        {
            Presence one when index == 0 => one,
            Presence[] few => few[index],
            null or Presence => throw new ArgumentOutOfRangeException(nameof(index)),
            var many => ((Trees)many).All[index],
        };

    public IEnumerator<Presence> GetEnumerator() =>
        _presences switch
        {
            Presence one => ((IEnumerable<Presence>)[one]).GetEnumerator(),
            Trees many => many.All.GetEnumerator(),
            var few => ((IEnumerable<Presence>)(few ?? Array.Empty<Presence>())).GetEnumerator(),
        };

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns the presences of one owner. There are several only if it is listed on several nodes. O(log n).</summary>
    internal KeyPresences OwnedBy(string owner) =>
        _presences switch
        {
            null => this,
            Presence one => one.IsOwnedBy(owner) ? this : default,
            Trees many => many.OwnedBy(owner),
            _ => OwnedBy(Encoding.UTF8.GetBytes(owner)),
        };

    /// <summary>Returns the presences of one kind of owner, in any order. The cost does not depend on the other presences.</summary>
    /// <param name="prefix">The start of their owner ids, such as <c>connection:</c>.</param>
    internal IEnumerable<Presence> OwnedByKind(string prefix) =>
        _presences is Trees many
            ? many.ByOwner.KeysStartingWith(prefix).SelectMany(owner => many.OwnedBy(owner))
            : this.Where(presence => presence.Owner.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>
    /// Returns the presences that another list does not contain, in order. If one list derives from the other, the cost is O(log n) for
    /// each change between them.
    /// </summary>
    internal IEnumerable<Presence> NotIn(KeyPresences other)
    {
        var candidates =
            _presences is Trees many && other._presences is Trees others
                ? SortedTreeComparison<KeyPresences>
                    .DifferentKeys(many.ByOwner, others.ByOwner)
                    .SelectMany(owner => many.OwnedBy(owner))
                    .Order(ByAge)
                : this.AsEnumerable();
        return candidates.Where(presence => !other.Has(presence));
    }

    /// <inheritdoc cref="OwnedBy(string)"/>
    internal KeyPresences OwnedBy(ReadOnlyMemory<byte> ownerUtf8)
    {
        if (_presences is Trees many)
            return many.OwnedBy(Encoding.UTF8.GetString(ownerUtf8.Span));

        var owned = default(KeyPresences);
        for (var index = 0; index < Count; index++)
        {
            if (this[index].OwnerUtf8.Span.SequenceEqual(ownerUtf8.Span))
                owned = owned.With(this[index]);
        }

        return owned;
    }

    /// <summary>Returns the presences of the selected replicas. Skips each other replica with a binary search.</summary>
    internal IEnumerable<Presence> OfReplicas(Func<ReplicaId, bool> isSelected)
    {
        for (var index = 0; index < Count; )
        {
            var presence = this[index];
            if (isSelected(presence.Replica))
            {
                yield return presence;
                index++;
                continue;
            }

            for (var end = Count; index < end; )
            {
                var middle = (index + end) / 2;
                (index, end) = this[middle].Replica == presence.Replica ? (middle + 1, end) : (index, middle);
            }
        }
    }

    /// <summary>Returns a copy that includes the presence. O(log n).</summary>
    internal KeyPresences With(Presence presence) =>
        _presences switch
        {
            null => new(presence),
            Presence one => new(Inserted([one], presence)),
            Presence[] { Length: < ArrayMax } few => new(Inserted(few, presence)),
            Presence[] few => new(few.Aggregate(Trees.Empty, (trees, earlier) => trees.With(earlier)).With(presence)),
            var many => new(((Trees)many).With(presence)),
        };

    /// <summary>Returns a copy without the presence. O(log n).</summary>
    /// <exception cref="InvariantViolationException">The presence is not in this list.</exception>
    internal KeyPresences Without(Presence presence)
    {
        if (ReferenceEquals(_presences, presence))
        {
            return default;
        }

        if (_presences is Trees many && Has(presence))
        {
            var rest = many.Without(presence);
            return new(rest.All.Count > ArrayMax ? rest : rest.All.ToArray());
        }

        if (_presences is Presence[] few && Array.IndexOf(few, presence) is var index and >= 0)
        {
            return few.Length == 2 ? new(few[1 - index]) : new(Removed(few, index));
        }

        throw new InvariantViolationException($"Cannot remove {presence} from the readable state, because it is not listed.");
    }

    private static Presence[] Inserted(Presence[] few, Presence presence)
    {
        var index = 0;
        while (index < few.Length && Compare(few[index], presence) < 0)
        {
            index++;
        }

        return [.. few.AsSpan(0, index), presence, .. few.AsSpan(index)];
    }

    private static Presence[] Removed(Presence[] few, int index) => [.. few.AsSpan(0, index), .. few.AsSpan(index + 1)];

    private static int Compare(Presence left, Presence right)
    {
        var byReplica = left.Replica.CompareTo(right.Replica);
        return byReplica != 0 ? byReplica : left.Dot.CompareTo(right.Dot);
    }

    private bool Has(Presence presence) =>
        _presences switch
        {
            Trees many => many.All.TryGetValue(presence, out var listed) && listed == presence,
            Presence[] few => Array.IndexOf(few, presence) >= 0,
            var one => ReferenceEquals(one, presence),
        };

    /// <summary>The presences of a shared key in their order, and by owner, so that a write finds its own without a scan.</summary>
    private sealed class Trees(ImmutableSortedSet<Presence> all, SortedTree<KeyPresences> byOwner)
    {
        public static Trees Empty { get; } = new(ImmutableSortedSet.Create(ByAge), SortedTree<KeyPresences>.Empty);

        public ImmutableSortedSet<Presence> All => all;

        public SortedTree<KeyPresences> ByOwner => byOwner;

        public KeyPresences OwnedBy(string owner) => byOwner.TryGet(owner, out var owned) ? owned : default;

        public Trees With(Presence presence)
        {
            var owner = presence.Owner;
            return new(all.Add(presence), Set(owner, Inserted([.. OwnedBy(owner)], presence)));
        }

        public Trees Without(Presence presence)
        {
            var owner = presence.Owner;
            return new(all.Remove(presence), Set(owner, [.. OwnedBy(owner).Where(other => other != presence)]));
        }

        private SortedTree<KeyPresences> Set(string owner, Presence[] owned)
        {
            var editor = new SortedTreeEditor<KeyPresences>();
            editor.Begin(byOwner);
            if (owned is [])
                editor.Remove(owner);
            else
                editor.Set(owner, new(owned is [var only] ? only : owned));
            return editor.Complete();
        }
    }
}
