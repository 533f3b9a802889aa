namespace PresenceTracker.Views;

/// <summary>Selects the range of a <see cref="SortIndex"/> that a page is part of. The default value selects all keys.</summary>
/// <param name="Prefix">The bytes that each <see cref="SortValue"/> starts with.</param>
internal readonly record struct PageFilter(string? Group, byte[]? Prefix)
{
    public bool Equals(PageFilter other) => Group == other.Group && Prefix.AsSpan().SequenceEqual(other.Prefix);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.Add(Group);
        hash.AddBytes(Prefix);
        return hash.ToHashCode();
    }
}
