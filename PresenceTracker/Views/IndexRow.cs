namespace PresenceTracker.Views;

/// <summary>A key with its <see cref="SortValue"/> and its group. Rows sort by value, and then by key.</summary>
internal readonly record struct IndexRow(string Key, ReadOnlyMemory<byte> Value, string? Group) : ISortedRow<IndexRow>
{
    public ReadOnlySpan<byte> SortBytes => Value.Span;

    public int CompareTo(IndexRow other) =>
        Value.Span.SequenceCompareTo(other.Value.Span) is not 0 and var order ? order : string.CompareOrdinal(Key, other.Key);

    /// <summary>
    /// Combines two devices of a key. The lowest value and the lowest group win. Unlike the latest, they need no clock to be the same on
    /// all nodes.
    /// </summary>
    public IndexRow Merge(IndexRow other) =>
        new(
            Key,
            CompareTo(other) <= 0 ? Value : other.Value,
            string.CompareOrdinal(Group, other.Group) <= 0 ? Group ?? other.Group : other.Group ?? Group
        );
}
