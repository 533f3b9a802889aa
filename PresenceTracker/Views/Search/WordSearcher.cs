namespace PresenceTracker.Views.Search;

/// <summary>Finds the users (keys) of one state of a topic by the beginnings of the words in their names. Not thread-safe.</summary>
/// <remarks>
/// The index has a row for each word of each key, sorted by word, so each word of a <see cref="WordQuery"/> selects a range of rows. The
/// shortest range, that of the rarest word, holds the candidates. A candidate matches if it passes the rest of the filter (the other words,
/// a group, prefixes of the name) and is not hidden from the viewer, as a blocked user is. To bound the cost, a long range is cut off.
/// </remarks>
internal sealed class WordSearcher(WordIndex index, HiddenIndexes<WordIndex> hiddenIndexes)
{
    public const int MatchesMax = 100;

    // Cached, because pages (clients' lists) that filter by different groups (values of a field) share the matches of all groups.
    private readonly Dictionary<WordFilter, WordMatches> _found = [];

    /// <summary>The rows that all calls so far have compared with a filter.</summary>
    public long ExaminedRows { get; private set; }

    public PageMatches Search(PageFilter filter, HiddenKeys hidden)
    {
        var own = Find(filter, hidden);
        return new(own, filter.Group is null ? own : Find(filter with { Group = null }, hidden));
    }

    /// <summary>Carries over the matches of the previous state, and searches again only if the changes can affect them.</summary>
    /// <param name="changes">The rows of the changed keys, in the previous state and in this one.</param>
    public PageMatches Update(PageMatches known, WordIndex[] changes)
    {
        var own = Update(known.Own, changes);
        return new(own, known.OfAllGroups == known.Own ? own : Update(known.OfAllGroups, changes));
    }

    private static WordRange RarestRange(WordIndex rows, WordQuery query) =>
        query.Beginnings.Select(word => new WordRange(word, rows.RangeOf(word, query.Name))).MinBy(range => range.Rows.Length);

    private RankedMatches Find(PageFilter filter, HiddenKeys hidden) =>
        new(Array.ConvertAll(filter.Search!, query => Find(new WordFilter(query, filter, hidden))));

    private RankedMatches Update(RankedMatches known, WordIndex[] changes) =>
        new(Array.ConvertAll(known.ByQuery, matches => Update(matches, changes)));

    private WordMatches Update(WordMatches known, WordIndex[] changes)
    {
        var filter = known.Filter;
        if (changes.Any(changed => Read(changed, RarestRange(changed, filter.Query), filter, keysMax: 1).Length > 0))
            return Find(filter);

        var (candidates, cutOff) = CandidatesOf(filter);
        if (known.CutOff is null && cutOff is null)
            return known;
        if (known.CutOff is not { } before || cutOff is not { } after || !Words.ByContent.Equals(before.Word, after.Word))
            return Find(filter);

        // No changed key matches, but its rows can shift the cut-off. Search again only if a match lies between the old and the new one.
        var (previousEnd, end) = (index.PositionOf(before.FirstSkipped), candidates.Rows.End);
        var passed = candidates with { Rows = new(Math.Min(previousEnd, end), Math.Max(previousEnd, end)) };
        return Read(index, passed, filter, keysMax: 1).Length > 0 ? Find(filter) : known with { CutOff = cutOff };
    }

    private WordMatches Find(WordFilter filter)
    {
        if (_found.TryGetValue(filter, out var found))
            return found;

        var (candidates, cutOff) = CandidatesOf(filter);
        var rows = Read(index, candidates, filter, MatchesMax + 1);
        found =
            rows.Length > MatchesMax
                ? new(filter, rows[..MatchesMax], HasMore: true, cutOff)
                : new(filter, rows, cutOff is not null, cutOff);
        _found.Add(filter, found);
        return found;
    }

    private WordRow[] Read(WordIndex rows, WordRange range, WordFilter filter, int keysMax)
    {
        if (range.Rows.Length == 0)
            return [];

        var matcher = new WordMatcher(filter, range.Word);
        WordRow[] matches = [.. rows.Read(range.Rows, matcher).DistinctBy(row => row.Key).Take(keysMax)];
        ExaminedRows += matcher.ExaminedRows;
        return matches;
    }

    // Hidden rows do not count toward the limit.
    private (WordRange Candidates, CutOff? CutOff) CandidatesOf(WordFilter filter)
    {
        var (query, _, hidden) = filter;
        var (candidates, candidatesMax) = (RarestRange(index, query), query.CandidatesMax);
        if (candidates.Rows.Length <= candidatesMax || filter.StopsEarly)
            return (candidates, null);

        // Hidden keys must neither choose the word nor use up the limit, because the result would reveal them.
        var hiddenIndex = hiddenIndexes.Get(hidden, index);
        var rarest = query.Beginnings.MinBy(CountVisible)!;
        var all = index.RangeOf(rarest, query.Name);
        var hiddenRows = hiddenIndex.RangeOf(rarest, query.Name);
        if (all.Length - hiddenRows.Length <= candidatesMax)
            return (new(rarest, all), null);

        // A binary search for the number of hidden rows that precede the last visible candidate.
        var (low, high) = (0, hiddenRows.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var visibleBefore = index.PositionOf(hiddenIndex.RowAt(hiddenRows.Start + middle)) - all.Start - middle;
            (low, high) = visibleBefore < candidatesMax ? (middle + 1, high) : (low, middle);
        }

        var end = all.Start + candidatesMax + low;
        return (new(rarest, all with { End = end }), new CutOff(rarest, index.RowAt(end)));

        int CountVisible(byte[] word) => index.RangeOf(word, query.Name).Length - hiddenIndex.RangeOf(word, query.Name).Length;
    }

    /// <param name="Rows">Rows whose word starts with <paramref name="Word"/>.</param>
    private readonly record struct WordRange(byte[] Word, RowRange Rows);
}

/// <summary>Selects the keys that match a query, are in the group and have a prefix of <c>Scope</c>, and are not hidden.</summary>
/// <param name="Scope">The filter of the whole search, of which the query is a part.</param>
internal readonly record struct WordFilter(WordQuery Query, PageFilter Scope, HiddenKeys Hidden)
{
    /// <summary>Whether all visible candidates match, so that the first 100 keys are sure to fit into the query's limit.</summary>
    public bool StopsEarly => Query is { Beginnings.Length: 1, Kind: <= MatchKind.Beginnings } && Scope is { Group: null, Prefixes: null };
}
