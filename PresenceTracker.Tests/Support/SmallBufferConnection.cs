using System.Net.Sockets;

namespace PresenceTracker.Tests.Support;

/// <summary>Creates connections with small TCP buffers, so that a client that stops reading soon blocks the server.</summary>
internal static class SmallBufferConnection
{
    private const int ReceiveBufferBytes = 4 * 1024;

    // The kernel sizes the server's send buffer in segments. Loopback segments are 64 KB, so a test would have to fill megabytes.
    // TCP_MAXSEG lowers the segment size to the IPv4 default.
    private const int TcpMaxSegment = 2;
    private const int SegmentBytes = 536;

    public static SocketsHttpHandler NewHandler() =>
        new()
        {
            ConnectCallback = async (context, cancellationToken) =>
            {
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = ReceiveBufferBytes };
                if (OperatingSystem.IsLinux())
                {
                    socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpMaxSegment, BitConverter.GetBytes(SegmentBytes));
                }

                await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            },
            ResponseDrainTimeout = TimeSpan.Zero,
        };
}
