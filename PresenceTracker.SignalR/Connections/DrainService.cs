using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Connections;

/// <summary>Runs a <see cref="Drain"/> as the first step of the host's shutdown, and then closes the remaining connections.</summary>
internal sealed class DrainService(
    ConnectionGate gate,
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    IOptions<PresenceHubOptions> options,
    IOptions<HostOptions> host,
    ILogger<Drain> logger
) : IHostedLifecycleService
{
    // The node needs this long to close its server, hand over its events and deliver its last messages.
    private static readonly TimeSpan LeaveTime = TimeSpan.FromSeconds(6);

    // `docker stop` kills a process after 10 s, and the application's hosted services stop only after the drain. A long ShutdownTimeout
    // does not show that there is more time: the platform ignores it, and those services may need all of it.
    private static readonly TimeSpan ApplicationTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StandaloneTimeout = TimeSpan.FromSeconds(20);

    // Not disposed, because it has no timer.
    private readonly CancellationTokenSource _aborted = new();
    private readonly Lock _lock = new();
    private Tracker? _tracker;
    private Task? _draining;
    private bool _delaysHubs;

    /// <summary>Adds admission and draining. Can be called repeatedly.</summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<ConnectionGate>();
        services.TryAddSingleton<DrainService>();
        services.AddHostedService(provider => provider.GetRequiredService<DrainService>());
        ListenerFactory.AddTo(services);
    }

    /// <summary>
    /// Call it when a hub is mapped. SignalR has then just registered the callback of <c>ApplicationStopping</c> that closes all its
    /// connections. Callbacks run one by one, newest first, so blocking in the next one is the only way to delay it.
    /// </summary>
    public void DelayHubShutdown()
    {
        if (!Interlocked.Exchange(ref _delaysHubs, true))
            lifetime.ApplicationStopping.UnsafeRegister(_ => DrainAndCloseAsync().GetAwaiter().GetResult(), state: null);
    }

    public async Task DrainAndCloseAsync()
    {
        await DrainOnceAsync().ConfigureAwait(false);
        gate.Close();
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        lifetime.ApplicationStopping.Register(() => _ = DrainAndCloseAsync());
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _tracker = services.GetService<Tracker>();
        _tracker?.DrainAsync = DrainOnceAsync;
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => DrainOnceAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task DrainOnceAsync(CancellationToken cancellationToken = default)
    {
        using var abort = cancellationToken.Register(_aborted.Cancel);
        lock (_lock)
            _draining ??= DrainIfNeededAsync();
        await _draining.ConfigureAwait(false);
    }

    private async Task DrainIfNeededAsync()
    {
        if (_tracker is not { Stopped.IsCompleted: false } tracker || gate.Count <= options.Value.UndrainedConnectionsMax)
            return;

        var timeout = AvailableTime();
        if (timeout <= TimeSpan.Zero || !Drain.PeersOf(tracker).Any())
            return;

        tracker.DrainState = DrainState.Draining;
        var drain = Task.Run(() =>
            new Drain(gate, tracker, timeout, options.Value.DrainClock ?? tracker.SystemClock, logger).RunAsync(_aborted.Token)
        );
        tracker.Background.Observe(nameof(Drain), drain);
        await drain.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        tracker.DrainState = DrainState.Drained;
    }

    private TimeSpan AvailableTime()
    {
        if (options.Value.DrainsBeforeHostStops)
            return options.Value.DrainTimeout ?? StandaloneTimeout;

        var (wanted, shutdown) = (options.Value.DrainTimeout ?? ApplicationTimeout, host.Value.ShutdownTimeout);
        return shutdown == Timeout.InfiniteTimeSpan || wanted < shutdown - LeaveTime ? wanted : shutdown - LeaveTime;
    }
}
