namespace PresenceTracker.Views;

/// <summary>The difference between two states of a view. Subscribers (viewers) that need the same difference share one instance.</summary>
/// <remarks>A view is a live query: chosen keys (users) or a sorted page of a topic, with a row per key; or the sizes of topics.</remarks>
internal sealed class ViewChange
{
    private object? _encoding;

    public static IEqualityComparer<ViewChange> ByContent { get; } =
        EqualityComparer<ViewChange>.Create((one, other) => one!.HasSameContent(other!), change => change.HashContent());

    /// <summary>Whether this is a viewer's first change, which contains the whole view.</summary>
    public bool IsReset { get; init; }

    public RowChange[] Rows { get; init; } = [];

    public CountChange[] Counts { get; init; } = [];

    public PageChange Page { get; init; } // Changes to a page's order, position and totals; default if there are none.

    public bool IsEmpty => this is { IsReset: false, Rows: [], Counts: [] } && Page == default;

    /// <summary>The rows that were added or replaced.</summary>
    public IEnumerable<RowChange> SetRows => Rows.Where(row => row.After.Count > 0);

    /// <summary>The keys that left the view.</summary>
    public IEnumerable<string> Removed => Rows.Where(row => row.After.Count == 0).Select(row => row.Key);

    /// <summary>Returns the wire form that all viewers of this change share. The first caller creates it.</summary>
    public T GetEncoding<T>(Func<ViewChange, T> create)
        where T : class
    {
        if (_encoding is null)
            Interlocked.CompareExchange(ref _encoding, create(this), null);
        return (T)_encoding;
    }

    private bool HasSameContent(ViewChange other) =>
        (IsReset, Page.Order is null) == (other.IsReset, other.Page.Order is null)
        && Page with { Order = null } == other.Page with { Order = null }
        && Rows.AsSpan().SequenceEqual(other.Rows)
        && Counts.AsSpan().SequenceEqual(other.Counts)
        && Page.Order.AsSpan().SequenceEqual(other.Page.Order);

    private int HashContent()
    {
        var hash = new HashCode();
        hash.Add((Page.Total, Page.Groups, Page.Offset));
        foreach (var row in Rows)
            hash.Add(row.Key);
        foreach (var count in Counts)
            hash.Add(count);
        return hash.ToHashCode();
    }
}

/// <summary>A key's presences before and after a change. They are empty while the key is not in the view.</summary>
/// <param name="Fields">Extra fields that the application's enricher looked up for the key, such as a display name.</param>
internal readonly record struct RowChange(string Key, KeyPresences Before, KeyPresences After, Meta? Fields = null)
{
    // A restarted shard replaces its presences with copies that have the same refs (version ids). That is not a change.
    private static readonly EqualityComparer<Presence> ByRef = EqualityComparer<Presence>.Create(
        (one, other) => one!.RefUtf8.Span.SequenceEqual(other!.RefUtf8.Span)
    );

    public bool IsEmpty =>
        Before == After || (Before.Count == After.Count && Before.NotIn(After).SequenceEqual(After.NotIn(Before), ByRef));
}

/// <summary>A topic's size and preview (its first few keys) before and after a change. A first change has no earlier values.</summary>
internal readonly record struct CountChange(
    string Topic,
    TopicCount? Before,
    TopicCount After,
    TopicPreview? PreviewBefore = null,
    TopicPreview? PreviewAfter = null
)
{
    public bool IsEmpty => Before == After && PreviewBefore == PreviewAfter;
}
