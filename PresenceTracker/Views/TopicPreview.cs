namespace PresenceTracker.Views;

/// <summary>The first keys of a topic. Two previews are equal if they show the same presences and fields in the same order.</summary>
/// <param name="Fields">Extra fields that the application's enricher looked up, by key.</param>
internal sealed record TopicPreview(ViewEntry[] Entries, IReadOnlyDictionary<string, Meta>? Fields)
{
    private static readonly TopicPreview Empty = new([], Fields: null);
    private static readonly EqualityComparer<ViewEntry> Unchanged = EqualityComparer<ViewEntry>.Create(
        (one, other) => one.Key == other.Key && new RowChange(one.Key, one.Presences, other.Presences).IsEmpty
    );

    public static async Task<TopicPreview> ReadAsync(ViewSource source, TopicView state, ViewQuery query, HiddenKeys hidden)
    {
        if (state.KeyCount == 0)
            return Empty;

        var index = await source.SortIndexes.GetAsync(state, query.Index).ConfigureAwait(false);
        var entries = new PageReader(index.Select(filter: default)).Read(offset: 0, query.Preview, hidden).Rows;
        return source.EnrichAsync is { } enrich
            ? new(entries, await enrich(state.Topic, entries.Select(entry => entry.Key)).ConfigureAwait(false))
            : new(entries, Fields: null);
    }

    public bool Equals(TopicPreview? other) =>
        ReferenceEquals(this, other)
        || (
            other is not null
            && Entries.AsSpan().SequenceEqual(other.Entries, Unchanged)
            && Entries.All(entry => FieldsOf(entry).Span.SequenceEqual(other.FieldsOf(entry).Span))
        );

    public override int GetHashCode() => Entries.Length;

    private ReadOnlyMemory<byte> FieldsOf(ViewEntry entry) => Fields?.GetValueOrDefault(entry.Key)?.Utf8 ?? default;
}
