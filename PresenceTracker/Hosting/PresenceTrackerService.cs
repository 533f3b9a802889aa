using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>
/// Ties the node to the host's life: it starts before the application serves, and leaves when the web server has closed its connections,
/// because until then clients here and on other nodes talk to each other. What the operator must know goes to the host's log. Where the
/// tracker cannot go on the application stops too: its reads would answer with what was, for ever. One with an actor system of its own,
/// which is a node for more than presence, lives on.
/// </summary>
internal sealed class PresenceTrackerService(
    IServiceProvider services,
    IHostApplicationLifetime lifetime,
    ILogger<PresenceTrackerService> logger
) : IHostedLifecycleService
{
    // A long request can keep the web server for half a minute. Other nodes must not list for so long what is about to go.
    private static readonly TimeSpan LeavesAfter = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _serverStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // An actor system of the application may get its tracker only as it starts.
    private PresenceNode? _node = HasSystem(services) ? null : services.GetRequiredService<PresenceNode>();
    private Task _left = Task.CompletedTask;
    private Task _logged = Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var node = _node ??= NodeOf(services);
        services.GetRequiredService<ApplicationNode>().CheckOne(services);
        _logged = LogLifeAsync(node);
        node.Tracker.HostShutdown = new HostShutdown(lifetime.ApplicationStopping, CloseServerAsync);
        lifetime.ApplicationStopping.Register(() =>
            _left = node.Tracker.LeaveWithHostAsync(services.GetService<TimeProvider>() ?? TimeProvider.System)
        );
        return Task.CompletedTask;
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // Runs after the web server and all hosted services have stopped, so they can send messages whatever the order of registration.
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        _serverStopped.TrySetResult();
        await _left.WaitAsync(cancellationToken);
        await (_node?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _logged.WaitAsync(cancellationToken);
    }

    private Task CloseServerAsync()
    {
        // Akka.NET takes the signal to end as well, and the host hears it only when the actor system has ended. Not on this thread: it
        // closes the connections.
        if (!lifetime.ApplicationStopping.IsCancellationRequested)
            _ = Task.Run(lifetime.StopApplication);
        return Task.WhenAny(_serverStopped.Task, _node!.Tracker.Stopped, Task.Delay(LeavesAfter));
    }

    private static bool HasSystem(IServiceProvider services) =>
        services.GetService<IServiceProviderIsService>()?.IsService(typeof(ActorSystem)) == true;

    private static PresenceNode NodeOf(IServiceProvider services)
    {
        // First: where the application has a service of its own for it, that may start the tracker in its actor system.
        services.GetRequiredService<Tracker>();
        return services.GetRequiredService<PresenceNode>();
    }

    private async Task LogLifeAsync(PresenceNode node)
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

        try
        {
            await tracker.Ready;
            logger.TrackerReady(address, tracker.Nodes.Count - 1);
        }
        catch (TrackerStoppedException)
        {
            // Told below, as when it stops later.
        }

        var reason = await tracker.Stopped;
        if (tracker.HasFailed)
        {
            logger.TrackerFailed(address, reason);
            if (!node.HasOwnSystem)
            {
                return;
            }

            // Whoever watches over the process starts it anew only if it did not end well.
            Environment.ExitCode = 1;

            // Not before the host has started, which would take that for a start that failed.
            lifetime.ApplicationStarted.Register(lifetime.StopApplication);
        }
        else
        {
            logger.TrackerLeft(address);
        }
    }
}
