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
    private readonly LogThrottle _warnings = new(tracker.SystemClock);
    private readonly List<HandlerCalls> _calls = [];
    private IReadOnlyList<EventReporter> _reporters = [];
    private Task _handling = Task.CompletedTask;

    /// <summary>Subscribes before any hosted service's <c>StartAsync</c>, so that handlers see the changes that those make.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _reporters = [.. handlers.Where(handler => handler.Scope == PresenceHandlerScope.OneNode).Select(ReporterFor)];
        var subscriptions = (
            from handler in handlers
            where handler.Scope != PresenceHandlerScope.OneNode
            let calls = CallsOf(handler)
            from shard in Enumerable.Range(0, tracker.Settings.ShardCount)
            select (handler.Scope, Calls: calls, Shard: shard, Subscribed: SubscribeAsync(handler.Scope, shard))
        ).ToList();
        _handling = Task.WhenAll(
            subscriptions.Select(each => HandleWithRestartsAsync(each.Scope, each.Calls, each.Shard, each.Subscribed))
        );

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
        using var drainTime = new CancellationTokenSource(ReportingOptions.DrainTime, tracker.SystemClock);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(drainTime.Token, cancellationToken);
        using var endsLastAttempts = deadline.Token.Register(_lastAttempts.Cancel);
        _calls.ForEach(calls => calls.RetryNow());
        await _end.CancelAsync().ConfigureAwait(false);

        // The last node's leaves can take long. They continue until StoppedAsync, so that they do not use up other services' time.
        await StopReportersAsync(cancellationToken)
            .WaitAsync(ReportingOptions.DrainTime, tracker.SystemClock, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await _handling.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // A handler that outlasts the shutdown timeout must not fail the host.
        }
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => StopReportersAsync(cancellationToken);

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
        _calls.Add(new HandlerCalls(handler, tracker.SystemClock, logger));
        return _calls[^1];
    }

    private async Task<ShardSubscription> SubscribeAsync(PresenceHandlerScope scope, int shard)
    {
        // Wait until this node has caught up with its peers, so that their existing presences are not reported as joins.
        if (scope == PresenceHandlerScope.EveryNode)
            await tracker.Lifecycle.Synced.WaitAsync(_end.Token).ConfigureAwait(false);

        return await tracker.SubscribeShardAsync(shard, _end.Token).ConfigureAwait(false);
    }

    private Task HandleWithRestartsAsync(PresenceHandlerScope scope, HandlerCalls calls, int shard, Task<ShardSubscription>? first) =>
        tracker.Background.RunLoopAsync(
            "event-handler",
            () => HandleAsync(scope, calls, shard, Interlocked.Exchange(ref first, null) ?? SubscribeAsync(scope, shard)),
            _end.Token
        );

    /// <summary>Passes the events of one shard to one handler, until the host stops or the shard stays down.</summary>
    private async Task HandleAsync(PresenceHandlerScope scope, HandlerCalls calls, int shard, Task<ShardSubscription> subscribed)
    {
        var delivery = new ShardDelivery(calls, Math.Max(tracker.Settings.SubscriberQueue, 4 * WaitingEvents.KeysMax));
        try
        {
            var subscription = await subscribed.ConfigureAwait(false);
            await using var subscriptionLifetime = subscription.ConfigureAwait(false);

            // A handler that blocks must not delay the start of the host.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

            // First report this node's existing presences as joins. Compare addresses, because the id of a running node can change.
            var self = tracker.Self.Address;
            var known = new KnownPresences(scope == PresenceHandlerScope.OwnNode ? self : null);
            delivery.AddRange(HandlerEvent.Joins(subscription.TakeSnapshot(), self));
            while (delivery.Count > 0 || await subscription.WaitToReadAsync(_end.Token).ConfigureAwait(false))
            {
                await delivery.DeliverBatchAsync(TryRead, _end.Token).ConfigureAwait(false);
                if (delivery.TakeMergedCount() > 0 && _warnings.ShouldLog(calls.Name))
                    HandlerLog.WaitingEventsMerged(logger, calls.Name);
                if (_end.IsCancellationRequested && delivery.AwaitsRetry)
                    break;
            }

            // No other node repeats these events, so they get a last attempt. A call that has only been canceled has had its own.
            var progresses = delivery.AwaitsRetry && calls.HadRetriesAtStop;
            while (progresses && !_lastAttempts.IsCancellationRequested)
                progresses = await delivery.DeliverBatchAsync(TryRead, _lastAttempts.Token).ConfigureAwait(false);

            bool TryRead()
            {
                if (!subscription.TryRead(out var diff))
                    return false;

                delivery.AddRange(diff.Topics.SelectMany(topic => known.Apply(topic, EventsOf(topic, diff.At))));
                return true;
            }

            IEnumerable<HandlerEvent> EventsOf(TopicDiff topic, DateTimeOffset at) =>
                scope == PresenceHandlerScope.EveryNode ? HandlerEvent.Of(topic, at) : HandlerEvent.OfNode(topic, at, self);
        }
        catch (Exception error)
            when (error is TrackerStoppedException or ShardUnavailableException
                || (error is OperationCanceledException && _end.IsCancellationRequested)
            )
        {
            HandlerLog.Ended(logger, calls.Name, shard, error, tracker);
        }

        if (delivery.Count > 0)
            HandlerLog.EventsLost(logger, delivery.Count, calls.Name, shard);
    }
}
