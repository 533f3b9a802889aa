using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>Rejects hub connections during shutdown, and attaches a <see cref="ClientActivity"/> to all others.</summary>
internal class ShutdownAwareConnectionHandler<THub>(
    HubLifetimeManager<THub> lifetimeManager,
    IServiceProvider services,
    IHubProtocolResolver protocolResolver,
    IOptions<HubOptions> globalHubOptions,
    IOptions<HubOptions<THub>> hubOptions,
    ILoggerFactory loggerFactory,
    IUserIdProvider userIdProvider,
    IServiceScopeFactory serviceScopeFactory
)
    : HubConnectionHandler<THub>(
        lifetimeManager,
        protocolResolver,
        globalHubOptions,
        hubOptions,
        loggerFactory,
        userIdProvider,
        serviceScopeFactory
    )
    where THub : Hub
{
    private readonly CancellationToken _stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
    private readonly TimeProvider _time = services.GetService<TimeProvider>() ?? TimeProvider.System;

    /// <summary>
    /// Closes a connection that arrives during shutdown, so that the client moves to another node. SignalR has already closed the existing
    /// connections, and would keep this one until the shutdown timeout. Closing before the handshake makes the client back off.
    /// </summary>
    public override Task OnConnectedAsync(ConnectionContext connection)
    {
        if (_stopping.IsCancellationRequested)
            return Task.CompletedTask;

        ClientActivity.Watch(connection, _time);
        return base.OnConnectedAsync(connection);
    }
}
