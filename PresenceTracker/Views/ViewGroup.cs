using System.Threading.Channels;
using PresenceTracker.Views.Search;

namespace PresenceTracker.Views;

/// <summary>
/// One loop that sends a topic's changes to viewers (subscribers to a live query) of one kind: selected keys, or pages or searches with the
/// same sort order. It reads only the latest state, so nothing queues up while it sorts. After a costly delivery it pauses, to batch the
/// next changes. The total counts of pages are updated separately, on a timer. Thread-safe.
/// </summary>
/// <remarks>
/// The group advances from the state it last delivered to the one its subscription last observed. A new or refreshed viewer gets the newest
/// known state, which can be later than both. It is then ahead (<c>StateAhead</c>), and gets no changes until the group has caught up.
/// </remarks>
internal sealed class ViewGroup(ViewGroupKey key, ViewSource source)
{
    // About the resolution of the system timer.
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(2);

    private readonly TaskCompletionSource _subscribed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _signals = Channel.CreateBounded<bool>(1);

    // Used only by the loop.
    private readonly IViewerIndex _index = key switch
    {
        { Kind: ViewKind.Keys } => new KeysViewerIndex(),
        { IsSearch: true } => new SearchViewerIndex(source, key.Index),
        _ => new PageViewerIndex(source, key.Index),
    };
    private readonly HashSet<Viewer> _viewersAhead = [];
    private TopicView? _deliveredState;
    private TopicView? _newestState;

    private readonly Lock _gate = new();
    private readonly HashSet<Viewer> _viewers = [];
    private HashSet<Viewer>? _toRefresh;
    private TopicView? _observedState;
    private volatile Exception? _failure;
    private volatile bool _isPaused;
    private volatile bool _areTotalsStale;
    private bool _isRecountDue;

    public ViewGroupKey Key { get; } = key;

    public Task Subscribed => _subscribed.Task;

    public bool HasFailed => _failure is not null;

    public static ViewGroup Start(ViewGroupKey key, ViewSource source)
    {
        var group = new ViewGroup(key, source);

        // The loop outlives its first viewer, so it must not keep that viewer's execution context.
        using (ExecutionContext.SuppressFlow())
            source.Background.Observe(nameof(ViewGroup), Task.Run(group.RunAsync));
        return group;
    }

    public void Stop() => _signals.Writer.TryComplete();

    /// <summary>
    /// Call it when a viewer has started or closed, or its hidden keys (users who must appear offline to it) have changed. The loop then
    /// recomputes or removes that viewer, even during a pause.
    /// </summary>
    public void Refresh(Viewer viewer)
    {
        lock (_gate)
        {
            (_toRefresh ??= []).Add(viewer);
            _ = viewer.IsClosed ? _viewers.Remove(viewer) : _viewers.Add(viewer);
        }

        if (_failure is { } failure && !viewer.IsClosed)
            viewer.OnFailed(failure);
        Signal();
    }

    /// <summary>Does not block. States can be skipped, and one that is older than the previous state is ignored.</summary>
    public void OnState(TopicView state)
    {
        lock (_gate)
            _observedState = Newer(_observedState, state);
        Signal();
    }

    public void OnFailed(Exception cause)
    {
        Viewer[] viewers;
        lock (_gate)
            (_failure, viewers) = (cause, [.. _viewers]);

        Stop();
        _subscribed.TrySetException(cause);
        Array.ForEach(viewers, viewer => viewer.OnFailed(cause));
    }

    private static TopicView Newer(TopicView? known, TopicView state) => known?.Version >= state.Version ? known : state;

    private void Signal() => _signals.Writer.TryWrite(true);

    private async Task RunAsync()
    {
        try
        {
            await using var subscription = (await source.FollowAsync(Key.Topic, this).ConfigureAwait(false)).ConfigureAwait(false);
            using var retained = Key.IsSearch
                ? source.WordIndexes.Retain(Key.Topic, Key.Index)
                : source.SortIndexes.Retain(Key.Topic, Key.Index);
            using var countTimer = _index is PageViewerIndex ? source.StartCountTimer(OnCountTimer, repeats: true) : null;
            _subscribed.TrySetResult();
            await foreach (var _ in _signals.Reader.ReadAllAsync().ConfigureAwait(false))
                await StepAsync().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            OnFailed(failure);
            throw;
        }
    }

