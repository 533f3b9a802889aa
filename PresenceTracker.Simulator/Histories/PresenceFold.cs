using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// What a reader makes of the list that it began with and of every join and leave since. These alternate: nobody joins who is there, and
/// nobody leaves who is not.
/// </summary>
internal sealed class PresenceFold<TPresence>
{
    private readonly SortedDictionary<string, TPresence> _byRef = new(StringComparer.Ordinal);

    public int Count => _byRef.Count;

    /// <summary>In the order of their refs.</summary>
    public IReadOnlyCollection<KeyValuePair<string, TPresence>> Present => _byRef;

    public bool TryGet(string @ref, [MaybeNullWhen(false)] out TPresence presence) => _byRef.TryGetValue(@ref, out presence);

    /// <exception cref="CheckFailedException">It is there.</exception>
    public void Join(string @ref, TPresence presence)
    {
        if (!_byRef.TryAdd(@ref, presence))
            throw Breach($"{presence} joined as {@ref}, which was already present");
    }

    /// <exception cref="CheckFailedException">It is not there.</exception>
    public TPresence Leave(string @ref) =>
        _byRef.Remove(@ref, out var presence) ? presence : throw Breach($"{@ref} left, but was not present");

    /// <summary>The list begins anew.</summary>
    public void Clear() => _byRef.Clear();

    private static CheckFailedException Breach(string what) => new(nameof(PresenceFold<>), "joins and leaves alternate", what);
}
