namespace PresenceTracker.Views.Search;

/// <summary>The matches of a page's filter, and those of the same filter without its group, which the group counts need.</summary>
internal readonly record struct PageMatches(RankedMatches Own, RankedMatches OfAllGroups)
{
    public bool IsCarriedOverFrom(PageMatches known) =>
        Own.IsCarriedOverFrom(known.Own) && OfAllGroups.IsCarriedOverFrom(known.OfAllGroups);
}

/// <summary>The matches of each <see cref="WordQuery"/> of a search, from the best query to the worst.</summary>
internal readonly record struct RankedMatches(WordMatches[] ByQuery)
{
    public bool IsCarriedOverFrom(RankedMatches known) =>
        ByQuery.Zip(known.ByQuery).All(pair => pair.First.Rows == pair.Second.Rows && pair.First.HasMore == pair.Second.HasMore);

    /// <summary>Returns the first matches of the search. A key takes the place that its best query gives it.</summary>
    public (WordRow[] Rows, bool HasMore) Merge()
    {
        WordRow[] rows = [.. ByQuery.SelectMany(matches => matches.Rows).DistinctBy(row => row.Key).Take(WordSearcher.MatchesMax + 1)];
        return rows.Length > WordSearcher.MatchesMax
            ? (rows[..WordSearcher.MatchesMax], true)
            : (rows, ByQuery.Any(matches => matches.HasMore && !matches.Filter.Query.OnlyRanks));
    }
}

/// <param name="Rows">One row for each of the first matching keys, in the order of pages.</param>
/// <param name="CutOff">Null unless the query had too many candidates.</param>
internal readonly record struct WordMatches(WordFilter Filter, WordRow[] Rows, bool HasMore, CutOff? CutOff);

/// <summary>Where a query stopped among the rows of its rarest word.</summary>
internal readonly record struct CutOff(byte[] Word, WordRow FirstSkipped);
