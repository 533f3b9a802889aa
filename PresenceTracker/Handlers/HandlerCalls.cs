using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>
/// Passes batches of events to one handler, in any scope. An event whose call is slow or fails continues in the background, and counts as
/// postponed until a later batch collects its outcome. Only the later events of the same key wait for it. Thread-safe.
/// </summary>
internal sealed class HandlerCalls : IEventReceiver
{
    // Beyond this many slow calls, further events wait for one to end.
    private const int ConcurrentCallsMax = 4_096;

    private static readonly TimeSpan PauseIfAllWait = TimeSpan.FromMilliseconds(250);

    private readonly IPresenceHandler _handler;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly HandlerHealth _health;
    private readonly EventAttempts _attempts;
    private readonly CallPace _pace;
    private readonly ReportedPresences _reported = new();
    private readonly ConcurrentDictionary<(string Topic, string Key), PendingEvent> _pending = [];

    // The states that were delivered after their batch had returned, and that the reporter will therefore send again.
    private readonly ConditionalWeakTable<Presence, StrongBox<PresenceEventKind>> _lateStates = [];

    public HandlerCalls(IPresenceHandler handler, Tracker tracker, ILogger logger)
        : this(handler, ScopedHandler.TypeOf(handler).Name, tracker.SystemClock, tracker.HandlerOutages, logger) { }

    public HandlerCalls(IPresenceHandler handler, string name, TimeProvider time, HandlerOutages outages, ILogger logger)
    {
        _handler = handler;
        _time = time;
        _logger = logger;
        Name = name;
        _pace = new CallPace(_time);
        _health = new HandlerHealth(name, outages, logger);
        _attempts = new EventAttempts(handler, name, _health, time, logger);
    }

    public long DeliveredCount => _attempts.DeliveredCount;

    public string Name { get; }

    /// <summary>Whether <see cref="RetryNow"/> has found an event on which the handler had thrown.</summary>
    public bool HadRetriesAtStop { get; private set; }

    /// <summary>Completes when the calls and retries that are in the background now have ended.</summary>
    public Task BackgroundCalls => Task.WhenAll(_pending.Values.Select(pending => pending.Outcome));

    /// <summary>Whether an event of the same key is in the background, or has ended there and has yet to be offered again.</summary>
    public bool IsPending(HandlerEvent next) => _pending.ContainsKey(KeyOf(next));

    /// <summary>Notes that the receiver has accepted the event without a call, which shows that it has no outage.</summary>
    public void OnDelivered(HandlerEvent next) => _health.OnSuccess(_health.BeginCall(), next);

    /// <summary>Offers the events of one shard. If none is new or done, pauses briefly, so that the caller can loop.</summary>
    public Task<BatchResult> HandleAsync(IReadOnlyList<HandlerEvent> events, CancellationToken cancellationToken) =>
        HandleAsync(events, mayPause: true, cancellationToken);

    /// <param name="mayPause">False if the caller has made progress with other events.</param>
    public async Task<BatchResult> HandleAsync(IReadOnlyList<HandlerEvent> events, bool mayPause, CancellationToken cancellationToken)
    {
        List<int> postponed = [];
        List<int> dropped = [];
        HashSet<(string, string)> waitingKeys = [];
        var hasNewKey = false;
        for (var index = 0; index < events.Count; index++)
        {
            var next = events[index];
            var mustWait = waitingKeys.Count > 0 && waitingKeys.Contains(KeyOf(next));
            var wasPending = IsPending(next);
            var outcome = mustWait ? EventOutcome.Postponed : await OfferAsync(next, cancellationToken).ConfigureAwait(false);
            if (outcome == EventOutcome.Dropped)
                dropped.Add(index);
            if (outcome != EventOutcome.Postponed)
                continue;

            postponed.Add(index);
            waitingKeys.Add(KeyOf(next));
            hasNewKey |= !wasPending && IsPending(next);
        }

        if (mayPause && events.Count > 0 && postponed.Count == events.Count && !hasNewKey)
            await Task.Delay(PauseIfAllWait, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new BatchResult(postponed, dropped);
    }

    /// <summary>Ends every backoff, because the host stops and the next retry would come too late.</summary>
    public void RetryNow()
    {
        HadRetriesAtStop |= _attempts.IsRetrying;
        _attempts.RetryNow();
    }

    public void Observe(TopicDiff diff) => _reported.Observe(diff);

    public async Task<BatchResult> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken)
    {
        List<HandlerEvent> reported = [.. events.Select(next => next with { Change = _reported.Deliver(next.Change) })];
        var sent = isRetry ? SendStatesAsync(reported, cancellationToken) : HandleAsync(reported, cancellationToken);
        var result = await sent.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return result;
    }

