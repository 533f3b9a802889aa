using System.Text.Json;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>A client that opens views one at a time, and discards their content.</summary>
internal sealed class ViewingClient : IDisposable
{
    private static readonly TimeSpan FrameTimeout = TimeSpan.FromSeconds(30);

    private readonly RawHubConnection _connection;
    private volatile TaskCompletionSource? _nextFrame;
    private Task _reading = Task.CompletedTask;

    private ViewingClient() => _connection = new(_ => _nextFrame?.TrySetResult());

    public bool IsDropped => _reading.IsCompleted;

    public static async Task<ViewingClient[]> ConnectAsync(HubProcess server, int count)
    {
        var clients = new ViewingClient[count];
        for (var index = 0; index < count; index++)
        {
            var client = clients[index] = new ViewingClient();
            await client._connection.ConnectAsync(server.Url.Port, PresenceHubProgram.RoomsPath);
            client._reading = client._connection.ReadUntilClosedAsync();
        }

        return clients;
    }

    /// <summary>Sends a query, and waits for the next frame of any view.</summary>
    public Task WatchAsync(int view, object query)
    {
        var frame = _nextFrame = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var arguments = $"\"{RawHubConnection.ChangePrefix}{view}\",{JsonSerializer.Serialize(query)}";
        _connection.Send($$"""{"type":1,"invocationId":"1","target":"WatchPresenceView","arguments":[{{arguments}}]}""");
        return frame.Task.WaitAsync(FrameTimeout);
    }

    public void Dispose() => _connection.Dispose();
}
