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
        IHubProtocolResolver protocols,
        ILoggerFactory loggers,
        IServiceProvider services
    )
        : base(
            new PresenceHubLifetimeManager<THub>(lifetimeManager, new Lazy<HubConnections>(services.GetRequiredService<HubConnections>)),
            new PresenceProtocolResolver(protocols, typeof(THub), OptionsInEffect(services).MaximumReceiveMessageSize),
            new RefusalLogFilter(loggers),
            services
        )
    {
        if (typeof(THub).IsAssignableTo(typeof(PresenceHub)))
            services.GetRequiredService<SignalRInternals>().Check(loggers.CreateLogger<SignalRInternals>());
    }

    // AddHubOptions copies the global options, including the protocols, into those of the hub. Without it SignalR ignores the latter.
    private static HubOptions OptionsInEffect(IServiceProvider services) =>
        services.GetRequiredService<IOptions<HubOptions<THub>>>().Value is { SupportedProtocols: not null } own
            ? own
            : services.GetRequiredService<IOptions<HubOptions>>().Value;
}