    private async Task StepAsync()
    {
        // Taken together, so that a viewer's new hidden keys apply before any state that was observed after them.
        TopicView observed;
        HashSet<Viewer>? toRefresh;
        lock (_gate)
        {
            if (_observedState is null)
                return;

            (observed, toRefresh, _toRefresh) = (_observedState, _toRefresh, null);
        }

        _deliveredState ??= observed;
        _newestState = Newer(_newestState, observed);
        _areTotalsStale |= toRefresh is not null || observed != _deliveredState;
        if (toRefresh is not null)
            await RefreshAsync(toRefresh).ConfigureAwait(false);
        if (observed != _deliveredState && !_isPaused)
            await AdvanceAsync(observed).ConfigureAwait(false);
        if (Interlocked.Exchange(ref _isRecountDue, false) && _index is PageViewerIndex pages)
            await RecountAsync(pages).ConfigureAwait(false);
    }

    private void OnCountTimer()
    {
        if (!_areTotalsStale)
            return;

        Volatile.Write(ref _isRecountDue, true);
        Signal();
    }

    private async Task RecountAsync(PageViewerIndex pages)
    {
        _areTotalsStale = false;
        var deliveries = new ViewDeliveries();
        await pages.RecountAsync(_newestState!, deliveries).ConfigureAwait(false);
        await DeliverAsync(deliveries).ConfigureAwait(false);
    }

    private async Task RefreshAsync(HashSet<Viewer> viewers)
    {
        foreach (var closed in viewers.Where(viewer => viewer.IsClosed))
        {
            _index.Remove(closed);
            _viewersAhead.Remove(closed);
        }

        if (viewers.Where(viewer => !viewer.IsClosed).ToArray() is not { Length: > 0 } open)
            return;

        // Prefer the tracker's list, so that a client that has just joined sees itself. An empty list has no reliable version.
        if (source.List(Key.Topic) is { MetaCount: > 0 } listed)
            _newestState = Newer(_newestState, listed);

        var deliveries = new ViewDeliveries();
        await _index.RefreshAsync(open, _deliveredState!, _newestState!, deliveries).ConfigureAwait(false);
        if (_newestState!.Version > _deliveredState!.Version)
        {
            _viewersAhead.UnionWith(open);
            Array.ForEach(open, viewer => viewer.StateAhead = _newestState);
        }

        await DeliverAsync(deliveries).ConfigureAwait(false);
    }

    private async Task AdvanceAsync(TopicView state)
    {
        var deliveries = new ViewDeliveries();
        await _index.AdvanceAsync(_deliveredState!, state, deliveries).ConfigureAwait(false);

        Viewer[] caughtUp = [.. _viewersAhead.Where(viewer => viewer.StateAhead!.Version <= state.Version)];
        await _index.RefreshAsync(caughtUp, _deliveredState!, state, deliveries).ConfigureAwait(false);
        _viewersAhead.ExceptWith(caughtUp);
        Array.ForEach(caughtUp, viewer => viewer.StateAhead = null);
        _deliveredState = state;

        if (source.PauseAfter(deliveries.Cost) is var pause && pause >= PauseMin)
            source.Background.Observe(nameof(ViewGroup), PauseAsync(pause));
        await DeliverAsync(deliveries).ConfigureAwait(false);
    }

    private async Task PauseAsync(TimeSpan duration)
    {
        _isPaused = true;
        await Task.Delay(duration, source.Time).ConfigureAwait(false);
        _isPaused = false;
        Signal();
    }

    private async Task DeliverAsync(ViewDeliveries deliveries)
    {
        if (source.EnrichAsync is { } enrich)
            deliveries.SetFields(await enrich(Key.Topic, deliveries.DeliveredKeys).ConfigureAwait(false));
        deliveries.Enqueue();
        deliveries.Notify();
    }
}

internal readonly record struct ViewGroupKey(string Topic, ViewKind Kind, IndexDefinition Index, bool IsSearch);
