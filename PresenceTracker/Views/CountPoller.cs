using System.Runtime.InteropServices;

namespace PresenceTracker.Views;

/// <summary>
/// Sends the sizes of topics to their subscribers (viewers). One timer reads each watched topic once per interval, so a change costs
/// nothing here, and a topic needs no subscription. A viewer's counts exclude its hidden keys, such as users that it has blocked. A viewer
/// that also wants each topic's first keys (a preview) is served by its own <c>PreviewFeed</c>, which the same timer polls. Thread-safe.
/// </summary>
internal sealed class CountPoller(ViewSource source)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, WatchedTopic> _topics = [];
    private readonly HashSet<Viewer> _countViewers = [];
    private readonly Dictionary<Viewer, PreviewFeed> _previewFeeds = [];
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

            _timer ??= SchedulePoll();
            if (viewer.Query.Preview > 0)
            {
                _previewFeeds[viewer] = PreviewFeed.Start(viewer, source);
                return;
            }

            _countViewers.Add(viewer);
            List<CountChange> changes = [];
            foreach (var topic in viewer.Query.Topics)
            {
                var count = viewer.CurrentHiddenKeys.CountVisible(source.List(topic));
                var watched = CollectionsMarshal.GetValueRefOrAddDefault(_topics, topic, out _) ??= new WatchedTopic();
                (watched.Delivered[viewer], watched.HasViewerChanged) = (new(count, PolledWith: null), true);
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
            if (_previewFeeds.Remove(viewer, out var feed))
                feed.Stop();
            else if (_countViewers.Remove(viewer))
                Array.ForEach(viewer.Query.Topics, topic => Unwatch(topic, viewer));
        }
    }

    /// <summary>Applies a change of the keys that are hidden from the viewer: to previews now, to counts at the next poll.</summary>
    public void Invalidate(Viewer viewer)
    {
        lock (_gate)
        {
            if (_previewFeeds.TryGetValue(viewer, out var feed))
                feed.Poll(new PreviewRound(source));
            else if (_countViewers.Contains(viewer))
                Array.ForEach(viewer.Query.Topics, topic => _topics[topic].HasViewerChanged = true);
        }
    }

    private void Unwatch(string topic, Viewer viewer)
    {
        var delivered = _topics[topic].Delivered;
        if (delivered.Remove(viewer) && delivered.Count == 0)
            _topics.Remove(topic);
    }

    private ITimer SchedulePoll() =>
        source.StartCountTimer(() => source.Background.Observe(nameof(CountPoller), Task.Run(Poll)), repeats: false);

    private void Poll()
    {
        var deliveries = new ViewDeliveries();
        Dictionary<Viewer, List<CountChange>> changes = [];
        Dictionary<Viewer, Exception> failures = [];
        lock (_gate)
        {
            _timer!.Dispose();
            _timer = _topics.Count + _previewFeeds.Count > 0 ? SchedulePoll() : null;
            PreviewRound? round = null;
            foreach (var feed in _previewFeeds.Values)
                feed.Poll(round ??= new(source));

            foreach (var (topic, watched) in _topics)
            {
                if (source.FailureOf(topic) is { } failure) // The node has stopped, or the topic's shard is down for good.
                {
                    foreach (var viewer in watched.Delivered.Keys)
                        failures[viewer] = failure;
                }

                watched.CollectChanges(source.List(topic), changes);
            }

            foreach (var (viewer, counts) in changes)
                deliveries.Add(viewer, deliveries.Intern(new() { Counts = [.. counts] }));

            deliveries.Enqueue(); // Only queues the changes. Notify lets the viewers write to their clients, outside the lock.
        }

        deliveries.Notify();
        foreach (var (viewer, failure) in failures)
        {
            Remove(viewer);
            viewer.OnFailed(failure);
        }
    }

    /// <param name="PolledWith">The hidden keys at the last poll, or null. While unchanged, the count is adjusted, not redone.</param>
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
