using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>Selects the keys that a page is part of. The default value selects all keys.</summary>
/// <param name="Prefixes">Each <see cref="SortValue"/> starts with one of these.</param>
/// <param name="Search">Each key matches one of these; never empty. They need a <see cref="WordIndex"/>.</param>
internal readonly record struct PageFilter(string? Group, byte[][]? Prefixes = null, WordQuery[]? Search = null)
{
    public bool Equals(PageFilter other) =>
        Group == other.Group
        && Prefixes.AsSpan().SequenceEqual(other.Prefixes, Words.ByContent)
        && Search.AsSpan().SequenceEqual(other.Search);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.Add(Group);
        foreach (var bytes in Prefixes ?? [])
            hash.AddBytes(bytes);
        foreach (var query in Search ?? [])
            hash.Add(query);
        return hash.ToHashCode();
    }
}
