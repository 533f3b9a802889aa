using System.Threading.Channels;

namespace PresenceTracker.Views;

/// <summary>
/// Keeps the previews (the first keys of several topics) of one subscriber, the viewer, up to date. A timer calls <see cref="Poll"/> with a
/// round: a cache of reads that all viewers share for that tick. Each viewer has its own loop, so that a long sort or a slow enricher (the
/// application's lookup of extra fields) delays only the views of that topic. Thread-safe.
/// </summary>
internal sealed class PreviewFeed(Viewer viewer, ViewSource source)
{
    // Bounds the enricher calls and the sorts that one viewer starts at a time.
    private const int ConcurrentTopicsMax = 8;

    private readonly Channel<PreviewRound> _rounds = Channel.CreateBounded<PreviewRound>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
    );

    // Used only by the loop.
    private readonly Dictionary<string, PolledTopic> _shown = []; // By topic, the count and preview that the viewer has.
    private readonly Dictionary<string, IDisposable?> _retainedIndexes = []; // Keeps each topic's sort order cached between ticks.
    private bool _hasDelivered;

    public static PreviewFeed Start(Viewer viewer, ViewSource source)
    {
        var feed = new PreviewFeed(viewer, source);
        feed.Poll(new PreviewRound(source));
        using (ExecutionContext.SuppressFlow())
            source.Background.Observe(nameof(PreviewFeed), Task.Run(feed.RunAsync));
        return feed;
    }

    public void Poll(PreviewRound round) => _rounds.Writer.TryWrite(round);

    public void Stop() => _rounds.Writer.TryComplete();

    private async Task RunAsync()
    {
        try
        {
            await foreach (var round in _rounds.Reader.ReadAllAsync().ConfigureAwait(false))
                await UpdateAsync(round).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            viewer.OnFailed(failure);
            throw;
        }
        finally
        {
            foreach (var index in _retainedIndexes.Values)
                index?.Dispose();
        }
    }

    private async Task UpdateAsync(PreviewRound round)
    {
        var hidden = viewer.CurrentHiddenKeys;
        List<PolledTopic> results = [];
        foreach (var batch in FindOutdated(hidden).Chunk(ConcurrentTopicsMax).TakeWhile(_ => !viewer.IsClosed))
            results.AddRange(
                await Task.WhenAll(batch.Select(topic => round.ReadAsync(topic.State, viewer.Query, hidden, topic.Shown)))
                    .ConfigureAwait(false)
            );

        // The keys that this viewer must not see have changed meanwhile, so the results are outdated. That change also calls Poll.
        if (hidden != viewer.CurrentHiddenKeys)
            return;

        CountChange[] changes = [.. results.Select(ChangeTo).Where(change => !change.IsEmpty)];
        results.ForEach(result => _shown[result.State.Topic] = result);
        if (_hasDelivered && changes.Length == 0)
            return;

        // Intern makes viewers with equal changes share one object, which is encoded once. The first change is the full result (a reset).
        viewer.AddChange(round.Intern(new() { IsReset = !_hasDelivered, Counts = changes }));
        _hasDelivered = true;
        viewer.OnChanged();
    }

    private IEnumerable<(TopicView State, PolledTopic? Shown)> FindOutdated(HiddenKeys hidden)
    {
        foreach (var topic in viewer.Query.Topics)
        {
            if (source.FailureOf(topic) is { } failure)
                throw failure;

            var shown = _shown.GetValueOrDefault(topic);
            var state = source.List(topic);
            if (shown?.IsCurrent(state, hidden) == true)
                continue;

            if (state.KeyCount > 0 && !_retainedIndexes.ContainsKey(topic))
                _retainedIndexes[topic] = source.SortIndexes.Retain(topic, viewer.Query.Index);
            yield return (state, shown);
        }
    }

    private CountChange ChangeTo(PolledTopic after)
    {
        var before = _shown.GetValueOrDefault(after.State.Topic);
        return new(after.State.Topic, before?.Count, after.Count, before?.Preview, after.Preview);
    }
}
