using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs.Admission;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Protocols;

namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>
/// Decorates a hub's lifetime manager with presence. Doing this here instead of at registration lets a backplane be added before or after
/// <c>AddPresence</c>. Services that need the tracker are resolved on the first connection, because this handler is created when the hub is
/// mapped, and the node must not start before the host.
/// </summary>
internal sealed class PresenceHubConnectionHandler<THub> : GatedConnectionHandler<THub>
    where THub : Hub
{
    public PresenceHubConnectionHandler(
        HubLifetimeManager<THub> lifetimeManager,
        IServiceProvider services,
        IHubProtocolResolver protocolResolver,
        IOptions<HubOptions> globalHubOptions,
        IOptions<HubOptions<THub>> hubOptions,
        ILoggerFactory loggerFactory,
        IUserIdProvider userIdProvider,
        IServiceScopeFactory serviceScopeFactory
    )
        : base(
            new PresenceHubLifetimeManager<THub>(lifetimeManager, new Lazy<HubConnections>(services.GetRequiredService<HubConnections>)),
            services,
            new PresenceProtocolResolver(
                protocolResolver,
                typeof(THub),
                InEffect(hubOptions.Value, globalHubOptions.Value).MaximumReceiveMessageSize
            ),
            globalHubOptions,
            hubOptions,
            new RefusalLogFilter(loggerFactory),
            userIdProvider,
            serviceScopeFactory
        )
    {
        if (typeof(THub).IsAssignableTo(typeof(PresenceHub)))
        {
            services.GetRequiredService<SignalRInternals>().Check(loggerFactory.CreateLogger<SignalRInternals>());
            AuthorizerNotice.EndpointMapped(services);
        }
    }

    // AddHubOptions copies the global options, including the protocols, into those of the hub. Without it SignalR ignores the latter.
    private static HubOptions InEffect(HubOptions own, HubOptions global) => own.SupportedProtocols is null ? global : own;
}
