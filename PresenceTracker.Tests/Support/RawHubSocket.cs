using System.Net.WebSockets;

namespace PresenceTracker.Tests.Support;

/// <summary>A hub client that reads only on request. Over a real socket, it has a small receive buffer.</summary>
internal sealed class RawHubSocket : IDisposable
{
    private const byte RecordSeparator = 0x1e;

    private readonly WebSocket _socket;
    private readonly List<byte> _received = [];

    private RawHubSocket(WebSocket socket) => _socket = socket;

    public static async Task<RawHubSocket> ConnectAsync(Uri hub)
    {
        var url = new UriBuilder(hub) { Scheme = "ws" }.Uri;
        var raw = new RawHubSocket(
            InMemoryServers.Owns(url)
                ? await InMemoryServers.ConnectAsync(url, [], [], default).InTime()
                : await SocketClient.OpenAsync(url, SmallBufferConnection.NewHandler())
        );
        await raw.SendAsync("""{"protocol":"json","version":1}""");
        return raw;
    }

    public Task InvokeAsync(string method, params object?[] arguments) =>
        SendAsync(
            JsonSerializer.Serialize(
                new
                {
                    type = 1,
                    target = method,
                    arguments,
                }
            )
        );

    /// <summary>Reads the next event, skipping call results and pings.</summary>
    public async Task<HubEvent> ReadAsync()
    {
        while (true)
        {
            using var record = JsonDocument.Parse(await RecordAsync() ?? throw new EndOfStreamException("the server has closed"));
            if (record.RootElement.TryGetProperty("target", out var name))
            {
                var arguments = record.RootElement.GetProperty("arguments");
                return new HubEvent(name.GetString()!, arguments[0].GetString()!, arguments[1].Clone());
            }
        }
    }

    /// <summary>The next record of any kind, as text; null when the server has closed the connection.</summary>
    public async Task<string?> ReadRecordAsync() => await RecordAsync() is { } record ? Encoding.UTF8.GetString(record) : null;

    public void Dispose() => _socket.Dispose();

    /// <summary>Sends a hub protocol record without validating it.</summary>
    public Task SendAsync(string json) =>
        _socket
            .SendAsync((byte[])[.. Encoding.UTF8.GetBytes(json), RecordSeparator], WebSocketMessageType.Text, endOfMessage: true, default)
            .InTime();

    private async Task<byte[]?> RecordAsync()
    {
        var buffer = new byte[64 * 1024];
        int end;
        while ((end = _received.IndexOf(RecordSeparator)) < 0)
        {
            var read = await _socket.ReceiveAsync(buffer, default).InTime();
            if (read.MessageType == WebSocketMessageType.Close)
            {
                return null;
            }

            _received.AddRange(buffer.AsSpan(0, read.Count));
        }

        var record = _received[..end].ToArray();
        _received.RemoveRange(0, end + 1);
        return record;
    }
}
