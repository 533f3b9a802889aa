using System.Runtime.InteropServices;

namespace PresenceTracker.Views;

/// <summary>
/// Serves the counts views without a preview. One timer reads the size of each watched topic once per interval, so a change costs nothing
/// here, and a counted topic needs no subscription. Thread-safe.
/// </summary>
internal sealed class CountPoller(ViewSource source)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, WatchedTopic> _topics = [];
    private readonly Dictionary<Viewer, string[]> _topicsOfViewer = [];
    private ITimer? _timer;

    /// <summary>Starts a counts view once the node is ready.</summary>
    public async Task AddAsync(Viewer viewer)
    {
        try
        {
            await source.Ready.ConfigureAwait(false);
        }
        catch (PresenceException stopped)
        {
            viewer.OnFailed(stopped);
            return;
        }

        lock (_gate)
        {
            if (viewer.IsClosed)
                return;

            _topicsOfViewer[viewer] = viewer.Query.Topics;
            List<CountChange> changes = [];
            foreach (var topic in viewer.Query.Topics)
            {
                var count = viewer.CurrentHiddenKeys.CountVisible(source.List(topic));
                Watch(topic, viewer, count);
                changes.Add(new(topic, Before: null, After: count));
            }

            viewer.AddChange(new() { IsReset = true, Counts = [.. changes] });
        }

        viewer.OnChanged();
    }

    public void Remove(Viewer viewer)
    {
        lock (_gate)
        {
            if (_topicsOfViewer.Remove(viewer, out var topics))
                Array.ForEach(topics, topic => Unwatch(topic, viewer));
        }
    }

    /// <summary>Makes the next poll count the viewer's topics again, because the keys that are hidden from it have changed.</summary>
    public void Invalidate(Viewer viewer)
    {
        lock (_gate)
        {
            foreach (var topic in _topicsOfViewer.GetValueOrDefault(viewer, []))
                _topics[topic].HasViewerChanged = true;
        }
    }

    private void Watch(string topic, Viewer viewer, TopicCount delivered)
    {
        var watched = CollectionsMarshal.GetValueRefOrAddDefault(_topics, topic, out _) ??= new WatchedTopic();
        (watched.Delivered[viewer], watched.HasViewerChanged) = (new(delivered, PolledWith: null), true);
        _timer ??= SchedulePoll();
    }

    private void Unwatch(string topic, Viewer viewer)
    {
        var delivered = _topics[topic].Delivered;
        delivered.Remove(viewer);
        if (delivered.Count == 0)
            _topics.Remove(topic);
    }

    private ITimer SchedulePoll()
    {
        using (ExecutionContext.SuppressFlow())
        {
            return source.Time.CreateTimer(
                _ => source.Background.Observe(nameof(CountPoller), Task.Run(Poll)),
                state: null,
                source.CountInterval,
                Timeout.InfiniteTimeSpan
            );
        }
    }

    private void Poll()
    {
        var deliveries = new ViewDeliveries();
        Dictionary<Viewer, List<CountChange>> changes = [];
        Dictionary<Viewer, Exception> failures = [];
        lock (_gate)
        {
            _timer!.Dispose();
            _timer = _topics.Count > 0 ? SchedulePoll() : null;
            foreach (var (topic, watched) in _topics)
            {
                if (source.FailureOf(topic) is { } failure)
                {
                    foreach (var viewer in watched.Delivered.Keys)
                        failures[viewer] = failure;
                }

                watched.CollectChanges(source.List(topic), changes);
            }

            foreach (var (viewer, counts) in changes)
                deliveries.Add(viewer, deliveries.Intern(new() { Counts = [.. counts] }));

            deliveries.Enqueue();
        }

        deliveries.Notify();
        foreach (var (viewer, failure) in failures)
        {
            Remove(viewer);
            viewer.OnFailed(failure);
        }
    }

    /// <param name="PolledWith">The viewer's hidden keys at the last poll; null before its first poll.</param>
    private readonly record struct DeliveredCount(TopicCount Count, HiddenKeys? PolledWith);

    private sealed class WatchedTopic
    {
        private TopicView? _polledState;

        /// <summary>The count that each viewer has last received.</summary>
        public Dictionary<Viewer, DeliveredCount> Delivered { get; } = [];

        /// <summary>Whether a viewer was added since the last poll, or its hidden keys have changed.</summary>
        public bool HasViewerChanged { get; set; }

        public void CollectChanges(TopicView state, Dictionary<Viewer, List<CountChange>> changes)
        {
            // Each read of an empty topic returns a new object.
            if (!HasViewerChanged && (state == _polledState || (state.KeyCount == 0 && _polledState?.KeyCount == 0)))
                return;

            var counter = new VisibleCounter(_polledState ?? state, state);
            (_polledState, HasViewerChanged) = (state, false);
            foreach (var (viewer, (before, polledWith)) in Delivered)
            {
                var hidden = viewer.CurrentHiddenKeys;
                var after = counter.Count(hidden, countBefore: hidden == polledWith ? before : null);
                Delivered[viewer] = new(after, hidden);
                if (after == before)
                    continue;

                (CollectionsMarshal.GetValueRefOrAddDefault(changes, viewer, out _) ??= []).Add(new(state.Topic, before, after));
            }
        }
    }
}
