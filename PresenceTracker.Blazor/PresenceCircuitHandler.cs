using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.Tokens;

namespace PresenceTracker.Blazor;

/// <summary>
/// Forwards circuit lifecycle events to <see cref="CircuitPresence"/>. It does not await them, so that a slow or failed tracker cannot
/// delay the page or terminate its circuit.
/// </summary>
internal sealed class PresenceCircuitHandler(CircuitPresence presence, CircuitEvents events) : CircuitHandler
{
    public override Task OnConnectionUpAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        // Link the circuit's SignalR connection to its session, so that a stopping node can look up the connection's presences.
        ClientActivity.Current?.Live?.Session = () => presence.Client.Session;
        if (ClientActivity.Current?.Connection is { } connection)
            presence.Client.UseSignIn(
                HubCredentials.Of(connection.GetHttpContext(), connection.Features.Get<IConnectionUserFeature>()?.User, new())
            );
        presence.Background.Observe(nameof(PresenceCircuitHandler), presence.ConnectedAsync());
        events.OnConnected();
        return Task.CompletedTask;
    }

    public override Task OnConnectionDownAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        presence.Client.OnDisconnected(ClientActivity.Current?.Silence ?? TimeSpan.Zero);
        return Task.CompletedTask;
    }

    public override Task OnCircuitClosedAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        presence.Background.Observe(nameof(PresenceCircuitHandler), presence.ClosedAsync());
        return Task.CompletedTask;
    }
}
