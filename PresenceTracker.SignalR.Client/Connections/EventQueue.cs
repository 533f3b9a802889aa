using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Calls the application's event handlers one at a time and in order, outside the client's lock. Thread-safe.</summary>
/// <param name="context">Where handlers run; null for the thread pool.</param>
/// <param name="handlerFailed">Returns the current handlers of the event that reports the exceptions of other handlers.</param>
internal sealed class EventQueue(SynchronizationContext? context, ILogger? logger, Func<Action<Exception>?> handlerFailed)
{
    /// <summary>From this many waiting events on, messages are dropped, and other events are merged.</summary>
    public const int BacklogMax = 10_000;

    private readonly SynchronizationContext _context = context ?? new SynchronizationContext();
    private readonly Lock _gate = new();
    private List<(Action Raise, object? MergeKey)> _waiting = [];
    private int _backlog;
    private bool _isScheduled;

    public bool IsFull => Volatile.Read(ref _backlog) >= BacklogMax;

    /// <param name="mergeKey">If the queue is full, the event replaces the last waiting one that has the same key.</param>
    public void Enqueue(Action raise, object? mergeKey = null)
    {
        lock (_gate)
        {
            var replaced = IsFull && mergeKey is not null ? _waiting.FindLastIndex(other => mergeKey.Equals(other.MergeKey)) : -1;
            if (replaced >= 0)
                _waiting.RemoveAt(replaced);
            else
                Interlocked.Increment(ref _backlog);

            _waiting.Add((raise, mergeKey));
            if (_isScheduled)
                return;
            _isScheduled = true;
        }

        Schedule();
    }

    /// <summary>Calls each handler, even if an earlier one throws. Use it within an action passed to <see cref="Enqueue"/>.</summary>
    public void Invoke<THandler>(THandler? handlers, Action<THandler> invoke)
        where THandler : Delegate
    {
        foreach (var handler in handlers?.GetInvocationList() ?? [])
        {
            try
            {
                invoke((THandler)handler);
            }
            catch (Exception error)
            {
                OnHandlerFailed(error);
            }
        }
    }

    /// <summary>Queues a log message like an event, because the logger is the application's code too.</summary>
    public void Log(Action<ILogger> write)
    {
        if (logger is not null)
            Enqueue(() => write(logger), mergeKey: logger);
    }

    public void Report(Exception error) => Enqueue(() => OnHandlerFailed(error));

    private static void ReportAsUnobserved(Exception error) => _ = Task.FromException(error);

    private void OnHandlerFailed(Exception error)
    {
        try
        {
            if (handlerFailed() is null)
                logger?.HandlerFailed(error);
            (handlerFailed() ?? ReportAsUnobserved)(error);
        }
        catch (Exception secondError)
        {
            ReportAsUnobserved(secondError);
        }
    }

    private void Schedule()
    {
        try
        {
            _context.Post(_ => RaiseBatch(), null);
        }
        catch (Exception error)
        {
            // The context of a closed window throws. The next event tries again.
            lock (_gate)
                _isScheduled = false;
            ReportAsUnobserved(error);
        }
    }

    // One batch per post, so that a busy room cannot keep a UI thread from rendering.
    private void RaiseBatch()
    {
        List<(Action Raise, object? MergeKey)> batch;
        lock (_gate)
            (batch, _waiting) = (_waiting, []);

        foreach (var (raise, _) in batch)
        {
            Interlocked.Decrement(ref _backlog);
            Invoke(raise, static action => action());
        }

        lock (_gate)
        {
            _isScheduled = _waiting.Count > 0;
            if (!_isScheduled)
                return;
        }

        Schedule();
    }
}
