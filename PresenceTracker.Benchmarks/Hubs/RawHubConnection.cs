using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace PresenceTracker.Benchmarks.Hubs;

/// <summary>
/// A SignalR connection that only scans what it receives for change IDs. It parses no JSON and reads many WebSocket frames per system
/// call, because the clients share the machine with the servers that they measure.
/// </summary>
/// <param name="onChange">Called with each number that follows a <see cref="ChangePrefix"/>.</param>
/// <param name="isPhoenix">Whether to omit SignalR's handshake and record separators, for the Phoenix socket.</param>
internal sealed class RawHubConnection(Action<int> onChange, bool isPhoenix = false) : IDisposable
{
    public const char ChangePrefix = '~';

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly byte[] _buffer = new byte[16 * 1024];
    private int _payloadLeft;

    // The digits read so far. A change ID can span frames and reads.
    private int? _partialId;

    public long ReceivedBytes { get; private set; }

    /// <summary>Opens a WebSocket without negotiation, and selects SignalR's JSON protocol.</summary>
    public async Task ConnectAsync(int port, string path)
    {
        await _socket.ConnectAsync(IPAddress.Loopback, port);
        await _socket.SendAsync(
            Encoding.ASCII.GetBytes(
                $"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                    + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
            )
        );
        for (var length = 0; !_buffer.AsSpan(0, length).EndsWith("\r\n\r\n"u8); )
        {
            var read = await _socket.ReceiveAsync(_buffer.AsMemory(length));
            length += read > 0 ? read : throw new IOException("The server closed the connection before the WebSocket upgrade.");
        }

        if (!_buffer.AsSpan().StartsWith("HTTP/1.1 101"u8))
            throw new IOException("The server rejected the WebSocket upgrade.");
        if (!isPhoenix)
            Send("""{"protocol":"json","version":1}""");
    }

    /// <summary>Sends one ASCII message. A lost connection is reported by <see cref="ReadUntilClosedAsync"/> instead.</summary>
    public void Send(string json)
    {
        const int ShortPayloadMax = 125;
        var payload = Encoding.ASCII.GetBytes(isPhoenix ? json : json + '\u001e');
        ArgumentOutOfRangeException.ThrowIfGreaterThan(payload.Length, ushort.MaxValue);
        ReadOnlySpan<byte> length =
            payload.Length <= ShortPayloadMax
                ? [(byte)(0x80 | payload.Length)]
                : [0x80 | 126, (byte)(payload.Length >> 8), (byte)payload.Length];

        // A final text frame with a masking key of zero, which leaves the payload unchanged (RFC 6455, section 5.2).
        ReadOnlySpan<byte> frame = [0x81, .. length, 0, 0, 0, 0, .. payload];
        _socket.Send(frame, SocketFlags.None, out _);
    }

    public async Task ReadUntilClosedAsync()
    {
        var kept = 0;
        while (await _socket.ReceiveAsync(_buffer.AsMemory(kept)) is > 0 and var read)
        {
            ReceivedBytes += read;
            var partialHeader = ReadFrames(_buffer.AsSpan(0, kept + read));
            partialHeader.CopyTo(_buffer);
            kept = partialHeader.Length;
        }
    }

    /// <summary>Completes the closing handshake, if the socket is still open.</summary>
    public void SendClose() => _socket.Send((ReadOnlySpan<byte>)[0x88, 0x82, 0, 0, 0, 0, 0x03, 0xE8], SocketFlags.None, out _);

    public void Dispose() => _socket.Dispose();

    /// <returns>The incomplete frame header at the end of the data, if any.</returns>
    private ReadOnlySpan<byte> ReadFrames(ReadOnlySpan<byte> data)
    {
        const byte CloseFrame = 0x88;
        while (true)
        {
            var payload = data[..Math.Min(_payloadLeft, data.Length)];
            Scan(payload);
            _payloadLeft -= payload.Length;
            data = data[payload.Length..];
            var (headerLength, payloadLength) = data switch
            {
                [CloseFrame, ..] => throw new IOException("The server closed the WebSocket."),
                [_, < 126 and var length, ..] => (2, length),
                [_, 126, ..] when data.Length >= 4 => (4, BinaryPrimitives.ReadUInt16BigEndian(data[2..])),
                [_, 127, ..] when data.Length >= 10 => (10, (int)BinaryPrimitives.ReadInt64BigEndian(data[2..])),
                _ => (0, 0),
            };
            if (headerLength == 0)
                return data;

            _payloadLeft = payloadLength;
            data = data[headerLength..];
        }
    }

    private void Scan(ReadOnlySpan<byte> payload)
    {
        for (var index = 0; index < payload.Length; index++)
        {
            if (_partialId is not { } id)
            {
                var offset = payload[index..].IndexOf((byte)ChangePrefix);
                if (offset < 0)
                    return;
                index += offset;
                _partialId = 0;
            }
            else if (char.IsAsciiDigit((char)payload[index]))
                _partialId = (10 * id) + payload[index] - '0';
            else
            {
                _partialId = null;
                onChange(id);
            }
        }
    }
}
