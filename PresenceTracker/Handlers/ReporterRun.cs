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
/// the registry. A run lasts until it is stopped or fails.
/// </remarks>
internal sealed class ReporterRun : IDisposable
{
    private readonly Tracker _tracker;
    private readonly string _name;
    private readonly IEventReceiver _receiver;
    private readonly ILogger _logger;
    private readonly ReportingOptions _options;
    private readonly ReportingCore _core;
    private readonly ReporterRegistration _registration;
    private readonly ReporterMetrics _metrics;
    private readonly LogThrottle _warnings;
    private readonly Lock _gate = new();
    private readonly List<ReportingEffect> _effects = [];
    private readonly CancellationTokenSource _reading = new();
    private readonly CancellationTokenSource _sending = new();
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopAcknowledged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The delivery in progress for each shard. The last element is for a reset, which tells the receiver to rebuild its state.
    private readonly Task[] _deliveries;
    private Task _started = Task.CompletedTask;
    private Task _read = Task.CompletedTask;
    private Task? _stopAnnounced;
    private Stage _stage;

    /// <param name="name">The same on all nodes that report to the receiver.</param>
    /// <param name="restarts">How many earlier runs of this reporter have failed.</param>
    public ReporterRun(Tracker tracker, string name, IEventReceiver receiver, ILogger logger, ReporterMetrics metrics, int restarts)
    {
        (_tracker, _name, _receiver, _logger, _metrics) = (tracker, name, receiver, logger, metrics);
        _options = new ReportingOptions(name, ReporterRegistration.Owner.Id, tracker.Settings.ShardCount, tracker.Settings.ProtocolPeriod)
        {
            Restarts = restarts,
        };
        _warnings = new LogThrottle(tracker.SystemClock);
        _core = new ReportingCore(_options, tracker.Directory);
        _registration = new ReporterRegistration(tracker, name, Fail);
        _deliveries = [.. Enumerable.Repeat(Task.CompletedTask, _options.ShardCount + 1)];
    }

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
                        _tracker.Stopped,
                        Task.Delay(ReportingOptions.StopNoticeTimeout, _tracker.SystemClock)
                    )
                    : Task.CompletedTask;
        }
    }

    /// <summary>
    /// Leaves later changes to the other reporters, and delivers the backlog for at most <see cref="ReportingOptions.DrainTime"/>.
    /// </summary>
    /// <returns>The number of events that were not delivered; 0 for a run that has failed, which <see cref="AbortAsync"/> ends.</returns>
    public async Task<int> StopAsync(CancellationToken cancellationToken)
    {
        await AnnounceStopAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _reading.CancelAsync().ConfigureAwait(false);
        await _started.ConfigureAwait(false);
        await _read.ConfigureAwait(false);
        lock (_gate)
        {
            if (_stage != Stage.Running)
                return 0;

            // The core ignores a repeated Stopping. The input only checks whether the backlog is empty already.
            _stage = Stage.Draining;
            Handle(new ReportingInput.Stopping());
        }

        await _drained
            .Task.WaitAsync(ReportingOptions.DrainTime, _tracker.SystemClock, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        int abandoned;
        lock (_gate)
            (_stage, abandoned) = (Stage.Stopped, Failed.IsCompleted ? 0 : _core.CountUndelivered());
        if (abandoned > 0)
        {
            _metrics.Abandoned(abandoned);
            HandlerLog.Abandoned(_logger, abandoned, _name);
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
            .WaitAsync(ReportingOptions.DrainTime, _tracker.SystemClock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        _reading.Cancel();
        _sending.Cancel();
    }

    private async Task SubscribeAsync()
    {
        IReadOnlyList<ShardSubscription> shards = [];
        try
        {
            await _tracker.Synced.WaitAsync(_reading.Token).ConfigureAwait(false);

            // Subscribe before waiting for an older node to start reporting. If none does, this node must report the changes of that time.
            shards = await _tracker.SubscribeShardsAsync(_reading.Token).ConfigureAwait(false);
            var started = SnapshotOf(shards);
            if (
                FirstReporter.IsExpected(_name, started.Registry, _tracker.Directory)
                && await WaitForFirstReporterAsync().ConfigureAwait(false)
            )
            {
                var outdated = shards;
                shards = await _tracker.SubscribeShardsAsync(_reading.Token).ConfigureAwait(false);
                started = SnapshotOf(shards);
                foreach (var shard in outdated)
                    await shard.DisposeAsync().ConfigureAwait(false);
            }

            Handle(started);
            await _registration.StartAsync(_sending.Token).WaitAsync(_reading.Token).ConfigureAwait(false);
            _registered.SetResult();
            _read = Task.WhenAll(shards.Select(ReadAsync).Append(TickAsync()).Select(GuardAsync));

            // The readers now own the subscriptions.
            shards = [];
        }
        catch (Exception error) when (error is OperationCanceledException or PresenceException)
        {
            HandlerLog.NotStarted(_logger, _name, error, _tracker);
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
            await Task.Delay(FirstReporter.PollInterval, _tracker.SystemClock, _reading.Token).ConfigureAwait(false);
            if (_tracker.List(Tracker.HandlersTopic).Contains(_name))
                return true;
        }

        return false;
    }

    private async Task ReadAsync(ShardSubscription subscription)
    {
        try
        {
            await foreach (var batch in subscription.Diffs(_reading.Token).ConfigureAwait(false))
            {
                foreach (var diff in batch.Topics.Where(diff => !diff.Events.IsEmpty))
                {
                    if (diff.Topic == Tracker.HandlersTopic)
                        Handle(new ReportingInput.RegistryChanged(diff));
                    else if (!HandlerEvent.IsInternal(diff.Topic))
                        Handle(new ReportingInput.TopicChanged(diff));
                }
            }
        }
        catch (Exception error) when (error is OperationCanceledException or PresenceException)
        {
            HandlerLog.Ended(_logger, _name, subscription.Shard, error, _tracker);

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
        using var timer = new PeriodicTimer(ReportingOptions.TickInterval, _tracker.SystemClock);
        await using var stop = _reading.Token.Register(timer.Dispose).ConfigureAwait(false);

        // A node that has left has a frozen view, from which it must not report.
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false) && !_tracker.Stopped.IsCompleted)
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
                var clock = _tracker.Clock;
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
        _tracker.Background.ReportFailure("event-reporting", error, _logger);
    }

    private void Execute(ReportingEffect effect)
    {
        switch (effect)
        {
            case ReportingEffect.Send(var shard, var events, var isRetry):
                _deliveries[shard] = DeliverAsync(
                    () => _receiver.SendAsync([.. events.Select(HandlerEvent.Of)], isRetry, _sending.Token),
                    isDelivered => new ReportingInput.BatchCompleted(shard, isDelivered)
                );
                break;
            case ReportingEffect.SendReset reset:
                _deliveries[^1] = DeliverAsync(() => ResetAsync(reset), isDelivered => new ReportingInput.ResetCompleted(isDelivered));
                break;
            case ReportingEffect.Register(var status):
                _registration.Set(status);
                break;
            case ReportingEffect.Probe(var address):
                _tracker.Background.Observe("reporter-probe", Task.Run(() => ProbeAsync(address)));
                break;
            case ReportingEffect.KeyAbandoned(var topic, var key):
                _metrics.Abandoned(1);
                HandlerLog.KeyAbandoned(_logger, _name, LogText.Escape(key), LogText.Escape(topic));
                break;
            case ReportingEffect.Coalesced(var count):
                _metrics.Coalesced(count);
                if (_warnings.ShouldLog(nameof(ReportingEffect.Coalesced)))
                    HandlerLog.BacklogFull(_logger, _name, _options.BytesMax);
                break;
        }
    }

    // On the thread pool, because a handler must not run under the lock.
    private Task DeliverAsync(Func<Task<bool>> deliver, Func<bool, ReportingInput> completed) =>
        Task.Run(async () =>
        {
            try
            {
                await _registered.Task.WaitAsync(_sending.Token).ConfigureAwait(false);
                Handle(completed(await deliver().ConfigureAwait(false)));
            }
            catch (OperationCanceledException) when (_sending.IsCancellationRequested)
            {
                // StopAsync has counted these events as abandoned.
            }
            catch (Exception error)
            {
                // The core is intact, and retries the keys of this batch later, as after any failed delivery.
                _tracker.Background.ReportFailure("event-delivery", error, _logger);
                Handle(completed(false));
            }
        });

    private Task<bool> ResetAsync(ReportingEffect.SendReset reset)
    {
        if (!reset.IsRetry)
        {
            _metrics.Reset(reset.Cause);
            HandlerLog.Resetting(_logger, _name, reset.Cause);
        }

        return _receiver.ResetAsync(DateTimeOffset.FromUnixTimeMilliseconds(reset.Before), reset.IsRetry, _sending.Token);
    }

    // A closed port shows that a missing reporter has exited, and is not still sending from the other side of a partition.
    private async Task ProbeAsync(string address)
    {
        if (await _tracker.Ports.DialAsync(address).ConfigureAwait(false) == SocketError.ConnectionRefused)
            Handle(new ReportingInput.PortClosed(address));
    }
}
