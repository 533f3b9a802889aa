using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Simulator.Histories;

/// <summary>Builds a list from joins and leaves, and checks that they alternate for each ref.</summary>
internal sealed class PresenceFold<TPresence>
{
    private readonly SortedDictionary<string, TPresence> _byRef = new(StringComparer.Ordinal);

    public int Count => _byRef.Count;

    /// <summary>The current presences, sorted by ref.</summary>
    public IReadOnlyCollection<KeyValuePair<string, TPresence>> Present => _byRef;

    public bool TryGet(string @ref, [MaybeNullWhen(false)] out TPresence presence) => _byRef.TryGetValue(@ref, out presence);

    /// <exception cref="CheckFailedException">The ref is already present.</exception>
    public void Join(string @ref, TPresence presence)
    {
        if (!_byRef.TryAdd(@ref, presence))
            throw Violation($"{presence} joined as {@ref}, which was already present");
    }

    /// <exception cref="CheckFailedException">The ref is not present.</exception>
    public TPresence Leave(string @ref) =>
        _byRef.Remove(@ref, out var presence) ? presence : throw Violation($"{@ref} left, but was not present");

    public void Clear() => _byRef.Clear();

    private static CheckFailedException Violation(string what) => new(nameof(PresenceFold<>), "joins and leaves alternate", what);
}
