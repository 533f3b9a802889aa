using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>
/// A live query for which the server sends only what you display. It stays open across reconnects until you dispose it. Thread-safe.
/// </summary>
/// <remarks>
/// The view keeps its data while the client is disconnected, and if the server rejects a change of the query. It is emptied if the server
/// closes it or does not reopen it, for example after a ban. The client then retries, as <see cref="Status"/> shows.
/// </remarks>
public abstract class HubView : IDisposable
{
    private readonly ObservableStatus<PresenceSubscriptionStatus, HubException> _status;
    private Action? _changed;
    private TaskCompletionSource? _activated;
    private bool _isChangedQueued;
    private bool _hasLoaded;
    private bool _isDisposed;

    private protected HubView(Reconciler reconciler)
    {
        Reconciler = reconciler;
        _status = new(Loop.Events, () => StatusChanged);
    }

    /// <summary>
    /// Raised when the first data has arrived, and when it changes. If a handler is slow, several changes are merged. If you add a handler
    /// after the data has arrived, the event is raised again, so the handler cannot miss it.
    /// </summary>
    public event Action? Changed
    {
        add =>
            Loop.Post(() =>
            {
                _changed += value;
                if (_hasLoaded)
                    RaiseChanged();
            });
        remove => Loop.Post(() => _changed -= value);
    }

    /// <summary>Raised when <see cref="Status"/> or <see cref="Error"/> changes.</summary>
    public event Action<PresenceSubscriptionStatus>? StatusChanged;

    /// <summary>Whether the result of the latest query is up to date, awaited or rejected.</summary>
    public PresenceSubscriptionStatus Status => Loop.Read(() => _status.Status);

    /// <summary>The server's error while <see cref="Status"/> is <c>Retrying</c> or <c>Failed</c>; otherwise null.</summary>
    public HubException? Error => Loop.Read(() => _status.Error);

    /// <summary>Whether the view has no data yet, and is waiting for it. False during a reconnect or a change of the query.</summary>
    public bool IsLoading => Loop.Read(() => !_hasLoaded && _status.Status == PresenceSubscriptionStatus.Pending);

    /// <summary>Whether the data comes from the server, as opposed to being empty because the view is loading or was rejected.</summary>
    internal bool HasLoaded => Loop.Read(() => _hasLoaded);

    private protected Reconciler Reconciler { get; }

    private protected ClientLoop Loop => Reconciler.Loop;

    private protected abstract IEnumerable<ViewPart> Parts { get; }

    /// <summary>
    /// Waits until the view has the result of its latest query. Waits for a connection if there is none. A view without keys or topics
    /// completes immediately.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting; the view stays open.</param>
    /// <exception cref="HubException">The view has an <see cref="Error"/>. It stays open.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled, or the view or the client was disposed.</exception>
    public Task WaitUntilActiveAsync(CancellationToken cancellationToken = default)
    {
        lock (Loop.Gate)
        {
            var activated = _activated ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            CompleteWaitUnlessPending();
            return activated.Task.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Closes and empties the view. It raises no more events, except for the change of its status.</summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Loop.Post(() =>
        {
            if (_isDisposed)
                return;

            _isDisposed = true;
            Reconciler.Views.OpenViews.Remove(this);
            Unsubscribe();
            Refresh();
        });
    }

    /// <summary>Combines the data and status of the parts: the page, keys or topics that the query names. Called under the lock.</summary>
    internal void Refresh()
    {
        var (isEmpty, isActive, hasAnyData, hasAnyResult) = (true, true, false, false);
        Retry? failure = null;
        foreach (var part in Parts)
        {
            isEmpty = false;
            hasAnyData |= part.HasData;
            hasAnyResult |= part.HasResult;

            // Views share subscriptions to the server, so an error concerns this view only if its own part lacks an up-to-date result.
            if (part.HasResult && part.IsActive)
                continue;

            isActive = false;
            if (part.Retry.ReportedError is not null)
                failure ??= part.Retry;
        }

        // HasResult is for the current query; HasData may be for an earlier one. A view stays loaded unless an error left it no data.
        var hadLoaded = _hasLoaded;
        _hasLoaded = isEmpty || hasAnyResult || (hadLoaded && (hasAnyData || failure is null));
        if (ReadData() || _hasLoaded != hadLoaded)
            RaiseChanged();

        var status =
            _isDisposed ? PresenceSubscriptionStatus.Ended
            : isEmpty ? PresenceSubscriptionStatus.Idle
            : isActive ? PresenceSubscriptionStatus.Active
            : failure?.Status ?? PresenceSubscriptionStatus.Pending;
        _status.Set(status, failure?.ReportedError);
        CompleteWaitUnlessPending();
    }

    /// <summary>Copies the data of the subscriptions into the view's properties.</summary>
    /// <returns>Whether they have changed.</returns>
    private protected abstract bool ReadData();

    private protected abstract void Unsubscribe();

    /// <param name="query">Already validated, so that the application's collections are not enumerated under the lock.</param>
    private protected void ChangeQuery<TQuery>(TQuery query, Action<TQuery> apply) =>
        Loop.Run(() =>
        {
            if (_isDisposed || Reconciler.Connector.IsDisposed)
                throw new ObjectDisposedException(Reconciler.Connector.IsDisposed ? nameof(PresenceHubClient) : GetType().Name);

            Reconciler.Views.OpenViews.Add(this);
            apply(query);
            Refresh();
            return true;
        });

    private void CompleteWaitUnlessPending()
    {
        if (_activated is not { } activated || _status.Status == PresenceSubscriptionStatus.Pending)
            return;

        _activated = null;
        if (_isDisposed)
            activated.TrySetCanceled();
        else if (_status.Error is { } error)
            activated.SetException(error);
        else
            activated.SetResult();
    }

    private void RaiseChanged()
    {
        if (_isChangedQueued || _changed is null)
            return;

        _isChangedQueued = true;
        Loop.Events.Enqueue(() =>
        {
            Action? handlers;
            lock (Loop.Gate)
                (handlers, _isChangedQueued) = (_isDisposed ? null : _changed, false);
            Loop.Events.Invoke(handlers, handler => handler());
        });
    }
}
