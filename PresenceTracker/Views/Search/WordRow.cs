using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>A row of the index that finds a topic's keys (users) by name: one word of one name. Sorts by word, then as on a page.</summary>
/// <remarks>
/// A page lists keys by a sort value (here the name), optionally in groups. The rows of a key share a record: its sort value, its group,
/// each of its words, and an empty field. Every field starts with its length in two bytes. Several records can share an array (a block),
/// which keeps the index small and gives the garbage collector few objects.
/// </remarks>
internal readonly struct WordRow : ISortedRow<WordRow>
{
    // With the limits of Words, this keeps every position in a record below 65,536.
    private const int ValueBytesMax = 8 * 1024;

    private readonly byte[] _block;
    private readonly ushort _recordStart;
    private readonly ushort _wordStart;

    // A search looks up rows by one search word, and tests them for the group and the other words. This Bloom filter of prefixes rejects
    // most without a cache miss for their record. It omits the row's own word, because those shared bits could let every row pass.
    private readonly uint _signature;

    private WordRow(string key, byte[] block, int recordStart, int wordStart, uint signature = 0) =>
        (Key, _block, _recordStart, _wordStart, _signature) = (key, block, (ushort)recordStart, (ushort)wordStart, signature);

    public string Key { get; }

    public ReadOnlySpan<byte> SortBytes => FieldAt(_wordStart).Span;

    /// <summary>Compares like the key's row on a page.</summary>
    public IndexRow PageRow => new(Key, FieldAt(_recordStart), Group: null);

    public string? Group => FieldAt(GroupStart) is { IsEmpty: false } group ? Encoding.UTF8.GetString(group.Span) : null;

    private int GroupStart => After(_recordStart);

    /// <returns>An empty array if the key is offline, or if its sort value has no words.</returns>
    public static byte[] RecordOf(KeyPresences presences, KeyRows keyRows) =>
        presences.Count > 0
        && keyRows.Summarize(presences) is (var row, { } name)
        && Words.OfName(name, keyRows.Definition.Collation) is { Length: > 0 } words
            ? Encode(row.Value.Span[..Math.Min(row.Value.Length, ValueBytesMax)], row.Group, words)
            : [];

    /// <summary>Adds a row for each word of the record that starts at a position of the block.</summary>
    public static void AddRows(List<WordRow> rows, string key, byte[] block, int recordStart)
    {
        var record = new WordRow(key, block, recordStart, wordStart: 0);
        var firstWord = record.After(record.GroupStart);
        var (allBits, sharedBits) = (SignatureOf(record.FieldAt(record.GroupStart).Span), 0u);
        for (var word = firstWord; !record.FieldAt(word).IsEmpty; word = record.After(word))
        {
            var bits = SignatureOf(record.FieldAt(word).Span);
            (allBits, sharedBits) = (allBits | bits, sharedBits | (allBits & bits));
        }

        for (var word = firstWord; !record.FieldAt(word).IsEmpty; word = record.After(word))
            rows.Add(new(key, block, recordStart, word, (allBits & ~SignatureOf(record.FieldAt(word).Span)) | sharedBits));
    }

    /// <summary>Returns a row that sorts before all real rows with this word and at least this sort value.</summary>
    public static WordRow Before(byte[] word, ReadOnlySpan<byte> value = default) =>
        new("", Encode(value, group: null, [word]), recordStart: 0, wordStart: value.Length + (2 * sizeof(ushort)));

    /// <summary>The signature bits that a match must have, among the rows looked up by the search word <c>beginning</c>.</summary>
    public static uint RequiredBits(byte[]? group, byte[][] search, byte[] beginning) =>
        search
            .Where(word => !word.AsSpan().StartsWith(beginning) && !beginning.AsSpan().StartsWith(word))
            .Aggregate(SignatureOf(group), (bits, word) => bits | SignatureOf(word));

    public bool HasBits(uint required) => (_signature & required) == required;

    public bool Matches(byte[]? group, byte[][] search, byte[][]? prefixes) => IsIn(group) && HasAll(search) && HasAny(prefixes);

    /// <summary>Returns all words of the key's name.</summary>
    public List<ReadOnlyMemory<byte>> ReadWords()
    {
        List<ReadOnlyMemory<byte>> words = [];
        for (var word = After(GroupStart); !FieldAt(word).IsEmpty; word = After(word))
            words.Add(FieldAt(word));
        return words;
    }

    public int CompareTo(WordRow other) =>
        SortBytes.SequenceCompareTo(other.SortBytes) is not 0 and var order ? order : PageRow.CompareTo(other.PageRow);

    private static byte[] Encode(ReadOnlySpan<byte> value, string? group, byte[][] words)
    {
        var groupBytes = Encoding.UTF8.GetBytes(group ?? "");
        var record = new byte[value.Length + groupBytes.Length + words.Sum(word => word.Length) + ((words.Length + 3) * sizeof(ushort))];
        var free = Write(groupBytes, Write(value, record));
        foreach (var word in words)
            free = Write(word, free);
        return record;
    }

    /// <returns>The rest of the destination.</returns>
    private static Span<byte> Write(scoped ReadOnlySpan<byte> bytes, Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(destination, (ushort)bytes.Length);
        bytes.CopyTo(destination[sizeof(ushort)..]);
        return destination[(sizeof(ushort) + bytes.Length)..];
    }

    // Sets one bit for each prefix that ends at index 1, 2, 4 and so on. A prefix therefore has a subset of the bits.
    private static uint SignatureOf(ReadOnlySpan<byte> bytes)
    {
        var (signature, hash) = (0u, 0u);
        for (var index = 0; index < bytes.Length; index++)
        {
            hash = unchecked((hash + bytes[index]) * 0x9E3779B1);
            if (BitOperations.IsPow2(index))
                signature |= 1u << (int)(hash >> 27);
        }

        return signature;
    }

    private bool IsIn(byte[]? group) => group is null || FieldAt(GroupStart).Span.SequenceEqual(group);

    private bool HasAll(byte[][] beginnings)
    {
        foreach (var beginning in beginnings)
        {
            for (var word = After(GroupStart); !FieldAt(word).Span.StartsWith(beginning); word = After(word))
            {
                if (FieldAt(word).IsEmpty)
                    return false;
            }
        }

        return true;
    }

    private bool HasAny(byte[][]? prefixes)
    {
        foreach (var prefix in prefixes ?? [])
        {
            if (FieldAt(_recordStart).Span.StartsWith(prefix))
                return true;
        }

        return prefixes is null;
    }

    private ReadOnlyMemory<byte> FieldAt(int start) => _block.AsMemory(start + sizeof(ushort), LengthAt(start));

    private int After(int start) => start + sizeof(ushort) + LengthAt(start);

    private int LengthAt(int start) => BinaryPrimitives.ReadUInt16LittleEndian(_block.AsSpan(start));
}
