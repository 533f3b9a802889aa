using System.Numerics;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>
/// Tests the rows (one per word of a key's name) that a search finds. <see cref="Screen"/> cheaply rules out most by their signature, a
/// Bloom filter. <see cref="IsMatch"/> is exact, and rejects keys hidden from the viewer, such as blocked users. Not thread-safe.
/// </summary>
internal sealed class WordMatcher
{
    private readonly WordFilter _filter;
    private readonly byte[]? _group;
    private readonly uint _requiredBits;
    private readonly SeparateWords? _separateWords;

    /// <param name="beginning">The search word by which the candidates were found: each row's own word starts with it.</param>
    public WordMatcher(WordFilter filter, byte[] beginning)
    {
        (_filter, _group) = (filter, filter.Scope.Group is null ? null : Encoding.UTF8.GetBytes(filter.Scope.Group));
        _requiredBits = WordRow.RequiredBits(_group, filter.Query.Beginnings, beginning);
        _separateWords = filter.Query.Kind == MatchKind.SeparateWords ? new(filter.Query.Beginnings) : null;
    }

    public long ExaminedRows { get; private set; }

    /// <summary>Reads only the signatures, and in memory order, so that the CPU's cache misses overlap.</summary>
    /// <param name="rows">At most 32.</param>
    /// <returns>One bit for each row that can match.</returns>
    public uint Screen(ReadOnlySpan<WordRow> rows)
    {
        if (_requiredBits == 0)
            return (uint)((1UL << rows.Length) - 1);

        var passed = 0u;
        for (var index = 0; index < rows.Length; index++)
            passed |= (rows[index].HasBits(_requiredBits) ? 1u : 0u) << index;
        ExaminedRows += rows.Length - BitOperations.PopCount(passed);
        return passed;
    }

    public bool IsMatch(WordRow row)
    {
        ExaminedRows++;
        var (query, scope, hidden) = _filter;
        return row.Matches(_group, query.Beginnings, scope.Prefixes)
            && (hidden.IsEmpty || !hidden.Contains(row.Key))
            && (_separateWords is null || _separateWords.AreIn(row.ReadWords()));
    }
}
