using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Calls one handler and logs its exceptions. An event on which the handler throws counts as delivered.</summary>
internal sealed class HandlerCalls(IPresenceHandler handler, TimeProvider time, ILogger logger) : IEventReceiver
{
    private readonly LogThrottle _traces = new(time);
    private readonly ReportedPresences _reported = new();
    private long _deliveredCount;

    public long DeliveredCount => Volatile.Read(ref _deliveredCount);

    public string Name { get; } = ScopedHandler.TypeOf(handler).Name;

    public async Task HandleAsync(HandlerEvent next, CancellationToken cancellationToken)
    {
        try
        {
            await handler.HandleAsync(next.Change, next.Key, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            // A database outage fails thousands of events. Each is logged, but only a few with a stack trace.
            var trace = _traces.ShouldLog($"{error.GetType()}") ? error : null;
            var presence = LogText.Escape($"{next.Change.Presence}");
            HandlerLog.EventFailed(logger, trace, Name, next.Change.Kind, presence, LogText.Escape(error.Message));
        }
    }

    public void Observe(TopicDiff diff) => _reported.Observe(diff);

    public async Task<bool> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken)
    {
        foreach (var next in events)
        {
            cancellationToken.ThrowIfCancellationRequested();
            await HandleAsync(next with { Change = _reported.Deliver(next.Change) }, cancellationToken).ConfigureAwait(false);
            Interlocked.Increment(ref _deliveredCount);
        }

        return true;
    }

    public async Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken)
    {
        try
        {
            await handler.ResetAsync(before, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            HandlerLog.ResetFailed(logger, error, Name);
        }

        return true;
    }
}
