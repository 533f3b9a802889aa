using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>
/// One user's WebSocket connection. It keeps the list of its room, and reads only the user and the number of the change from each meta.
/// </summary>
internal sealed class EdgeClient(EdgeClients clients, Uri server, int user) : IDisposable
{
    // In a meta, this prefix is followed by the user's number and the change's number.
    private const string NumbersPrefix = "\"n\":\"";
    private const int UserDigits = 5;
    private const int ChangeDigits = 9;

    private readonly byte[] _listed = new byte[clients.RoomSize];
    private WebSocket? _socket;
    private Socket? _tcpSocket;
    private int _lastRef;
    private volatile bool _hasJoined;

    private string Topic => string.Create(CultureInfo.InvariantCulture, $"room:{user / clients.RoomSize}");

    /// <summary>The number of users in this client's list.</summary>
    public int Listed { get; private set; }

    public bool IsClosed => _socket?.State != WebSocketState.Open;

    /// <summary>The server's latest error reply; null if there was none.</summary>
    public string? LastError { get; private set; }

    /// <summary>Connects, joins the room, and starts reading in the background.</summary>
    public async Task JoinAsync(int change)
    {
        _tcpSocket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await _tcpSocket.ConnectAsync(IPAddress.Loopback, server.Port);
        var stream = new NetworkStream(_tcpSocket, ownsSocket: true);
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes(
                $"GET {server.AbsolutePath}?vsn=2.0.0 HTTP/1.1\r\nHost: {server.Authority}\r\nConnection: "
                    + $"Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
            )
        );
        var answer = new byte[1024];
        for (var length = 0; !answer.AsSpan(0, length).EndsWith("\r\n\r\n"u8); )
        {
            var read = await stream.ReadAsync(answer.AsMemory(length));
            length += read > 0 ? read : throw new IOException("The server is not accepting connections.");
        }

        _socket = WebSocket.CreateFromStream(stream, new WebSocketCreationOptions());
        _ = ReadAsync(_socket);
        await SendAsync(PhoenixFrames.Join(++_lastRef, Topic, $"u{user:d5}", MetaOf(change)));
        _hasJoined = true;
    }

    public ValueTask UpdateAsync(int change) => SendAsync(PhoenixFrames.Update(++_lastRef, Topic, MetaOf(change)));

    public ValueTask SendHeartbeatAsync() => _hasJoined ? SendAsync(PhoenixFrames.Heartbeat) : default;

    /// <summary>Resets the connection, as a network failure would.</summary>
    public void Abort()
    {
        _hasJoined = false;
        _tcpSocket!.LingerState = new LingerOption(enable: true, seconds: 0);
        _tcpSocket.Dispose();
        Array.Clear(_listed);
        Listed = 0;
    }

    public void Dispose() => _socket?.Dispose();

    private string MetaOf(int change) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"name":"User {{user}}","device":"phone","status":"online",{{NumbersPrefix}}{{user:d5}}{{change:d9}}"}"""
        );

    private ValueTask SendAsync(string frame) =>
        _socket!.SendAsync(Encoding.UTF8.GetBytes(frame).AsMemory(), WebSocketMessageType.Text, endOfMessage: true, CancellationToken.None);

    private async Task ReadAsync(WebSocket socket)
    {
        var buffer = new byte[1024];
        try
        {
            for (var length = 0; ; )
            {
                if (length == buffer.Length)
                    Array.Resize(ref buffer, 4 * length);
                var received = await socket.ReceiveAsync(buffer.AsMemory(length), CancellationToken.None);
                length += received.Count;
                if (received.MessageType == WebSocketMessageType.Close)
                    return;
                if (!received.EndOfMessage)
                    continue;

                clients.Received(length);
                Read(buffer.AsSpan(0, length));
                length = 0;
            }
        }
        catch (Exception gone) when (gone is WebSocketException or ObjectDisposedException or IOException or OperationCanceledException)
        {
            // The connection was aborted.
        }
    }

    private void Read(ReadOnlySpan<byte> frame)
    {
        const int NameEnd = 64;
        var start = frame[..Math.Min(NameEnd, frame.Length)];
        if (start.IndexOf("\"presence_state\""u8) >= 0)
        {
            Apply(frame, delta: 1, isDiff: false);
        }
        else if (start.IndexOf("\"presence_diff\""u8) >= 0)
        {
            var leaves = frame.IndexOf("\"leaves\":{"u8);
            Apply(frame[..leaves], delta: 1, isDiff: true);
            Apply(frame[leaves..], delta: -1, isDiff: true);
        }
        else if (frame.IndexOf("error\""u8) >= 0)
        {
            LastError = Encoding.UTF8.GetString(frame);
        }
    }

    private void Apply(ReadOnlySpan<byte> presences, int delta, bool isDiff)
    {
        for (int at; (at = presences.IndexOf("\"n\":\""u8)) >= 0; )
        {
            presences = presences[(at + NumbersPrefix.Length)..];
            _ =
                Utf8Parser.TryParse(presences[..UserDigits], out int member, out _)
                & Utf8Parser.TryParse(presences.Slice(UserDigits, ChangeDigits), out int change, out _);
            ref var listed = ref _listed[member % clients.RoomSize];
            var before = listed;
            listed = (byte)(before + delta);
            if (before == 0)
                Listed++;
            if (listed == 0)
                Listed--;
            clients.RecordChange(change, isGone: listed == 0, isNewChange: isDiff && delta > 0);
        }
    }
}
