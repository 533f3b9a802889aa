using PresenceTracker.Views;

namespace PresenceTracker;

/// <summary>The result of a <see cref="ViewQuery"/> at one moment. Immutable.</summary>
/// <remarks>A query selects a page of a topic, some keys of a topic (a keys view), or the sizes of topics (a counts view).</remarks>
public sealed class ViewSnapshot
{
    internal ViewSnapshot() { }

    /// <summary>The rows of a page in their order, or the online keys of a keys view in ordinal order. Empty for a counts view.</summary>
    public IReadOnlyList<ViewEntry> Entries { get; internal init; } = [];

    /// <summary>For a page, the number of keys in the topic that match; at most 100 for a search. Null for other views.</summary>
    public int? Total { get; internal init; }

    /// <summary>Whether a page with <see cref="ViewQuery.WithSearch"/> has reached a limit, so that further keys can match.</summary>
    public bool HasMore { get; internal init; }

    /// <summary>For a page, the position of its first row. It differs from the query's offset only if the page has an anchor.</summary>
    public int Offset { get; internal init; }

    /// <summary>
    /// For a page with a group field, the number of keys in each group that match its prefix. Only the topic's first 100 groups in ordinal
    /// order are counted, and only a search's first 100 matches. Empty for other views.
    /// </summary>
    public IReadOnlyDictionary<string, int> Groups { get; internal init; } = ImmutableDictionary<string, int>.Empty;

    /// <summary>For a counts view with a preview, the first keys of each topic. Empty for other views.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<ViewEntry>> Previews { get; internal init; } =
        ImmutableDictionary<string, IReadOnlyList<ViewEntry>>.Empty;

    /// <summary>For a counts view, the size of each topic, including the empty ones. Empty for other views.</summary>
    public IReadOnlyDictionary<string, TopicCount> Counts { get; internal init; } = ImmutableDictionary<string, TopicCount>.Empty;

    internal ViewSnapshot After(ViewChange change)
    {
        var presences = Entries.ToDictionary(entry => entry.Key, entry => entry.Presences);
        // A key that has left the view gets an empty list of presences here, and is filtered out below.
        foreach (var row in change.Rows)
            presences[row.Key] = row.After;

        var (counts, previews) = (Counts.ToDictionary(), Previews.ToDictionary());
        foreach (var count in change.Counts)
        {
            counts[count.Topic] = count.After;
            if (count.PreviewAfter is { } preview)
                previews[count.Topic] = [.. preview.Entries];
        }

        var isPage = Total is not null;
        var order = change.Page.Order ?? (isPage ? Entries.Select(entry => entry.Key) : presences.Keys.Order(StringComparer.Ordinal));
        return new ViewSnapshot
        {
            Entries = [.. order.Select(key => new ViewEntry(key, presences[key])).Where(entry => entry.Presences.Count > 0)],
            Total = change.Page.Total ?? Total,
            HasMore = change.Page.HasMore ?? HasMore,
            Offset = change.Page.Offset ?? Offset,
            Groups = change.Page.Groups?.ToDictionary() ?? Groups,
            Counts = counts,
            Previews = previews,
        };
    }
}

/// <summary>A key in a view.</summary>
/// <param name="Key">The key, usually a user id.</param>
/// <param name="Presences">Its presences in the topic, one for each device. Never empty.</param>
public readonly record struct ViewEntry(string Key, KeyPresences Presences);

/// <summary>A change of a view. Both lists are empty if only a page's order, offset, total or groups have changed.</summary>
public sealed class ViewDiff
{
    internal ViewDiff(ViewSnapshot after, ViewChange change)
    {
        After = after;
        Changed = [.. change.SetRows.Select(row => row.Key), .. change.Counts.Select(count => count.Topic)];
        Removed = [.. change.Removed];
    }

    /// <summary>The whole view after the change.</summary>
    public ViewSnapshot After { get; }

    /// <summary>The keys that entered the view or whose presences changed. For a counts view, the topics that changed.</summary>
    public IReadOnlyList<string> Changed { get; }

    /// <summary>The keys that went offline or moved off the page.</summary>
    public IReadOnlyList<string> Removed { get; }
}
