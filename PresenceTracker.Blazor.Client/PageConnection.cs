using Microsoft.AspNetCore.SignalR.Client;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Blazor.Client;

/// <summary>The hub connection of a page. It is open while any component has a room. Call it only on the renderer's dispatcher.</summary>
internal sealed class PageConnection(Func<HubConnection> buildConnection, PresenceHubClientOptions? options) : IAsyncDisposable
{
    private readonly List<PresenceRoom> _closingRooms = [];
    private PresenceHubClient? _client;
    private int _openRooms;

    public PresenceRoom OpenRoom(string topic)
    {
        if (_client is null)
        {
            _client = new PresenceHubClient(buildConnection(), options);
            _client.Start();
        }

        _openRooms++;
        return new PresenceRoom(_client, topic);
    }

    public async Task CloseRoomAsync(PresenceRoom room)
    {
        _closingRooms.Add(room);

        // After the current render, so that the user stays listed when one component replaces another.
        await Task.Yield();
        PresenceRoom[] rooms = [.. _closingRooms];
        _closingRooms.Clear();
        if (_client is null)
            return;

        // No component is left to show an error, and the client retries a leave that failed temporarily.
        await _client
            .LeaveTogether(rooms)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        _openRooms -= rooms.Length;
        if (_openRooms == 0)
            await DisposeAsync();
    }

    public ValueTask DisposeAsync()
    {
        var client = _client;
        _client = null;
        return client?.DisposeAsync() ?? default;
    }
}
