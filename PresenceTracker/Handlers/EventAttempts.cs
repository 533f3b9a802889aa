using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

internal enum EventOutcome
{
    Delivered,

    /// <summary>The event must be offered again.</summary>
    Postponed,

    Dropped,
}

/// <summary>An event that is being delivered to a handler.</summary>
internal sealed class PendingEvent(HandlerEvent next)
{
    public HandlerEvent Event => next;

    /// <summary>The latest value of <see cref="HandlerEvent.MayBeDropped"/>.</summary>
    public bool MayBeDropped { get; set; } = next.MayBeDropped;

    public Task<EventOutcome> Outcome { get; set; } = null!;

    /// <summary>Whether both describe the same change. An event is copied for each batch.</summary>
    public bool IsFor(HandlerEvent other) => next.Change.Kind == other.Change.Kind && next.Change.Presence == other.Change.Presence;
}

/// <summary>Calls one handler, and retries a call that throws in the background, on a <see cref="RetrySchedule"/>. Thread-safe.</summary>
internal sealed class EventAttempts(IPresenceHandler handler, string name, HandlerHealth health, TimeProvider time, ILogger logger)
{
    // Few enough to leave most of a connection pool to other events.
    private const int ConcurrentRetriesMax = 32;

    // An event keeps failing if this many calls have thrown.
    private const int RepeatedFailures = 3;

    // Limits the calls to a database that is down to a few hundred per second.
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    private readonly LogThrottle _traces = new(time);

    // Neither is disposed, because neither has a timer or a wait handle.
    private readonly SemaphoreSlim _retries = new(ConcurrentRetriesMax);
    private readonly CancellationTokenSource _backoffs = new();
    private long _deliveredCount;
    private int _firstCalls;
    private int _failingEvents;

    public long DeliveredCount => Volatile.Read(ref _deliveredCount);

    /// <summary>The number of running calls that are not retries.</summary>
    public int FirstCalls => Volatile.Read(ref _firstCalls);

    public bool IsRetrying => Volatile.Read(ref _failingEvents) > 0;

    // Only one backoff of each event is cut short, so that a stop does not retry in a tight loop.
    private CancellationToken EarlyEnd => _backoffs.IsCancellationRequested ? CancellationToken.None : _backoffs.Token;

    public static bool IsFailure(Exception error, CancellationToken cancellationToken) =>
        error is not OperationCanceledException || !cancellationToken.IsCancellationRequested;

    /// <summary>Ends the current backoff of each failing event.</summary>
    public void RetryNow() => _backoffs.Cancel();

    /// <summary>Makes one call. Never fails.</summary>
    /// <returns>What the handler has thrown; null on success.</returns>
    public async ValueTask<Exception?> CallAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        var call = health.BeginCall();
        try
        {
            await handler.HandleAsync(next.Change, next.Key, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            return error;
        }

        Interlocked.Increment(ref _deliveredCount);
        health.OnSuccess(call, next);
        return null;
    }

    /// <summary>Follows an event's first call, and retries the event if that fails.</summary>
    public PendingEvent Follow(HandlerEvent next, Task<Exception?> firstCall, CancellationToken cancellationToken)
    {
        var pending = new PendingEvent(next);
        pending.Outcome = CompleteAsync(pending, firstCall, cancellationToken);
        return pending;
    }

    private async Task<EventOutcome> CompleteAsync(PendingEvent pending, Task<Exception?> firstCall, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _firstCalls);
        var error = await firstCall.ConfigureAwait(false);
        Interlocked.Decrement(ref _firstCalls);
        if (error is null)
            return EventOutcome.Delivered;
        if (!IsFailure(error, cancellationToken))
            return EventOutcome.Postponed;
        if (pending.Event.IsLastAttempt)
            return Drop(pending.Event, error);

        Log(HandlerLog.EventFailed, pending.Event, error);
        Interlocked.Increment(ref _failingEvents);
        try
        {
            return await RetryAsync(pending, error, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return EventOutcome.Postponed;
        }
        finally
        {
            if (Interlocked.Decrement(ref _failingEvents) == 0)
                health.EndOutage();
        }
    }

    private async Task<EventOutcome> RetryAsync(PendingEvent pending, Exception error, CancellationToken cancellationToken)
    {
        var next = pending.Event;
        var schedule = new RetrySchedule(time);
        var firstFailure = health.LastCall;
        var early = EarlyEnd;
        var failures = 1;
        var failuresWhileWorking = 0;
        while (schedule.Next(isRejection: false) is { } backoff)
        {
            await BackOffAsync(backoff, early, cancellationToken).ConfigureAwait(false);
            early = EarlyEnd;
            var isWorking = health.HasWorkedSince(firstFailure, next);
            if (await TryAgainAsync(next, cancellationToken).ConfigureAwait(false) is not { } again)
                return EventOutcome.Delivered;

            error = again;
            failures++;
            if (isWorking)
                failuresWhileWorking++;
            if (failuresWhileWorking >= RepeatedFailures && pending.MayBeDropped)
                break;
            if (failures >= RepeatedFailures && !health.HasWorkedSince(firstFailure, next))
                health.BeginOutage();
        }

        return Drop(next, error);
    }

    private async Task BackOffAsync(TimeSpan backoff, CancellationToken early, CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(early, cancellationToken);
        await Task.Delay(RetrySchedule.WithJitter(backoff), time, ended.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
    }

    private async Task<Exception?> TryAgainAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        await _retries.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var error = await CallAsync(next, cancellationToken).ConfigureAwait(false);
            if (error is not null)
                await Task.Delay(PauseAfterFailure, time, cancellationToken).ConfigureAwait(false);
            return error;
        }
        finally
        {
            _retries.Release();
        }
    }

    private EventOutcome Drop(HandlerEvent next, Exception error)
    {
        // A client can send any number of events behind the one whose loss has been logged.
        if (!next.IsLastAttempt || _traces.ShouldLog(nameof(HandlerLog.EventDropped)))
            Log(HandlerLog.EventDropped, next, error);
        return EventOutcome.Dropped;
    }

    private void Log(Action<ILogger, Exception?, string, PresenceEventKind, string, string> write, HandlerEvent next, Exception error)
    {
        // A database outage fails thousands of events. Each is logged, but only a few with a stack trace.
        var trace = _traces.ShouldLog($"{error.GetType()}") ? error : null;
        write(logger, trace, name, next.Change.Kind, LogText.Escape($"{next.Change.Presence}"), LogText.Escape(error.Message));
    }
}
