using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace PresenceTracker.Tests.Support;

/// <summary>Creates connections with small TCP buffers, so that a client that stops reading soon blocks the server.</summary>
internal static class SmallBufferConnection
{
    /// <summary>Far more than the buffers of such a connection to a <see cref="HubApp"/> hold.</summary>
    public const int OverflowBytes = 2_000_000;

    private const int ReceiveBufferBytes = 4 * 1024;
    private const int SendBufferBytes = 32 * 1024;

    // Linux sizes the send buffer of a server in another process in segments. Loopback segments are 64 KB, so a test would have to fill
    // megabytes. TCP_MAXSEG lowers the segment size to the IPv4 default.
    private const int TcpMaxSegment = 2;
    private const int SegmentBytes = 536;

    // The client and server ports of the connections that are being opened.
    private static readonly ConcurrentDictionary<(int Client, int Server), bool> Opening = new();

    public static SocketsHttpHandler NewHandler() =>
        new()
        {
            ConnectCallback = async (context, cancellationToken) =>
            {
                var address = IPAddress.TryParse(context.DnsEndPoint.Host, out var parsed) ? parsed : IPAddress.Loopback;
                var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                Shrink(socket, ReceiveBufferBytes, SegmentBytes);
                socket.Bind(
                    new IPEndPoint(address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, port: 0)
                );
                Opening[(PortOf(socket.LocalEndPoint), context.DnsEndPoint.Port)] = true;
                await socket.ConnectAsync(address, context.DnsEndPoint.Port, cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            },
            ResponseDrainTimeout = TimeSpan.Zero,
        };

    /// <summary>Call it before the socket connects. Loopback's large buffers and segments hide a slow reader from its server.</summary>
    public static void Shrink(Socket socket, int receiveBufferBytes, int segmentBytes)
    {
        socket.ReceiveBufferSize = receiveBufferBytes;
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpMaxSegment, BitConverter.GetBytes(segmentBytes));
    }

    /// <summary>
    /// Fixes the size of the server's send buffer for these connections. Every operating system would grow it to megabytes, and a large
    /// write would complete long before the client has received it.
    /// </summary>
    public static void LimitSendBuffers(ListenOptions endpoint) =>
        endpoint.Use(
            (ConnectionDelegate next) =>
                connection =>
                {
                    if (Opening.TryRemove((PortOf(connection.RemoteEndPoint), PortOf(connection.LocalEndPoint)), out _))
                        Limit(connection.Features.Get<IConnectionSocketFeature>()!.Socket);
                    return next(connection);
                }
        );

    private static void Limit(Socket socket)
    {
        socket.SendBufferSize = SendBufferBytes;

        // Windows accepts one write of any size into a buffer that is not full, unless there is no buffer. Wine ignores that size.
        if (OperatingSystem.IsWindows())
            socket.SendBufferSize = 0;
    }

    private static int PortOf(EndPoint? endPoint) => (endPoint as IPEndPoint)?.Port ?? 0;
}
