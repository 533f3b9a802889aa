using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace PresenceTracker.Tests.Support;

/// <summary>Creates connections with small TCP buffers, so that a client that stops reading soon blocks the server.</summary>
internal static class SmallBufferConnection
{
    private const int ReceiveBufferBytes = 4 * 1024;
    private const int SendBufferBytes = 32 * 1024;

    // The kernel sizes the server's send buffer in segments. Loopback segments are 64 KB, so a test would have to fill megabytes.
    // TCP_MAXSEG lowers the segment size to the IPv4 default.
    private const int TcpMaxSegment = 2;
    private const int SegmentBytes = 536;

    /// <summary>Far more than the buffers of such a connection to a <see cref="HubApp"/> hold. They are small only on Linux.</summary>
    public static int OverflowBytes => OperatingSystem.IsLinux() ? 2_000_000 : 24_000_000;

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

    /// <summary>
    /// Fixes the size of the server's send buffer for these connections. With BBR congestion control, Linux would grow it to megabytes
    /// while the client reads, and a large write would complete long before the client has received it.
    /// </summary>
    public static void LimitSendBuffers(ListenOptions endpoint) =>
        endpoint.Use(
            (ConnectionDelegate next) =>
                connection =>
                {
                    if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket && HasSmallSegments(socket))
                        socket.SendBufferSize = SendBufferBytes;
                    return next(connection);
                }
        );

    private static bool HasSmallSegments(Socket socket)
    {
        if (!OperatingSystem.IsLinux())
            return false;

        Span<byte> size = stackalloc byte[sizeof(int)];
        socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpMaxSegment, size);
        return BitConverter.ToInt32(size) <= SegmentBytes;
    }
}
