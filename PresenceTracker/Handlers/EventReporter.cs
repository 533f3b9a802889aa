using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Load;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Handlers;

/// <summary>
/// Reports this node's share of the cluster's events to one receiver (a webhook or handler). Replaces a <see cref="ReporterRun"/> that has
/// failed with a new one, which has the receiver rebuild its state. Thread-safe.
/// </summary>
internal sealed class EventReporter : IDisposable
{
    private readonly Tracker _tracker;
    private readonly ReporterMetrics _metrics;
    private readonly Func<int, ReporterRun> _createRun;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopTimeout = new(); // Not disposed, because it has no timer.
    private volatile ReporterRun _run;
    private Task<int>? _stopped;
    private long? _shutdownBegan;

    /// <param name="name">The same on all nodes that report to the receiver.</param>
    public EventReporter(Tracker tracker, string name, IEventReceiver receiver, ILogger logger)
    {
        _tracker = tracker;
        _metrics = new ReporterMetrics(tracker.Self.Address, name, () => _run?.Bytes ?? default);
        var options = new ReportingOptions(name, Owner.Reporter.Id, tracker.Settings.ShardCount, tracker.Settings.ProtocolPeriod);
        options = options with { BytesMax = MemoryBudget.Fit((int)options.BytesMax) };
        _createRun = restarts => new ReporterRun(tracker, options with { Restarts = restarts }, receiver, logger, _metrics);
        _run = _createRun(0);
    }

    /// <inheritdoc cref="ReporterRun.StartAsync"/>
    public Task StartAsync()
    {
        _tracker.Departing += AnnounceStopAsync;
        _tracker.Stopping.Register(() => _shutdownBegan = _tracker.Clock.GetTimestamp());
        var started = _run.StartAsync();
        _tracker.Background.Observe("event-reporting", RestartAfterFailuresAsync());
        _tracker.Background.Observe("event-reporting", StopWithNodeAsync());
        return started;
    }

    /// <summary>Notifies the other reporters that this one stops. <see cref="StopAsync"/> waits for their acknowledgement.</summary>
    public void AnnounceStop() => _ = AnnounceStopAsync();

    /// <inheritdoc cref="ReporterRun.StopAsync"/>
    /// <remarks>Later calls wait for the first. Any caller's token ends the deliveries.</remarks>
    public async Task<int> StopAsync(CancellationToken cancellationToken)
    {
        using var timeout = cancellationToken.Register(_stopTimeout.Cancel);
        lock (_gate)
            _stopped ??= PreventRestarts().StopAsync(_tracker.HasFailed ? null : _shutdownBegan, _stopTimeout.Token);
        return await _stopped.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _tracker.Departing -= AnnounceStopAsync;
        lock (_gate)
            _stopped ??= Task.FromResult(0);
        PreventRestarts().Dispose();
        _metrics.Dispose();
    }

    private Task AnnounceStopAsync() => PreventRestarts().AnnounceStopAsync();

    /// <returns>The last run.</returns>
    private ReporterRun PreventRestarts()
    {
        lock (_gate)
            _stopping.TrySetResult();
        return _run;
    }

    // The other reporters take over now. The last node must not wait for its host either, whose requests may use up the shutdown timeout.
    private async Task StopWithNodeAsync()
    {
        await Task.WhenAny(_tracker.Lifecycle.Withdrawn, _tracker.Lifecycle.Terminated).ConfigureAwait(false);
        if (!_tracker.HasFailed)
            await StopAsync(CancellationToken.None).ConfigureAwait(false);
    }

    private async Task RestartAfterFailuresAsync()
    {
        for (
            var restarts = 0;
            await Task.WhenAny(_run.Failed, _tracker.Lifecycle.Terminated).ConfigureAwait(false) == _run.Failed;
            restarts++
        )
        {
            await _run.AbortAsync().ConfigureAwait(false);
            await _stopping
                .Task.WaitAsync(BackgroundTasks.BackoffAfter(restarts), _tracker.SystemClock)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                if (_stopping.Task.IsCompleted)
                    return;

                // The start need not be awaited: if it fails, _run.Failed completes and this loop tries again.
                _run = _createRun(restarts + 1);
                _ = _run.StartAsync();
            }
        }
    }
}
