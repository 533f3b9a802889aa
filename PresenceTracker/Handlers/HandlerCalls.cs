using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>
/// Calls one handler, and retries a call that throws on a webhook's <see cref="RetrySchedule"/>. Only the later events of the same key wait
/// for a retry, so that an event on which the handler always throws does not block a shard. Thread-safe.
/// </summary>
internal sealed class HandlerCalls(IPresenceHandler handler, TimeProvider time, ILogger logger) : IEventReceiver
{
    private readonly LogThrottle _traces = new(time);
    private readonly ReportedPresences _reported = new();
    private readonly ConcurrentDictionary<(string Topic, string Key), Retry> _retries = [];
    private long _deliveredCount;

    private enum Outcome
    {
        Delivered,
        Postponed,
        Dropped,
    }

    public long DeliveredCount => Volatile.Read(ref _deliveredCount);

    public string Name { get; } = ScopedHandler.TypeOf(handler).Name;

    /// <summary>Whether <see cref="RetryNow"/> has found an event on which the handler had thrown.</summary>
    public bool HadRetriesAtStop { get; private set; }

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Attempts each event of one shard that is due. If all must wait, pauses briefly, so that the caller can loop.</summary>
    public Task<BatchResult> HandleAsync(IReadOnlyList<HandlerEvent> events, CancellationToken cancellationToken) =>
        DeliverAsync(events, next => AttemptUnlessCanceledAsync(next, cancellationToken), cancellationToken);

    /// <summary>Ends every backoff, because the host stops and the next retry would come too late.</summary>
    public void RetryNow()
    {
        HadRetriesAtStop |= !_retries.IsEmpty;
        foreach (var (key, retry) in _retries)
            _retries.TryUpdate(key, retry with { Due = TimeSpan.MinValue }, retry);
    }

    public void Observe(TopicDiff diff) => _reported.Observe(diff);

    public Task<BatchResult> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken)
    {
        return DeliverAsync(events, ReportAsync, cancellationToken);

        async ValueTask<Outcome> ReportAsync(HandlerEvent next)
        {
            cancellationToken.ThrowIfCancellationRequested();
            next = next with { Change = _reported.Deliver(next.Change) };
            if (!isRetry)
                return await AttemptAsync(next, cancellationToken).ConfigureAwait(false);

            return await TryCallAsync(next, cancellationToken).ConfigureAwait(false) is null ? Outcome.Delivered : Outcome.Dropped;
        }
    }

    public async Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken)
    {
        var schedule = new RetrySchedule(time);
        for (var isFirst = !isRetry; ; isFirst = false)
        {
            try
            {
                await handler.ResetAsync(before, cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (Exception error) when (IsFailure(error, cancellationToken))
            {
                if (isFirst)
                    HandlerLog.ResetFailed(logger, error, Name);
            }

            if (isRetry || schedule.Next(isRejection: false) is not { } backoff)
                return false;

            await Task.Delay(RetrySchedule.WithJitter(backoff), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static bool IsFailure(Exception error, CancellationToken cancellationToken) =>
        error is not OperationCanceledException || !cancellationToken.IsCancellationRequested;

    private static (string Topic, string Key) KeyOf(HandlerEvent next) => (next.Change.Presence.Topic, next.Change.Presence.Key);

    private async Task<BatchResult> DeliverAsync(
        IReadOnlyList<HandlerEvent> events,
        Func<HandlerEvent, ValueTask<Outcome>> attempt,
        CancellationToken cancellationToken
    )
    {
        List<int> postponed = [];
        List<int> dropped = [];
        HashSet<(string, string)> waitingKeys = [];
        for (var index = 0; index < events.Count; index++)
        {
            var mustWait = waitingKeys.Count > 0 && waitingKeys.Contains(KeyOf(events[index]));
            var outcome = mustWait ? Outcome.Postponed : await attempt(events[index]).ConfigureAwait(false);
            if (outcome == Outcome.Dropped)
                dropped.Add(index);
            if (outcome == Outcome.Postponed)
                postponed.Add(index);
            if (outcome == Outcome.Postponed && !mustWait)
                waitingKeys.Add(KeyOf(events[index]));
        }

        if (events.Count > 0 && postponed.Count == events.Count)
            await Task.Delay(RetrySchedule.BackoffMin, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new BatchResult(postponed, dropped);
    }

    private async ValueTask<Outcome> AttemptUnlessCanceledAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        try
        {
            return await AttemptAsync(next, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return Outcome.Postponed;
        }
    }

    private async ValueTask<Outcome> AttemptAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        var key = KeyOf(next);
        if (_retries.TryGetValue(key, out var retry) && Now < retry.Due)
            return Outcome.Postponed;

        if (await TryCallAsync(next, cancellationToken).ConfigureAwait(false) is not { } error)
        {
            if (retry is not null)
                _retries.TryRemove(key, out _);
            return Outcome.Delivered;
        }

        var schedule = retry?.Schedule ?? new RetrySchedule(time);
        if (next.IsLastAttempt || schedule.Next(isRejection: false) is not { } backoff)
        {
            _retries.TryRemove(key, out _);
            Log(HandlerLog.EventDropped, next, error);
            return Outcome.Dropped;
        }

        if (retry is null)
            Log(HandlerLog.EventFailed, next, error);
        _retries[key] = new Retry(schedule, Now + RetrySchedule.WithJitter(backoff));
        return Outcome.Postponed;
    }

    /// <returns>What the handler has thrown; null on success.</returns>
    private async ValueTask<Exception?> TryCallAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        try
        {
            await handler.HandleAsync(next.Change, next.Key, cancellationToken).ConfigureAwait(false);
            Interlocked.Increment(ref _deliveredCount);
            return null;
        }
        catch (Exception error) when (IsFailure(error, cancellationToken))
        {
            return error;
        }
    }

    private void Log(Action<ILogger, Exception?, string, PresenceEventKind, string, string> write, HandlerEvent next, Exception error)
    {
        // A database outage fails thousands of events. Each is logged, but only a few with a stack trace.
        var trace = _traces.ShouldLog($"{error.GetType()}") ? error : null;
        write(logger, trace, Name, next.Change.Kind, LogText.Escape($"{next.Change.Presence}"), LogText.Escape(error.Message));
    }

    /// <summary>The state of a key whose oldest event has failed.</summary>
    private sealed record Retry(RetrySchedule Schedule, TimeSpan Due);
}
