namespace PresenceTracker.Views;

/// <summary>
/// Serves the counts views with a preview. One timer polls them all together, so that they share a <see cref="PreviewRound"/>. Thread-safe.
/// </summary>
internal sealed class PreviewPoller(ViewSource source)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Viewer, PreviewFeed> _feeds = [];
    private ITimer? _timer;

    /// <summary>Starts a view, or applies a change of its hidden keys.</summary>
    public void Refresh(Viewer viewer)
    {
        PreviewFeed? feed;
        lock (_gate)
        {
            if (viewer.IsClosed)
                return;

            if (!_feeds.TryGetValue(viewer, out feed))
                _feeds[viewer] = feed = PreviewFeed.Start(viewer, source);
            _timer ??= source.StartCountTimer(Poll);
        }

        feed.Poll(new PreviewRound(source));
    }

    public void Remove(Viewer viewer)
    {
        lock (_gate)
        {
            if (!_feeds.Remove(viewer, out var feed))
                return;

            feed.Stop();
            if (_feeds.Count == 0)
            {
                _timer!.Dispose();
                _timer = null;
            }
        }
    }

    private void Poll()
    {
        var round = new PreviewRound(source);
        lock (_gate)
        {
            foreach (var feed in _feeds.Values)
                feed.Poll(round);
        }
    }
}
