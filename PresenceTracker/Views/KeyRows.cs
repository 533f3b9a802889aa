namespace PresenceTracker.Views;

/// <summary>
/// Computes the one row of a key in an index: the lowest sort value and the lowest group of its presences. All states of an index share an
/// instance, so that a change of a key with many presences does not read them all again. Thread-safe.
/// </summary>
/// <param name="readsNames">Whether a summary includes the text of the sort value, which only a search needs.</param>
internal sealed class KeyRows(IndexDefinition definition, bool readsNames) : KeySummarizer<KeyRows.Summary>
{
    public IndexDefinition Definition => definition;

    /// <returns>Null if there are no presences.</returns>
    public IndexRow? RowOf(KeyPresences presences) =>
        presences.Count == 0 ? null
        : definition.ReadsMetas ? Summarize(presences).Row
        : definition.RowOf(presences[0]);

    /// <summary>Whether a row of an earlier state has another sort value now.</summary>
    public bool HasMoved(ViewEntry earlier, TopicView state)
    {
        var current = state.GetByKey(earlier.Key);
        if (earlier.Presences == current)
            return false;

        return Nullable.Compare(RowOf(earlier.Presences), RowOf(current)) != 0;
    }

    protected override Summary SummaryOf(Presence presence) =>
        new(definition.RowOf(presence), readsNames ? definition.TextOf(presence) : null);

    protected override Summary Merge(Summary one, Summary other)
    {
        var order = one.Row.CompareTo(other.Row);

        // Names with equal sort values can differ in case, and therefore in their parts.
        if (order == 0)
            order = string.CompareOrdinal(one.Name, other.Name);

        return new Summary(one.Row.Merge(other.Row), order <= 0 ? one.Name : other.Name);
    }

    /// <summary>The row of some or all of a key's presences.</summary>
    /// <param name="Name">The text of the row's sort value; null if names are not read.</param>
    internal readonly record struct Summary(IndexRow Row, string? Name);
}
