using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.Rooms;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// Extends SignalR's handler: <see cref="HubAdmission"/> throttles new connections and registers them for the drain at shutdown, and
/// <see cref="ClientActivity"/> notes when each last received data. A hub that serves presence may also have to wait for the bans to load.
/// </summary>
internal class GatedConnectionHandler<THub>(
    HubLifetimeManager<THub> lifetimeManager,
    IHubProtocolResolver protocols,
    ILoggerFactory loggers,
    IServiceProvider services
)
    : HubConnectionHandler<THub>(
        lifetimeManager,
        protocols,
        services.GetRequiredService<IOptions<HubOptions>>(),
        services.GetRequiredService<IOptions<HubOptions<THub>>>(),
        loggers,
        services.GetRequiredService<IUserIdProvider>(),
        services.GetRequiredService<IServiceScopeFactory>()
    )
    where THub : Hub
{
    private readonly HubAdmission _admission = services
        .GetRequiredService<HubAdmission>()
        .Add(
            typeof(THub),
            needsBans: ServesPresence(services),
            needsMemory: ServesPresence(services) || UsesHubPresence() || RoomHub.HasRooms(services, typeof(THub))
        );
    private readonly bool _hasRooms = RoomHub.HasRooms(services, typeof(THub));
    private TimeProvider? _time;

    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        // Closing a connection before its handshake makes its client back off.
        if (!await _admission.TryAdmitAsync(connection, typeof(THub)).ConfigureAwait(false))
            return;

        using var memory = _admission.CountMemory(typeof(THub));
        using var live = _admission.Open(connection);
        if (_hasRooms && !await WaitUntilReadyAsync(connection).ConfigureAwait(false))
            return;

        ClientActivity.Watch(connection, live, _time ??= ApplicationClock.Of(services));
        await base.OnConnectedAsync(connection).ConfigureAwait(false);
    }

    // A hub method decides on the members and the state of a room, which a node that has just started does not have yet.
    private async Task<bool> WaitUntilReadyAsync(ConnectionContext connection)
    {
        var ready = services.GetRequiredService<Tracker>().Lifecycle.Ready;
        await ready.WaitAsync(connection.ConnectionClosed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ready.IsCompletedSuccessfully;
    }

    private static bool UsesHubPresence() =>
        typeof(THub)
            .GetConstructors()
            .Concat<MethodBase>(typeof(THub).GetMethods())
            .SelectMany(method => method.GetParameters())
            .Any(parameter => parameter.ParameterType == typeof(HubPresence));

    private static bool ServesPresence(IServiceProvider services) =>
        typeof(THub).IsAssignableTo(typeof(PresenceHub))
        || services.GetService<IServiceProviderIsService>()?.IsService(typeof(UserTrackingFilter<THub>)) == true;
}
