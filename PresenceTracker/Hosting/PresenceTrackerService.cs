using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Handlers;

namespace PresenceTracker.Hosting;

/// <summary>
/// Ties the node to the host's lifetime, and logs its start and stop. The node starts before the application serves requests. It leaves
/// after the web server and all hosted services have stopped, because they may use the tracker until then. If the tracker fails,
/// the application is stopped, because its reads would stay stale forever. An application that owns the actor system keeps running.
/// </summary>
internal sealed class PresenceTrackerService(
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<PresenceTrackerService> logger
) : IHostedLifecycleService, IDisposable
{
    private readonly TaskCompletionSource _stopCalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _workEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // If the application has an actor system, resolve the node later: that system may get its tracker only when it starts.
    private PresenceNode? _node = HasSystem(services) ? null : services.GetRequiredService<PresenceNode>();
    private ShutdownSignals? _signals;
    private Task _leaving = Task.CompletedTask;
    private Task _monitoring = Task.CompletedTask;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        services.GetRequiredService<CallbackLifetimes>().CheckHandlers();
        var node = _node ??= NodeOf(services);

        // The server must not accept a banned user just after a restart.
        await node.Tracker.WaitForStoreAsync(cancellationToken).ConfigureAwait(false);
        _monitoring = MonitorAsync(node);
        node.Tracker.Lifecycle.Host = new HostShutdown(lifetime.ApplicationStopping, CloseServerAsync);
        lifetime.ApplicationStopping.Register(() =>
        {
            _leaving = node.Tracker.LeaveWithHostAsync(services.GetService<TimeProvider>() ?? node.Tracker.SystemClock, _workEnded.Task);
            _ = LeaveUnlessStopIsCalledAsync();
        });
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _signals = new ShutdownSignals(_node!, lifetime, services.GetRequiredService<ILogger<ShutdownSignals>>());
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        // The token is the shutdown timeout, which a service may ignore.
        cancellationToken.Register(() => _workEnded.TrySetResult());
        _stopCalled.TrySetResult();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // Runs after the web server and all hosted services have stopped, so they can send messages whatever the order of registration.
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        // A request may have used up the shutdown timeout, and that must not fail the host. The leave has timeouts of its own.
        _workEnded.TrySetResult();
        await _leaving.ConfigureAwait(false);
        await (_node?.DisposeAsync() ?? ValueTask.CompletedTask).ConfigureAwait(false);
        await _monitoring.ConfigureAwait(false);
    }

    public void Dispose() => _signals?.Dispose();

    private async Task LeaveUnlessStopIsCalledAsync()
    {
        await _stopCalled
            .Task.WaitAsync(ShutdownTimeouts.HostStopCall, _node!.Tracker.SystemClock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_stopCalled.Task.IsCompleted)
            _workEnded.TrySetResult();
    }

    private Task CloseServerAsync()
    {
        // The application's actor system also handles signals, and may call this first. The host would see one only after that system
        // has terminated, so stop it here. Use another thread, because StopApplication closes connections synchronously.
        if (!lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // Skip the drain, which moves clients to other nodes. Akka.NET's shutdown would time out during it.
            _node!.Tracker.InterruptDrain();
            _ = Task.Run(lifetime.StopApplication);
        }

        return Task.WhenAny(
            _workEnded.Task,
            _node!.Tracker.Lifecycle.Terminated,
            Task.Delay(ShutdownTimeouts.ServerClose, _node.Tracker.SystemClock)
        );
    }

    private static bool HasSystem(IServiceProvider services) =>
        services.GetService<IServiceProviderIsService>()?.IsService(typeof(ActorSystem)) == true;

    private static PresenceNode NodeOf(IServiceProvider services)
    {
        // Resolve Tracker first. If the application registered its own factory, that may start the tracker in its actor system.
        services.GetRequiredService<Tracker>();
        return services.GetRequiredService<PresenceNode>();
    }

    private async Task MonitorAsync(PresenceNode node)
    {
        var tracker = node.Tracker;
        var address = tracker.Self.Address;
        if (tracker.Settings.IsInAkkaCluster)
        {
            logger.TrackerStartingInAkkaCluster(address);
        }
        else
        {
            logger.TrackerStarting(address, tracker.Settings.ClusterName, string.Join(", ", tracker.Settings.Seeds));
        }

        // Ready fails if the node stops first. The reason is logged below.
        await tracker.Ready.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (tracker.Ready.IsCompletedSuccessfully)
            logger.TrackerReady(address, tracker.Nodes.Count - 1);

        var reason = await tracker.Lifecycle.Terminated.ConfigureAwait(false);
        if (!tracker.HasFailed)
        {
            logger.TrackerLeft(address);
            return;
        }

        logger.TrackerFailed(address, reason);
        if (node.HasOwnSystem)
        {
            // Process supervisors restart a process only after a nonzero exit code.
            Environment.ExitCode = 1;

            // Wait until the host has started. It would treat an earlier stop as a failed start.
            lifetime.ApplicationStarted.Register(lifetime.StopApplication);
        }
    }
}
