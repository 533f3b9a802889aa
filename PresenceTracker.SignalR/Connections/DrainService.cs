using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Moves clients to other nodes (a <see cref="Drain"/>) before the application stops, and then closes the remaining connections through
/// <c>gate</c>. The first of three calls starts the only drain, and the others wait for it: <c>StopApplication</c> (through
/// <see cref="DrainingLifetime"/>), the host's <c>StopAsync</c>, and <c>Tracker.DrainAsync</c>. Any caller's token ends it early.
/// </summary>
internal sealed class DrainService(
    ConnectionGate gate,
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    IOptions<PresenceHubOptions> options,
    IOptions<HostOptions> host,
    ILogger<Drain> logger
) : IHostedLifecycleService
{
    // Not disposed, because it has no timer.
    private readonly CancellationTokenSource _interrupted = new();
    private readonly Lock _lock = new();
    private Tracker? _tracker;
    private Task? _draining;

    // The clients of a test server cannot move.
    private TimeSpan DrainTimeout => options.Value.DrainTimeout ?? (IsTestServer ? TimeSpan.Zero : ShutdownTimeouts.DefaultDrain);

    // By name, because this package does not depend on it.
    private bool IsTestServer => services.GetService<IServer>()?.GetType().FullName == "Microsoft.AspNetCore.TestHost.TestServer";

    /// <summary>Adds admission and draining. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<ConnectionGate>();
        services.AddHostedService<DrainService>();
        DrainingLifetime.AddTo(services);
        ListenerFactory.AddTo(services);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _tracker = services.GetService<Tracker>();
        _tracker?.DrainAsync = StoppingAsync;
        (lifetime as DrainingLifetime)?.DrainAsync = () => DrainOnceAsync(DrainTimeout, CancellationToken.None);

        // StopApplication drains before this event. If a background service fails, the host skips that, and the connections just close.
        lifetime.ApplicationStopping.Register(() =>
        {
            _tracker?.NotifyStopping();
            _interrupted.Cancel();
            gate.Close();
        });
        return Task.CompletedTask;
    }

    /// <summary>The host's shutdown timeout may be running by now, so this shortens the drain to leave time for the node to stop.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        var (wanted, shutdown) = (DrainTimeout, host.Value.ShutdownTimeout);
        var available = shutdown - ShutdownTimeouts.ReservedAfterDrain;
        var fits = shutdown == Timeout.InfiniteTimeSpan || wanted < available;
        return DrainOnceAsync(fits ? wanted : available, cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task DrainOnceAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        _tracker?.NotifyStopping();
        using var interrupt = cancellationToken.Register(_interrupted.Cancel);
        lock (_lock)
            _draining ??= DrainIfNeededAsync(timeout);
        await _draining.ConfigureAwait(false);
    }

    private async Task DrainIfNeededAsync(TimeSpan timeout)
    {
        if (_tracker is not { Stopped.IsCompleted: false } tracker || _interrupted.IsCancellationRequested)
            return;
        if (timeout <= TimeSpan.Zero || gate.Count == 0 || !Drain.PeersOf(tracker).Any())
            return;

        // Stop listening for new connections only if a drain is configured. Other applications may still serve their routes after SIGTERM.
        var listeners = options.Value.DrainTimeout is null ? null : services.GetService<ListenerFactory>();
        var drain = new Drain(gate, tracker, listeners, timeout, options.Value.DrainClock ?? tracker.SystemClock, logger);
        tracker.Lifecycle.EnterDraining();
        var running = Task.Run(() => drain.RunAsync(_interrupted.Token), CancellationToken.None);
        tracker.Background.Observe(nameof(Drain), running);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
