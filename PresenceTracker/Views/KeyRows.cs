namespace PresenceTracker.Views;

/// <summary>
/// Computes the one row of a key in an index: the lowest sort value and the lowest group of its presences. All states of an index share an
/// instance, so that a change of a key with many presences does not read them all again. Thread-safe.
/// </summary>
/// <param name="readsNames">Whether a summary includes the text of the sort value, which only a search needs.</param>
internal sealed class KeyRows(IndexDefinition definition, bool readsNames) : KeySummarizer<(IndexRow Row, string? Name)>
{
    public IndexDefinition Definition => definition;

    /// <returns>Null if there are no presences.</returns>
    public IndexRow? RowOf(KeyPresences presences) =>
        presences.Count == 0 ? null
        : definition.ReadsMetas ? Summarize(presences).Row
        : definition.RowOf(presences[0]);

    /// <summary>Whether a row of an earlier state has another sort value now.</summary>
    public bool HasMoved(ViewEntry earlier, TopicView state) =>
        state.GetByKey(earlier.Key) is var presences
        && earlier.Presences != presences
        && Nullable.Compare(RowOf(earlier.Presences), RowOf(presences)) != 0;

    protected override (IndexRow Row, string? Name) SummaryOf(Presence presence) =>
        (definition.RowOf(presence), readsNames ? definition.TextOf(presence) : null);

    protected override (IndexRow Row, string? Name) Merge((IndexRow Row, string? Name) one, (IndexRow Row, string? Name) other)
    {
        // Names with equal sort values can differ in case, and therefore in their parts.
        var order = one.Row.CompareTo(other.Row) is not 0 and var byValue ? byValue : string.CompareOrdinal(one.Name, other.Name);
        return (one.Row.Merge(other.Row), order <= 0 ? one.Name : other.Name);
    }
}
