using System.Collections;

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

    // A single Presence, a Presence[] or an ImmutableSortedSet<Presence>; null if there are none. Most keys have one presence, and with a
    // single field they need no extra object.
    private readonly object? _presences;

    private KeyPresences(object presences) => _presences = presences;

    public int Count =>
        _presences switch
        {
            Presence => 1,
            null => 0,
            Presence[] few => few.Length,
            var many => ((ImmutableSortedSet<Presence>)many).Count,
        };

    /// <summary>The presence if there is exactly one; null otherwise.</summary>
    internal Presence? Only => _presences as Presence;

    public Presence this[int index] =>
        _presences switch
        {
            Presence one when index == 0 => one,
            Presence[] few => few[index],
            null or Presence => throw new ArgumentOutOfRangeException(nameof(index)),
            var many => ((ImmutableSortedSet<Presence>)many)[index],
        };

    public IEnumerator<Presence> GetEnumerator() =>
        _presences is Presence one
            ? ((IEnumerable<Presence>)[one]).GetEnumerator()
            : ((IEnumerable<Presence>)(_presences ?? Array.Empty<Presence>())).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Returns a copy that includes the presence. O(log n).</summary>
    internal KeyPresences With(Presence presence) =>
        _presences switch
        {
            null => new(presence),
            Presence one => new(Inserted([one], presence)),
            Presence[] { Length: < ArrayMax } few => new(Inserted(few, presence)),
            Presence[] few => new(ImmutableSortedSet.Create(ByAge, few).Add(presence)),
            var many => new(((ImmutableSortedSet<Presence>)many).Add(presence)),
        };

    /// <summary>Returns a copy without the presence. O(log n).</summary>
    /// <exception cref="InvariantViolationException">The presence is not in this list.</exception>
    internal KeyPresences Without(Presence presence)
    {
        if (ReferenceEquals(_presences, presence))
        {
            return default;
        }

        if (_presences is ImmutableSortedSet<Presence> many && many.TryGetValue(presence, out var listed) && listed == presence)
        {
            var rest = many.Remove(presence);
            return new(rest.Count > ArrayMax ? rest : (object)rest.ToArray());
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
}
