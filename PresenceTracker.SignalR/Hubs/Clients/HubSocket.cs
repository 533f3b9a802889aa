using Microsoft.AspNetCore.Connections.Abstractions;
using Microsoft.AspNetCore.Http.Connections.Features;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>
/// Watches the socket of a connection that uses stateful reconnect. The connection outlives its socket: SignalR waits 15 s for a new one.
/// Only users who are actually connected should be listed, so the leave grace starts when the socket breaks, and the presences are tracked
/// again when a new socket arrives.
/// </summary>
internal static class HubSocket
{
#pragma warning disable CA2252 // The feature is marked as a preview, but has been unchanged since .NET 8.
    public static bool HasStatefulReconnect(HubConnectionContext connection) =>
        connection.Features.Get<IStatefulReconnectFeature>() is not null;

    public static void Watch(HubConnectionContext connection, ConnectionPresences presences)
    {
        if (connection.Features.Get<IStatefulReconnectFeature>() is { } reconnects)
        {
            var watch = WatchSocket();
            reconnects.OnReconnected(_ =>
            {
                // Stop watching the old socket first, because a late notification of its close must not affect the new one.
                watch?.Dispose();
                presences.Session.SetConnected(true);
                watch = WatchSocket();
                return Task.CompletedTask;
            });
        }

        IDisposable? WatchSocket() =>
            connection
                .Features.Get<IHttpContextFeature>()
                ?.HttpContext?.RequestAborted.Register(() => presences.Session.SetConnected(false));
    }
#pragma warning restore CA2252
}
