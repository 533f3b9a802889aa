using PresenceTracker.Subscriptions;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>
/// Computes views: queries for which of some keys are online, for a sorted or searched page of a topic, or for the sizes of topics. A live
/// view is updated by a <see cref="ViewGroup"/>, which similar queries share, or for sizes by <see cref="Counts"/>. Server code and client
/// endpoints each have an engine. See "Views" in docs/internals/flow.md. Thread-safe.
/// </summary>
internal sealed class ViewEngine(ViewSource source)
{
    private readonly SharedByKey<ViewGroupKey, ViewGroup> _groups = new(group => group.HasFailed);

    public ViewSource Source => source;

    public CountPoller Counts { get; } = new(source);

    /// <summary>Computes a view once, without the <paramref name="hidden"/> keys, which must appear offline to the caller.</summary>
    public async Task<ViewSnapshot> ReadAsync(ViewQuery query, HiddenKeys hidden, CancellationToken cancellationToken)
    {
        if (query.Kind == ViewKind.Counts)
            return await ReadCountsAsync(query, hidden, cancellationToken).ConfigureAwait(false);

        var state = source.List(query.Topic!);
        if (query.Kind == ViewKind.Keys)
        {
            var online = query.Keys.Where(key => !hidden.Contains(key) && state.Contains(key));
            return new() { Entries = [.. online.Select(key => new ViewEntry(key, state.GetByKey(key)))] };
        }

        var (page, (total, groups, hasMore)) = await ReadPageAsync(state, query, hidden).WaitAsync(cancellationToken).ConfigureAwait(false);
        return new()
        {
            Entries = [.. page.Rows],
            Offset = page.Offset,
            Total = total,
            HasMore = hasMore ?? false,
            Groups = groups?.ToDictionary() ?? ImmutableDictionary<string, int>.Empty,
        };
    }

    /// <summary>Returns a reference to the group that serves a keys or page query. Pass it to <see cref="Release"/> afterwards.</summary>
    public async Task<ViewGroup> AcquireGroupAsync(ViewQuery query, CancellationToken cancellationToken)
    {
        var key = new ViewGroupKey(query.Topic!, query.Kind, query.Index, IsSearch: query.ToFilter().Search is not null);
        var group = _groups.Acquire(key, () => ViewGroup.Start(key, source));
        try
        {
            await group.Subscribed.WaitAsync(cancellationToken).ConfigureAwait(false);
            return group;
        }
        catch
        {
            Release(group);
            throw;
        }
    }

    public void Release(ViewGroup group)
    {
        if (_groups.Release(group.Key, group))
            group.Stop();
    }

    private async Task<(PageContent Page, PageTotals Totals)> ReadPageAsync(TopicView state, ViewQuery query, HiddenKeys hidden)
    {
        var filter = query.ToFilter();
        if (filter.Search is not null)
        {
            var words = await source.WordIndexes.GetAsync(state, query.Index).ConfigureAwait(false);
            var result = words.ResultOf(filter.Group, new WordSearcher(words, new()).Search(filter, hidden));
            return (new PageReader(result).Read(query, HiddenKeys.None), result.Totals);
        }

        var index = await source.SortIndexes.GetAsync(state, query.Index).ConfigureAwait(false);
        return (new PageReader(index.Select(filter)).Read(query, hidden), new PageCounter(source).Count(index, filter, hidden));
    }

    private async Task<ViewSnapshot> ReadCountsAsync(ViewQuery query, HiddenKeys hidden, CancellationToken cancellationToken)
    {
        List<CountChange> counts = [];
        foreach (var state in query.Topics.Select(source.List))
        {
            var preview =
                query.Preview > 0
                    ? await TopicPreview.ReadAsync(source, state, query, hidden).WaitAsync(cancellationToken).ConfigureAwait(false)
                    : null;
            counts.Add(new(state.Topic, Before: null, hidden.CountVisible(state), PreviewBefore: null, preview));
        }

        return new ViewSnapshot().After(new() { Counts = [.. counts] });
    }
}
