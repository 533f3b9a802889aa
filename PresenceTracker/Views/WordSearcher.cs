namespace PresenceTracker.Views;

/// <summary>Finds the users (keys) of one state of a topic by the beginnings of the words in their names. Not thread-safe.</summary>
/// <remarks>
/// The index has a row for each word of each key, sorted by word, so each search word selects a range of rows. The shortest range, that of
/// the rarest word, holds the candidates. A candidate matches if it passes the rest of the filter (the other words, a group, prefixes of
/// the name) and is not hidden from the viewer, as a blocked user is. To bound the cost, the range is cut off after CandidatesMax rows.
/// </remarks>
internal sealed class WordSearcher(WordIndex index, HiddenIndexes<WordIndex> hiddenIndexes)
{
    public const int MatchesMax = 100;
    public const int CandidatesMax = 50_000;

    // Cached, because pages (clients' lists) that filter by different groups (values of a field) share the matches of all groups.
    private readonly Dictionary<(PageFilter Filter, HiddenKeys Hidden), WordMatches> _found = [];

    /// <summary>The rows that all calls so far have compared with a filter.</summary>
    public long ExaminedRows { get; private set; }

    public PageMatches Search(PageFilter filter, HiddenKeys hidden) =>
        new(Find(filter, hidden), Find(filter with { Group = null }, hidden));

    /// <summary>Carries over the matches of the previous state, and searches again only if the changes can affect them.</summary>
    /// <param name="changes">The rows of the changed keys, in the previous state and in this one.</param>
    public PageMatches Update(PageMatches known, WordIndex[] changes, PageFilter filter, HiddenKeys hidden)
    {
        var own = Update(known.Own, changes, filter, hidden);
        return new(own, filter.Group is null ? own : Update(known.OfAllGroups, changes, filter with { Group = null }, hidden));
    }

    private static WordRange RarestRange(WordIndex rows, PageFilter filter) =>
        filter.Search!.Select(word => new WordRange(word, rows.RangeOf(word))).MinBy(range => range.Rows.Length);

    private WordMatches Update(WordMatches known, WordIndex[] changes, PageFilter filter, HiddenKeys hidden)
    {
        if (changes.Any(changed => Read(changed, RarestRange(changed, filter), filter, hidden, keysMax: 1).Length > 0))
            return Find(filter, hidden);

        var (candidates, cutOff) = CandidatesOf(filter, hidden);
        if (known.CutOff is null && cutOff is null)
            return known;
        if (known.CutOff is not { } before || cutOff is not { } after || !Words.ByContent.Equals(before.Word, after.Word))
            return Find(filter, hidden);

        // No changed key matches, but its rows can shift the cut-off. Search again only if a match lies between the old and the new one.
        var (previousEnd, end) = (index.PositionOf(before.FirstSkipped), candidates.Rows.End);
        var passed = candidates with { Rows = new(Math.Min(previousEnd, end), Math.Max(previousEnd, end)) };
        return Read(index, passed, filter, hidden, keysMax: 1).Length > 0 ? Find(filter, hidden) : known with { CutOff = cutOff };
    }

    private WordMatches Find(PageFilter filter, HiddenKeys hidden)
    {
        if (_found.TryGetValue((filter, hidden), out var found))
            return found;

        var (candidates, cutOff) = CandidatesOf(filter, hidden);
        var rows = Read(index, candidates, filter, hidden, MatchesMax + 1);
        found = rows.Length > MatchesMax ? new(rows[..MatchesMax], HasMore: true, cutOff) : new(rows, cutOff is not null, cutOff);
        _found.Add((filter, hidden), found);
        return found;
    }

    private WordRow[] Read(WordIndex rows, WordRange range, PageFilter filter, HiddenKeys hidden, int keysMax)
    {
        if (range.Rows.Length == 0)
            return [];

        var matcher = new WordMatcher(filter, hidden, range.Word);
        WordRow[] matches = [.. rows.Read(range.Rows, matcher).DistinctBy(row => row.Key).Take(keysMax)];
        ExaminedRows += matcher.ExaminedRows;
        return matches;
    }

    // Hidden rows do not count toward the limit. A filter of just one word needs no limit, because its first visible candidates all match.
    private (WordRange Candidates, CutOff? CutOff) CandidatesOf(PageFilter filter, HiddenKeys hidden)
    {
        var candidates = RarestRange(index, filter);
        if (candidates.Rows.Length <= CandidatesMax || filter is { Search.Length: 1, Group: null, Prefixes: null })
            return (candidates, null);

        // Hidden keys must neither choose the word nor use up the limit, because the result would reveal them.
        var hiddenIndex = hiddenIndexes.Get(hidden, index);
        var rarest = filter.Search!.MinBy(word => index.RangeOf(word).Length - hiddenIndex.RangeOf(word).Length)!;
        var all = index.RangeOf(rarest);
        var hiddenRows = hiddenIndex.RangeOf(rarest);
        if (all.Length - hiddenRows.Length <= CandidatesMax)
            return (new(rarest, all), null);

        // A binary search for the number of hidden rows that precede the last visible candidate.
        var (low, high) = (0, hiddenRows.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var visibleBefore = index.PositionOf(hiddenIndex.RowAt(hiddenRows.Start + middle)) - all.Start - middle;
            (low, high) = visibleBefore < CandidatesMax ? (middle + 1, high) : (low, middle);
        }

        var end = all.Start + CandidatesMax + low;
        return (new(rarest, all with { End = end }), new CutOff(rarest, index.RowAt(end)));
    }

    /// <param name="Rows">Rows whose word starts with <paramref name="Word"/>.</param>
    private readonly record struct WordRange(byte[] Word, RowRange Rows);
}

/// <summary>The matches of a page's filter, and those of the same filter without its group, which the group counts need.</summary>
internal readonly record struct PageMatches(WordMatches Own, WordMatches OfAllGroups)
{
    public bool IsCarriedOverFrom(PageMatches known) =>
        Own.IsCarriedOverFrom(known.Own) && OfAllGroups.IsCarriedOverFrom(known.OfAllGroups);
}

/// <param name="Rows">One row for each of the first matching keys, in the order of pages.</param>
/// <param name="CutOff">Null unless the search had too many candidates.</param>
internal readonly record struct WordMatches(WordRow[] Rows, bool HasMore, CutOff? CutOff)
{
    public bool IsCarriedOverFrom(WordMatches known) => Rows == known.Rows && HasMore == known.HasMore;
}

/// <summary>Where a search stopped among the rows of its rarest word.</summary>
internal readonly record struct CutOff(byte[] Word, WordRow FirstSkipped);
