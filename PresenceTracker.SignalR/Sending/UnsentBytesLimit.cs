using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using TcpSocket = System.Net.Sockets.Socket;

namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Limits what Linux buffers for a TCP connection without sending it, so that a slow client's backlog stays in its <see cref="Outbox"/>,
/// where it can be merged. Unlike a small send buffer, it does not limit the data in flight, so a distant client keeps its throughput.
/// </summary>
internal sealed class UnsentBytesLimit(TcpSocket socket)
{
    private const int BytesMax = 16 * 1024;

    // TCP_NOTSENT_LOWAT, TCP_INFO, and the position of tcpi_bytes_acked, from linux/tcp.h.
    private const int NotSentLowWatermark = 25;
    private const int TcpInfo = 11;
    private const int BytesAckedOffset = 120;

    private long _acknowledgedAtSample;

    public bool IsLifted { get; private set; }

    /// <summary>Applies the limit to the request's connection.</summary>
    /// <returns>Null if the platform or the server does not allow it, or other requests share the connection.</returns>
    public static UnsentBytesLimit? TryApplyTo(HttpContext context)
    {
        if (
            !OperatingSystem.IsLinux()
            || HttpProtocol.IsHttp2(context.Request.Protocol)
            || context.Features.Get<IConnectionSocketFeature>()?.Socket is not { ProtocolType: ProtocolType.Tcp } connection
        )
            return null;

        var limit = new UnsentBytesLimit(connection);
        return limit.TrySet(BytesMax) ? limit : null;
    }

    /// <summary>Returns to the system's default. A write that is waiting continues.</summary>
    public void Lift() => IsLifted = TrySet(0);

    public void SampleProgress() => _acknowledgedAtSample = ReadAcknowledgedBytes();

    /// <summary>Applies a lifted limit again if the peer has received anything since <see cref="SampleProgress"/>.</summary>
    public void RestoreAfterProgress()
    {
        if (IsLifted && ReadAcknowledgedBytes() != _acknowledgedAtSample)
            IsLifted = !TrySet(BytesMax);
    }

    /// <returns>The number of bytes that the peer has acknowledged; zero if that is unknown.</returns>
    private long ReadAcknowledgedBytes()
    {
        Span<byte> info = stackalloc byte[BytesAckedOffset + sizeof(long)];
        try
        {
            var length = socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info);
            return length == info.Length ? BitConverter.ToInt64(info[BytesAckedOffset..]) : 0;
        }
        catch (Exception failure) when (IsClosedOrUnsupported(failure))
        {
            return 0;
        }
    }

    private static bool IsClosedOrUnsupported(Exception failure) => failure is SocketException or ObjectDisposedException;

    private bool TrySet(int bytes)
    {
        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, NotSentLowWatermark, BitConverter.GetBytes(bytes));
            return true;
        }
        catch (Exception failure) when (IsClosedOrUnsupported(failure))
        {
            return false;
        }
    }
}
