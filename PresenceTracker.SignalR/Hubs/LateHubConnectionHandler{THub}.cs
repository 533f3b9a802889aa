using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>Sends clients away that come while the application stops.</summary>
internal class LateHubConnectionHandler<THub>(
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
    /// Ends the connection of a client that comes while the application stops, so that the client goes to another node. SignalR has ended
    /// all others by then, and would keep this one until the server is cut off. A client whose connection ends before the handshake waits
    /// longer after each attempt.
    /// </summary>
    public override Task OnConnectedAsync(ConnectionContext connection)
    {
        if (_stopping.IsCancellationRequested)
            return Task.CompletedTask;

        ClientActivity.Watch(connection, _time);
        return base.OnConnectedAsync(connection);
    }
}
