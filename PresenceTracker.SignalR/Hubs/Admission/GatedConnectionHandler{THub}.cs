using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>Registers hub connections with the <see cref="ConnectionGate"/>, and attaches a <see cref="ClientActivity"/>.</summary>
internal class GatedConnectionHandler<THub>(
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
    private readonly ConnectionGate _gate = OnHubMapped(services);
    private readonly bool _servesPresence = ServesPresence(services);
    private bool? _usesAzure;
    private TimeProvider? _time;

    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        // Closing a connection before its handshake makes its client back off.
        if (
            !HubAdmission.HasAdmitted(connection)
            && await _gate.AdmitAsync(connection.ConnectionClosed, needsBans: _servesPresence).ConfigureAwait(false) is not null
        )
            return;

        // Azure SignalR Service chooses the server for a client, and has a graceful shutdown of its own.
        _usesAzure ??= AzureSignalRGuards.IsServiceInUse(services);
        using var live = _usesAzure.Value ? null : _gate.Open(() => HubClient.End(connection.Features, connection.Abort), isHub: true);
        ClientActivity.Watch(connection, live, _time ??= ApplicationClock.Of(services));
        await base.OnConnectedAsync(connection).ConfigureAwait(false);
    }

    private static bool ServesPresence(IServiceProvider services) =>
        typeof(THub).IsAssignableTo(typeof(PresenceHub))
        || services.GetService<IServiceProviderIsService>()?.IsService(typeof(UserTrackingFilter<THub>)) == true;

    private static ConnectionGate OnHubMapped(IServiceProvider services)
    {
        services.GetRequiredService<HubAdmission>().Add(typeof(THub), needsBans: ServesPresence(services));
        return services.GetRequiredService<ConnectionGate>();
    }
}
