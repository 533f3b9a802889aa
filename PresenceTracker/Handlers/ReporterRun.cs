using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Protocol.Time;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>
/// Sends this node's share of the cluster's events to a webhook or handler. Passes every presence change to a <see cref="ReportingCore"/>,
/// and executes its effects. Thread-safe.
/// </summary>
/// <remarks>
/// Each node that sends events to the same receiver is a reporter. Reporters find each other through their presences in a reserved topic,
/// the registry, and divide the topics among them. A run subscribes to every shard (partition of the topics), registers, and reports until
/// it fails or is stopped. A stop is announced to the other reporters; then the run stops reading and delivers (drains) its queued events.
/// </remarks>
internal sealed class ReporterRun(
    Tracker tracker,
    ReportingOptions options,
    IEventReceiver receiver,
    ILogger logger,
    ReporterMetrics metrics
) : IDisposable
{
    private readonly ReportingCore _core = new(options, tracker.Directory);
    private readonly ReporterRegistration _registration = new(tracker, options.Name);
    private readonly LogThrottle _warnings = new(tracker.SystemClock);
    private readonly Lock _gate = new();
    private readonly List<ReportingEffect> _effects = [];
    private readonly CancellationTokenSource _reading = new(); // Stops the input: the startup, the reading of changes, and the ticks.
    private readonly CancellationTokenSource _sending = new(); // Stops the output: deliveries, and writes to the registry.
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopAcknowledged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The delivery in progress for each shard. The last element is for a reset, which tells the receiver to rebuild its state.
    private readonly Task[] _deliveries = [.. Enumerable.Repeat(Task.CompletedTask, options.ShardCount + 1)];
    private Task _started = Task.CompletedTask;
    private Task _read = Task.CompletedTask; // The ReadAsync loops of all shards, and the TickAsync loop.
    private Task? _stopAnnounced;
    private Stage _stage;

    private enum Stage
    {
        Starting,
        Running,
        Draining,
        Stopped,
    }

    /// <summary>Completes after an unexpected exception. The core may then be inconsistent, so it receives no further input.</summary>
    public Task Failed => _failed.Task;

    /// <summary>The memory of the undelivered events, and of the recent events and keys that are kept for recovery.</summary>
    public (long Backlog, long Remembered) Bytes
    {
        get
        {
            lock (_gate)
                return (_core.BacklogBytes, _core.RememberedBytes);
        }
    }

    /// <summary>Completes when the reporter sees every later change, or when it has logged why it cannot start.</summary>
    public Task StartAsync() => _started = GuardAsync(SubscribeAsync());

    /// <summary>Notifies the other reporters that this one stops, and waits briefly for their acknowledgement. Never fails.</summary>
    /// <remarks>A reporter that has not started yet never does, because the node would leave before the others know of it.</remarks>
    public Task AnnounceStopAsync()
    {
        lock (_gate)
        {
            if (_stage == Stage.Starting)
                _ = _reading.CancelAsync();
            Handle(new ReportingInput.Stopping());
            return _stopAnnounced ??=
                _stage == Stage.Running
                    ? Task.WhenAny(
                        _stopAcknowledged.Task,
                        tracker.Lifecycle.Terminated,
                        Task.Delay(ReportingOptions.StopNoticeTimeout, tracker.SystemClock)
                    )
                    : Task.CompletedTask;
        }
    }

    /// <summary>Leaves later changes to the other reporters, and delivers the queued events. The last node adds its leaves.</summary>
    /// <param name="shutdownBegan">A timestamp of the tracker's clock; null unless the node is shutting down gracefully.</param>
    /// <returns>The number of events that were not delivered; 0 for a run that has failed, which <see cref="AbortAsync"/> ends.</returns>
    public async Task<int> StopAsync(long? shutdownBegan, CancellationToken cancellationToken)
    {
        await AnnounceStopAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _reading.CancelAsync().ConfigureAwait(false);
        await _started.ConfigureAwait(false);
        await _read.ConfigureAwait(false);
        lock (_gate)
        {
            if (_stage != Stage.Running)
                return 0;

            _stage = Stage.Draining;
            if (shutdownBegan is { } began)
                Handle(new ReportingInput.NodeLeft(tracker.Clock.GetElapsedTime(began)));

            // The core ignores a repeated Stopping. The input only checks whether the backlog is empty already.
            Handle(new ReportingInput.Stopping());
        }

        await DrainAsync(cancellationToken).ConfigureAwait(false);
        int abandoned;
        lock (_gate)
            (_stage, abandoned) = (Stage.Stopped, Failed.IsCompleted ? 0 : _core.CountUndelivered());
        if (abandoned > 0)
        {
            metrics.Abandoned(abandoned);
            HandlerLog.Abandoned(logger, abandoned, options.Name);
        }

        await _registration.StopAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _sending.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_deliveries).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return abandoned;
    }

    /// <summary>Ends a failed run, and unregisters it so that the other nodes send its share of the events.</summary>
    public async Task AbortAsync()
    {
        await Task.WhenAll(_reading.CancelAsync(), _sending.CancelAsync()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _started.ConfigureAwait(false);
        await _read.ConfigureAwait(false);
        await _registration.StopAsync().ConfigureAwait(false);

        // The next run should not call the handler while this one still does, but a handler that hangs must not prevent the restart.
        await Task.WhenAll(_deliveries)
            .WaitAsync(ReportingOptions.DrainTime, tracker.SystemClock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        _reading.Cancel();
        _sending.Cancel();
    }

    // No other node can repeat the last node's events, so it waits for as long as the receiver makes progress.
    private async Task DrainAsync(CancellationToken cancellationToken)
    {
        long delivered;
        do
        {
            delivered = receiver.DeliveredCount;
            await _drained
                .Task.WaitAsync(ReportingOptions.DrainTime, tracker.SystemClock, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        } while (_core.WasLastNode && receiver.DeliveredCount > delivered && !cancellationToken.IsCancellationRequested);
    }

    private async Task SubscribeAsync()
    {
        IReadOnlyList<ShardSubscription> shards = [];
        try
        {
            await tracker.Lifecycle.Synced.WaitAsync(_reading.Token).ConfigureAwait(false);

            // A reporter that finds no other sends a reset. Of nodes that start together only the oldest should, so the others wait for it
            // to register and then take a new snapshot. Subscribe first: if none registers, this node must report the changes of that time.
            shards = await tracker.SubscribeShardsAsync(_reading.Token).ConfigureAwait(false);
            var started = SnapshotOf(shards);
            if (
                FirstReporter.IsExpected(options.Name, started.Registry, tracker.Directory)
                && await WaitForFirstReporterAsync().ConfigureAwait(false)
            )
            {
                var outdated = shards;
                shards = await tracker.SubscribeShardsAsync(_reading.Token).ConfigureAwait(false);
                started = SnapshotOf(shards);
                foreach (var shard in outdated)
                    await shard.DisposeAsync().ConfigureAwait(false);
            }

            Handle(started);
            await _registration.StartAsync(GuardAsync, _sending.Token).WaitAsync(_reading.Token).ConfigureAwait(false);
            _registered.SetResult();
            _read = Task.WhenAll(shards.Select(ReadAsync).Append(TickAsync()).Select(GuardAsync));

            // ReadAsync now disposes the subscriptions, so the finally block must not.
            shards = [];
        }
        catch (Exception error) when (error is OperationCanceledException or PresenceException)
        {
            HandlerLog.NotStarted(logger, options.Name, error, tracker);
            lock (_gate)
                _stage = Stage.Stopped;
            await _sending.CancelAsync().ConfigureAwait(false);
            await _registration.StopAsync().ConfigureAwait(false);
        }
        finally
        {
            foreach (var shard in shards)
                await shard.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static ReportingInput.Started SnapshotOf(IReadOnlyList<ShardSubscription> shards)
    {
        var topics = shards.SelectMany(shard => shard.TakeSnapshot().Topics.Values).ToList();
        var registry = topics.Find(topic => topic.Topic == Tracker.HandlersTopic) ?? TopicView.Empty(Tracker.HandlersTopic);
        return new ReportingInput.Started([.. topics.Where(topic => !HandlerEvent.IsInternal(topic.Topic))], registry);
    }

    /// <returns>Whether another reporter has registered in time.</returns>
    private async Task<bool> WaitForFirstReporterAsync()
    {
        for (var waited = TimeSpan.Zero; waited < FirstReporter.WaitMax; waited += FirstReporter.PollInterval)
        {
            await Task.Delay(FirstReporter.PollInterval, tracker.SystemClock, _reading.Token).ConfigureAwait(false);
            if (tracker.List(Tracker.HandlersTopic).Contains(options.Name))
                return true;
        }

        return false;
    }

    private async Task ReadAsync(ShardSubscription subscription)
    {
        try
        {
            await foreach (var batch in subscription.ReadAllAsync(_reading.Token).ConfigureAwait(false))
            {
                foreach (var diff in batch.Topics)
                {
                    if (!HandlerEvent.IsInternal(diff.Topic))
                        receiver.Observe(diff);
                    if (diff is { Events: [], Moves: [] })
                        continue;

                    if (diff.Topic == Tracker.HandlersTopic)
                        Handle(new ReportingInput.RegistryChanged(diff));
                    else if (!HandlerEvent.IsInternal(diff.Topic))
                        Handle(new ReportingInput.TopicChanged(diff));
                }
            }
        }
        catch (Exception error) when (error is OperationCanceledException or PresenceException)
        {
            HandlerLog.Ended(logger, options.Name, subscription.Shard, error, tracker);

            // This node will never see that shard's changes again, so it unregisters, and the other reporters take over its topics.
            if (error is ShardUnavailableException)
                await _registration.StopAsync().ConfigureAwait(false);
            else
                Handle(new ReportingInput.ReadingEnded());
        }
        finally
        {
            await subscription.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task TickAsync()
    {
        using var timer = new PeriodicTimer(ReportingOptions.TickInterval, tracker.SystemClock);
        await using var stop = _reading.Token.Register(timer.Dispose).ConfigureAwait(false);

        // A node that has left the cluster receives no more changes, and must not report from its outdated state.
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false) && !tracker.Lifecycle.Terminated.IsCompleted)
            Handle(new ReportingInput.Tick());
    }

    private void Handle(ReportingInput input)
    {
        lock (_gate)
        {
            if (_stage == Stage.Starting && input is ReportingInput.Started)
                _stage = Stage.Running;
            if (_stage is Stage.Starting or Stage.Stopped)
                return;

            try
            {
                // The clock is read under the lock, so that a later report never has an earlier time.
                var clock = tracker.Clock;
                _core.Handle(input, new MonotonicTime(clock.GetElapsedTime(0).Ticks), clock.GetUtcNow().ToUnixTimeMilliseconds(), _effects);
                _effects.ForEach(Execute);
                _effects.Clear();
                if (_core.IsStopAcknowledged)
                    _stopAcknowledged.TrySetResult();
                if (_stage == Stage.Draining && _core.IsDrained)
                    _drained.TrySetResult();
            }
            catch (Exception error)
            {
                Fail(error);
            }
        }
    }

    private async Task GuardAsync(Task work)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Fail(error);
        }
    }

    private void Fail(Exception error)
    {
        lock (_gate)
            _stage = Stage.Stopped;
        _failed.TrySetResult();
        tracker.Background.ReportFailure("event-reporting", error, logger);
    }

    private void Execute(ReportingEffect effect)
    {
        switch (effect)
        {
            case ReportingEffect.Send batch:
                _deliveries[batch.Shard] = DeliverAsync(() => SendAsync(batch), new ReportingInput.BatchCompleted(batch.Shard, false));
                break;
            case ReportingEffect.SendReset reset:
                _deliveries[^1] = DeliverAsync(() => ResetAsync(reset), new ReportingInput.ResetCompleted(false));
                break;
            case ReportingEffect.Register(var status):
                _registration.Set(status);
                break;
            case ReportingEffect.Probe(var address):
                tracker.Background.Observe("reporter-probe", Task.Run(() => ProbeAsync(address)));
                break;
            case ReportingEffect.KeyAbandoned(var topic, var key):
                metrics.Abandoned(1);
                HandlerLog.KeyAbandoned(logger, options.Name, LogText.Escape(key), LogText.Escape(topic));
                break;
            case ReportingEffect.Coalesced(var count):
                metrics.Coalesced(count);
                if (_warnings.ShouldLog(nameof(ReportingEffect.Coalesced)))
                    HandlerLog.BacklogFull(logger, options.Name, options.BytesMax);
                break;
        }
    }

    // On the thread pool, because a handler must not run under the lock.
    private Task DeliverAsync(Func<Task<ReportingInput>> deliver, ReportingInput failed) =>
        Task.Run(async () =>
        {
            try
            {
                await _registered.Task.WaitAsync(_sending.Token).ConfigureAwait(false);
                Handle(await deliver().ConfigureAwait(false));
            }
            catch (OperationCanceledException) when (_sending.IsCancellationRequested)
            {
                // StopAsync has counted these events as abandoned.
            }
            catch (Exception error)
            {
                // The core is intact, and retries the keys of this batch later, as after any failed delivery.
                tracker.Background.ReportFailure("event-delivery", error, logger);
                Handle(failed);
            }
        });

    private async Task<ReportingInput> SendAsync(ReportingEffect.Send batch)
    {
        var events = batch.Events;
        var result = await receiver.SendAsync([.. events.Select(HandlerEvent.Of)], batch.IsRetry, _sending.Token).ConfigureAwait(false);
        return new ReportingInput.BatchCompleted(batch.Shard, IsDelivered: result.Dropped.Count == 0)
        {
            Postponed = [.. result.Postponed.Select(index => events[index])],
            Dropped = [.. result.Dropped.Select(index => events[index])],
        };
    }

    private async Task<ReportingInput> ResetAsync(ReportingEffect.SendReset reset)
    {
        if (!reset.IsRetry)
        {
            metrics.Reset(reset.Cause);
            HandlerLog.Resetting(logger, options.Name, reset.Cause);
        }

        var before = DateTimeOffset.FromUnixTimeMilliseconds(reset.Before);
        return new ReportingInput.ResetCompleted(await receiver.ResetAsync(before, reset.IsRetry, _sending.Token).ConfigureAwait(false));
    }

    // A closed port shows that a missing reporter has exited, and is not still sending from the other side of a partition.
    private async Task ProbeAsync(string address)
    {
        if (await tracker.Ports.DialAsync(address).ConfigureAwait(false) == SocketError.ConnectionRefused)
            Handle(new ReportingInput.PortClosed(address));
    }
}
