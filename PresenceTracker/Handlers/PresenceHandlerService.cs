using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>
/// Runs the application's presence event handlers. Each subscribes to every shard, and gets all events or only this node's. A
/// <c>OneNode</c> handler instead gets an <see cref="EventReporter"/>, which divides the cluster's events among the nodes.
/// </summary>
internal sealed class PresenceHandlerService(
    Tracker tracker,
    IEnumerable<IPresenceHandler> handlers,
    ILogger<PresenceHandlerService> logger
) : IHostedLifecycleService, IDisposable
{
    private readonly CancellationTokenSource _end = new();
    private readonly CancellationTokenSource _lastAttempts = new();
    private readonly CancellationTokenSource _clusterEnd = new();
    private readonly LogThrottle _warnings = new(tracker.SystemClock);
    private readonly List<HandlerCalls> _calls = [];
    private IReadOnlyList<EventReporter> _reporters = [];
    private Task _handling = Task.CompletedTask;

    /// <summary>Whether this node stops gracefully, and no other node remains to report that its users have left.</summary>
    private bool IsLastNode => tracker.Stopping.IsCancellationRequested && !tracker.HasFailed && !tracker.Directory.Staying.Any();

    /// <summary>Subscribes before any hosted service's <c>StartAsync</c>, so that handlers see the changes that those make.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _reporters = [.. handlers.Where(handler => handler.Scope == PresenceHandlerScope.OneNode).Select(ReporterFor)];
        var subscriptions = (
            from handler in handlers
            where handler.Scope != PresenceHandlerScope.OneNode
            let running = new Handler(handler.Scope, CallsOf(handler), new HandlerBudget(tracker.Settings.ShardCount))
            from shard in Enumerable.Range(0, tracker.Settings.ShardCount)
            select (Handler: running, Shard: shard, Subscribed: SubscribeAsync(handler.Scope, shard))
        ).ToList();
        _handling = Task.WhenAll(subscriptions.Select(each => HandleWithRestartsAsync(each.Handler, each.Shard, each.Subscribed)));
        if (subscriptions.Count > 0)
            tracker.Background.Observe("event-handler", EndWithClusterAsync());

        Task[] starting = [.. subscriptions.Select(each => each.Subscribed), .. _reporters.Select(reporter => reporter.StartAsync())];
        return tracker.DelayReadyAsync(Task.WhenAll(starting), cancellationToken); // The node is not ready until all have started.
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await tracker.DrainAsync(cancellationToken).ConfigureAwait(false); // Waits while the endpoints move their clients to other nodes.
        foreach (var reporter in _reporters)
            reporter.AnnounceStop(); // Notifies the other nodes, whose reporters take over its events.
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        using var endsLastAttempts = cancellationToken.Register(_lastAttempts.Cancel);
        _calls.ForEach(calls => calls.RetryNow());
        await _end.CancelAsync().ConfigureAwait(false);

        // The last node's leaves can take long. They continue until StoppedAsync, so that they do not use up other services' time.
        await Task.WhenAll(StopReportersAsync(cancellationToken), _handling.WaitAsync(cancellationToken))
            .WaitAsync(ReportingOptions.DrainTime, tracker.SystemClock, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A handler that outlasts the shutdown timeout must not fail the host.
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await StopReportersAsync(cancellationToken).ConfigureAwait(false);
        await _handling.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _lastAttempts.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_calls.Select(calls => calls.BackgroundCalls))
            .WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        foreach (var reporter in _reporters)
            reporter.Dispose();
    }

    private async Task StopReportersAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(_reporters.Select(reporter => reporter.StopAsync(cancellationToken))).ConfigureAwait(false);

    private EventReporter ReporterFor(IPresenceHandler handler) =>
        new(tracker, ScopedHandler.TypeOf(handler).ToString(), CallsOf(handler), logger);

    private HandlerCalls CallsOf(IPresenceHandler handler)
    {
        _calls.Add(new HandlerCalls(handler, tracker, logger));
        return _calls[^1];
    }

    private async Task<ShardSubscription> SubscribeAsync(PresenceHandlerScope scope, int shard)
    {
        // Wait until this node has caught up with its peers, so that their existing presences are not reported as joins.
        if (scope == PresenceHandlerScope.EveryNode)
            await tracker.Lifecycle.Synced.WaitAsync(_end.Token).ConfigureAwait(false);

        return await tracker.SubscribeShardAsync(shard, _end.Token).ConfigureAwait(false);
    }

    private Task HandleWithRestartsAsync(Handler handler, int shard, Task<ShardSubscription>? first) =>
        tracker.Background.RunLoopAsync(
            "event-handler",
            () => HandleAsync(handler, shard, Interlocked.Exchange(ref first, null) ?? SubscribeAsync(handler.Scope, shard)),
            _end.Token
        );

    /// <summary>Passes the events of one shard to one handler, until the host stops or the shard stays down.</summary>
    private async Task HandleAsync(Handler handler, int shard, Task<ShardSubscription> subscribed)
    {
        var delivery = new ShardDelivery(handler.Calls, handler.Budget.CreateWaiting(shard));
        try
        {
            var subscription = await subscribed.ConfigureAwait(false);
            await using var subscriptionLifetime = subscription.ConfigureAwait(false);
            subscription.ReserveWith(handler.Budget.Reserve);

            // A handler that blocks must not delay the start of the host.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

            var events = new ShardEvents(subscription, handler.Scope, tracker.Self.Address);
            delivery.TryAdd(events.TakeFirstJoins());
            using var reading = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, _clusterEnd.Token);
            var stop = handler.Scope == PresenceHandlerScope.EveryNode ? reading.Token : _end.Token;
            while (!stop.IsCancellationRequested && (delivery.Count > 0 || await WaitAsync(subscription, stop).ConfigureAwait(false)))
            {
                await delivery.DeliverBatchAsync(events.TryRead, _end.Token).ConfigureAwait(false);
                if (delivery.TakeMergedCount() > 0 && _warnings.ShouldLog(handler.Calls.Name))
                    HandlerLog.WaitingEventsMerged(logger, handler.Calls.Name);
            }

            // No other node repeats these events, so they get last attempts. A call that has only been canceled has had its own.
            if (handler.Scope == PresenceHandlerScope.EveryNode && IsLastNode)
                await DrainAsync(handler.Calls, delivery, () => events.TryReadToEnd(tracker.Clock.GetUtcNow())).ConfigureAwait(false);
            else if (handler.Calls.HadRetriesAtStop)
                await DrainAsync(handler.Calls, delivery, events.TryRead).ConfigureAwait(false);
        }
        catch (Exception error)
            when (error is TrackerStoppedException or ShardUnavailableException
                || (error is OperationCanceledException && _end.IsCancellationRequested)
            )
        {
            HandlerLog.Ended(logger, handler.Calls.Name, shard, error, tracker);
        }

        if (delivery.Count > 0)
            HandlerLog.EventsLost(logger, delivery.Count, handler.Calls.Name, shard);
    }

    /// <returns>False at a graceful stop.</returns>
    private async ValueTask<bool> WaitAsync(ShardSubscription subscription, CancellationToken stop)
    {
        try
        {
            return await subscription.WaitToReadAsync(stop).ConfigureAwait(false);
        }
        catch (Exception error) when (error is OperationCanceledException or TrackerStoppedException && !tracker.HasFailed)
        {
            return false;
        }
    }

    /// <summary>Delivers the remaining events, for a limited time. The last node continues while the handler makes progress.</summary>
    private async Task DrainAsync(HandlerCalls calls, ShardDelivery delivery, Func<IEnumerable<HandlerEvent>?> tryRead)
    {
        var since = tracker.SystemClock.GetTimestamp();
        var delivered = calls.DeliveredCount;
        while (!_lastAttempts.IsCancellationRequested && (delivery.Count > 0 || delivery.TryAdd(tryRead())))
        {
            await delivery.DeliverBatchAsync(tryRead, _lastAttempts.Token).ConfigureAwait(false);
            if (IsLastNode && calls.DeliveredCount > delivered)
                since = tracker.SystemClock.GetTimestamp();
            delivered = calls.DeliveredCount;
            if (tracker.SystemClock.GetElapsedTime(since) >= ReportingOptions.DrainTime)
                return;
        }
    }

    // The last node must not wait for its host, whose requests may use up the shutdown timeout.
    private async Task EndWithClusterAsync()
    {
        await Task.WhenAny(tracker.Lifecycle.Withdrawn, tracker.Lifecycle.Terminated).ConfigureAwait(false);
        if (IsLastNode)
            await _clusterEnd.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>An <c>EveryNode</c> or <c>OwnNode</c> handler.</summary>
    private sealed record Handler(PresenceHandlerScope Scope, HandlerCalls Calls, HandlerBudget Budget);
}
