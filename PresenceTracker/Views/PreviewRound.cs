using System.Collections.Concurrent;

namespace PresenceTracker.Views;

/// <summary>
/// A timer polls the topics whose count and preview (first keys) are watched. One instance serves all viewers for one tick, and caches what
/// they have in common. Each viewer can have hidden keys, such as blocked users, which appear offline to it. Thread-safe.
/// </summary>
internal sealed class PreviewRound(ViewSource source)
{
    private readonly ConcurrentDictionary<
        (TopicView State, IndexDefinition Index, int Size, HiddenKeys Hidden),
        Lazy<Task<TopicPreview>>
    > _previews = [];
    private readonly ConcurrentDictionary<(TopicView Before, TopicView After), VisibleCounter> _counters = [];
    private readonly ConcurrentDictionary<ViewChange, ViewChange> _changes = new(ViewChange.ByContent);

    public async Task<PolledTopic> ReadAsync(TopicView state, ViewQuery query, HiddenKeys hidden, PolledTopic? previous)
    {
        var preview = _previews.GetOrAdd((state, query.Index, query.Preview, hidden), _ =>
            new(() => TopicPreview.ReadAsync(source, state, query, hidden))
        );
        return new(state, hidden, Count(state, hidden, previous), await preview.Value.ConfigureAwait(false));
    }

    /// <summary>Returns the one instance of all changes with this content, so that they are encoded once.</summary>
    public ViewChange Intern(ViewChange change) => _changes.GetOrAdd(change, change);

    // With the same hidden keys as before, adjusts the viewer's last count by the keys that changed between the two states. Viewers share
    // the counter that finds those keys.
    private TopicCount Count(TopicView state, HiddenKeys hidden, PolledTopic? previous)
    {
        if (hidden.IsEmpty || previous?.Hidden != hidden)
            return hidden.CountVisible(state);

        var counter = _counters.GetOrAdd((previous.State, state), static states => new(states.Before, states.After));
        lock (counter)
            return counter.Count(hidden, previous.Count);
    }
}

/// <summary>What a viewer with these hidden keys sees of one state (immutable snapshot) of a topic.</summary>
internal sealed record PolledTopic(TopicView State, HiddenKeys Hidden, TopicCount Count, TopicPreview Preview)
{
    // States are compared by reference, except empty ones: each read of an empty topic returns a new object.
    public bool IsCurrent(TopicView state, HiddenKeys hidden) =>
        hidden == Hidden && (state == State || state.KeyCount + State.KeyCount == 0);
}