    public async Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken)
    {
        var schedule = new RetrySchedule(_time);
        for (var isFirst = !isRetry; ; isFirst = false)
        {
            try
            {
                await _handler.ResetAsync(before, cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (Exception error) when (EventAttempts.IsFailure(error, cancellationToken))
            {
                if (isFirst)
                    HandlerLog.ResetFailed(_logger, error, Name);
            }

            if (isRetry || schedule.Next(isRejection: false) is not { } backoff)
                return false;

            await Task.Delay(RetrySchedule.WithJitter(backoff), _time, cancellationToken).ConfigureAwait(false);
        }
    }

    private static (string Topic, string Key) KeyOf(HandlerEvent next) => (next.Change.Presence.Topic, next.Change.Presence.Key);

    /// <summary>Collects the outcome of an event that was postponed, or makes the first call for a new one.</summary>
    private async ValueTask<EventOutcome> OfferAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        if (_pending.TryGetValue(KeyOf(next), out var earlier))
        {
            earlier.MayBeDropped = next.MayBeDropped;
            if (!earlier.Outcome.IsCompleted)
                return EventOutcome.Postponed;

            _pending.TryRemove(KeyOf(next), out _);
            var outcome = await earlier.Outcome.ConfigureAwait(false);
            if (earlier.IsFor(next) && outcome != EventOutcome.Postponed)
                return outcome;
        }

        if (cancellationToken.IsCancellationRequested || _attempts.FirstCalls >= ConcurrentCallsMax)
            return EventOutcome.Postponed;

        var began = _time.GetTimestamp();
        var started = _attempts.CallAsync(next, cancellationToken);
        if (started is { IsCompleted: true, Result: null })
            return EventOutcome.Delivered;

        var call = started.AsTask();
        await _pace.WaitAsync(call).ConfigureAwait(false);
        if (call is { IsCompleted: true, Result: null })
            return EventOutcome.Delivered;
        if (call.IsCompleted)
            _pace.AddLostTime(_time.GetElapsedTime(began));

        var pending = _attempts.Follow(next, call, cancellationToken);
        if (pending.Outcome is { IsCompleted: true, Result: EventOutcome.Dropped })
            return EventOutcome.Dropped;

        _pending[KeyOf(next)] = pending;
        return EventOutcome.Postponed;
    }

    /// <summary>Gives the current states of dropped keys one attempt each. A key whose calls are slow counts as dropped again.</summary>
    private async Task<BatchResult> SendStatesAsync(List<HandlerEvent> events, CancellationToken cancellationToken)
    {
        var keys = Enumerable.Range(0, events.Count).GroupBy(index => KeyOf(events[index])).ToList();
        var sends = keys.ConvertAll(key => StartState([.. key.Select(index => events[index])], cancellationToken));
        await ((Task)Task.WhenAll(sends))
            .WaitAsync(CallPace.DelayMax, _time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        List<int> dropped = [];
        foreach (var (key, send) in keys.Zip(sends))
        {
            if (send is not { IsCompleted: true, Result: EventOutcome.Delivered })
            {
                dropped.AddRange(key);
                continue;
            }

            foreach (var index in key)
                _lateStates.Remove(events[index].Change.Presence);
        }

        return new BatchResult(Postponed: [], dropped);
    }

    private Task<EventOutcome> StartState(List<HandlerEvent> state, CancellationToken cancellationToken)
    {
        // The key's own event is still under way, and a handler gets one call at a time for a key.
        var key = KeyOf(state[0]);
        if (_pending.ContainsKey(key))
            return Task.FromResult(EventOutcome.Dropped);

        var ended = new TaskCompletionSource<EventOutcome>();
        _pending[key] = new PendingEvent(state[0]) { Outcome = ended.Task };
        return SendAsync();

        async Task<EventOutcome> SendAsync()
        {
            var outcome = EventOutcome.Delivered;
            foreach (var next in state.Where(next => !WasDeliveredLate(next.Change)))
            {
                if (await _attempts.CallAsync(next, cancellationToken).ConfigureAwait(false) is null)
                    _lateStates.AddOrUpdate(next.Change.Presence, new(next.Change.Kind));
                else
                    outcome = EventOutcome.Dropped;
            }

            _pending.TryRemove(key, out _);
            ended.SetResult(EventOutcome.Postponed);
            return outcome;
        }
    }

    private bool WasDeliveredLate(PresenceEvent state) => _lateStates.TryGetValue(state.Presence, out var late) && late.Value == state.Kind;
}
