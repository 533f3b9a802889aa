using System.Buffers.Binary;

namespace PresenceTracker.Views;

/// <summary>A key with its <see cref="SortValue"/> and its group. Rows sort by value, and then by key.</summary>
internal readonly record struct IndexRow(string Key, ReadOnlyMemory<byte> Value, string? Group) : IComparable<IndexRow>
{
    // Beyond these bounds, Sorted compares whole rows.
    private const int RadixRowsMin = 8;
    private const int RadixBytesMax = 64;

    /// <summary>
    /// Sorts by eight bytes of the values at a time. Comparing whole rows would cost two cache misses for each comparison in a large topic.
    /// </summary>
    public static IndexRow[] Sorted(IndexRow[] rows)
    {
        // Positions are cheaper to swap than rows.
        var order = Enumerable.Range(0, rows.Length).ToArray();
        Comparison<int> compareRows = (one, other) => rows[one].CompareTo(rows[other]);
        Sort(order, new ulong[rows.Length], equalBytes: 0);
        return Array.ConvertAll(order, position => rows[position]);

        void Sort(Span<int> positions, Span<ulong> digits, int equalBytes)
        {
            if (positions.Length < RadixRowsMin || equalBytes >= RadixBytesMax)
            {
                positions.Sort(compareRows);
                return;
            }

            for (var index = 0; index < positions.Length; index++)
                digits[index] = rows[positions[index]].DigitAt(equalBytes);
            if (digits.ContainsAnyExcept(digits[0]))
                digits.Sort(positions);

            while (!positions.IsEmpty)
            {
                var ties = digits.IndexOfAnyExcept(digits[0]) is > 0 and var next ? next : positions.Length;
                Sort(positions[..ties], digits[..ties], equalBytes + sizeof(ulong));
                positions = positions[ties..];
                digits = digits[ties..];
            }
        }
    }

    public int CompareTo(IndexRow other) =>
        Value.Span.SequenceCompareTo(other.Value.Span) is not 0 and var order ? order : string.CompareOrdinal(Key, other.Key);

    /// <summary>
    /// Combines two devices of a key. The lowest value and the lowest group win. Unlike the latest, they need no clock to be the same on
    /// all nodes.
    /// </summary>
    public IndexRow Merge(IndexRow? otherDevice) =>
        otherDevice is { } other
            ? new(
                Key,
                CompareTo(other) <= 0 ? Value : other.Value,
                string.CompareOrdinal(Group, other.Group) <= 0 ? Group ?? other.Group : other.Group ?? Group
            )
            : this;

    private ulong DigitAt(int start)
    {
        Span<byte> padded = stackalloc byte[sizeof(ulong)];
        if (start < Value.Length)
            Value.Span.Slice(start, Math.Min(padded.Length, Value.Length - start)).CopyTo(padded);
        return BinaryPrimitives.ReadUInt64BigEndian(padded);
    }
}
