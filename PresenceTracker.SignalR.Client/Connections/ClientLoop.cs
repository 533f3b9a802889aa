namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Runs every change to a client's state under one lock: public calls, server events, replies and timers. It has no thread of its own, so
/// a test that supplies the clock and the random numbers gets the same run every time.
/// </summary>
internal sealed class ClientLoop(TimeProvider time, Random random, EventQueue events)
{
    private readonly Queue<Action> _posted = [];
    private readonly long _createdAt = time.GetTimestamp();
    private int _depth;

    /// <summary>Raised under the lock after each change.</summary>
    public event Action? Changed;

    /// <summary>Take this lock directly only for work that cannot make a hub call necessary.</summary>
    public Lock Gate { get; } = new();

    public EventQueue Events => events;

    public TimeProvider Time => time;

    /// <summary>The monotonic time since the client was created.</summary>
    public TimeSpan Now => time.GetElapsedTime(_createdAt);

    public TimeSpan Backoff(int failures) => RetryDelay.Of(failures, random.NextDouble());

    /// <summary>Reads state between changes, so that an event handler never sees the change that raised it half applied.</summary>
    public T Read<T>(Func<T> read)
    {
        lock (Gate)
            return read();
    }

    /// <summary>Applies a change immediately. Its exceptions reach the caller.</summary>
    public T Run<T>(Func<T> change)
    {
        lock (Gate)
        {
            _depth++;
            try
            {
                return change();
            }
            finally
            {
                if (_depth == 1)
                    Drain();
                _depth--;
            }
        }
    }

    /// <summary>Applies a change immediately or, if called from within another change, right after that one.</summary>
    public void Post(Action change) =>
        Run(() =>
        {
            _posted.Enqueue(change);
            return true;
        });

    /// <summary>Applies a change after a delay, unless the result is disposed first. The caller must hold the lock.</summary>
    public IDisposable After(TimeSpan delay, Action change)
    {
        var scheduled = new ScheduledChange(change);
        scheduled.Timer = time.CreateTimer(_ => Post(scheduled.Apply), null, delay, Timeout.InfiniteTimeSpan);
        return scheduled;
    }

    /// <summary>Applies a change when the task completes. The change receives the task's exception, or null if it succeeded.</summary>
    public void When(Task task, Action<Exception?> change) =>
        _ = task.ContinueWith(
            _ => Post(() => change(task.IsCanceled ? new TaskCanceledException(task) : task.Exception?.InnerException)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );

    /// <summary>Stops waiting for the task after a timeout, and then passes a <see cref="TimeoutException"/> to the change.</summary>
    /// <param name="subject">What is waited for, as the start of the exception's message.</param>
    public void When(Task task, TimeSpan timeout, string subject, Action<Exception?> change)
    {
        var hasTimedOut = false;
        var timer = After(timeout, () =>
        {
            hasTimedOut = true;
            change(new TimeoutException($"{subject} did not respond within {timeout.TotalSeconds} s."));
        });
        When(task, error =>
        {
            timer.Dispose();
            if (!hasTimedOut)
                change(error);
        });
    }

    private void Drain()
    {
        do
        {
            while (_posted.TryDequeue(out var change))
                ApplyOrReport(change);
            ApplyOrReport(Changed);
        } while (_posted.Count > 0);
    }

    // A malformed reply of a custom hub can cause an exception, which would end the process on a timer's thread.
    private void ApplyOrReport(Action? change)
    {
        try
        {
            change?.Invoke();
        }
        catch (Exception error)
        {
            events.Report(error);
        }
    }

    /// <summary>Unlike a plain timer, it never fires after it has been disposed.</summary>
    private sealed class ScheduledChange(Action change) : IDisposable
    {
        private Action? _change = change;

        public ITimer? Timer { get; set; }

        public void Apply() => _change?.Invoke();

        public void Dispose()
        {
            _change = null;
            Timer?.Dispose();
        }
    }
}
