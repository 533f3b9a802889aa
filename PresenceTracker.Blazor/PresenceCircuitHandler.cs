using Microsoft.AspNetCore.Components.Server.Circuits;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Blazor;

/// <summary>
/// Tells the presences of a circuit what becomes of it. Waits for nothing: Blazor would hold up the page, or end its circuit, for what is
/// wrong with the tracker.
/// </summary>
internal sealed class PresenceCircuitHandler(CircuitPresence presence) : CircuitHandler
{
    public override Task OnConnectionUpAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        presence.Background.Observe(nameof(PresenceCircuitHandler), presence.ConnectedAsync());
        return Task.CompletedTask;
    }

    public override Task OnConnectionDownAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _ = presence.DisconnectedAsync(ClientActivity.Current?.Silence ?? TimeSpan.Zero);
        return Task.CompletedTask;
    }

    public override Task OnCircuitClosedAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        presence.Background.Observe(nameof(PresenceCircuitHandler), presence.ClosedAsync());
        return Task.CompletedTask;
    }
}
