using System.Net;
using Akka.Event;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>
/// Throttles Akka.Remote's log events for connections that use another protocol, and for inbound ones that fail the TLS handshake.
/// Akka.Remote logs errors with stack traces for each one. A load balancer may probe the port every second, and a node retries as often.
/// </summary>
internal sealed class RejectedConnectionLog(TimeProvider time)
{
    private const string InboundHandler = "TcpServerHandler";
    private const string OutboundHandler = "TcpClientHandler";
    private const string RejectedPrefix = "Rejected incoming connection from ";

    private readonly LogThrottle _logThrottle = new(time);

    public static bool IsRejection(LogEvent log) => IsInvalidFrame(log) || IsInboundTlsFailure(log);

    /// <returns>The warning to log instead. Null for an unrelated event, a secondary TLS event, or a peer logged recently.</returns>
    public LogEvent? ThrottledWarningFor(LogEvent log)
    {
        if (!IsRejection(log))
            return null;

        if (IsInvalidFrame(log))
        {
            var peer = PeerOf(log);
            var warning =
                $"Closed a connection {peer} that is not using the Akka protocol, or has a different "
                + $"akka.remote.dot-netty.tcp.maximum-frame-size: {log.Cause.Message}";
            return _logThrottle.ShouldLog(peer) ? new Warning(log.LogSource, log.LogClass, warning) : null;
        }

        // Throttle by host only, because each connection has a different source port.
        var text = $"{log.Message}";
        var upToHost = text[..Math.Max(text.LastIndexOf(':'), 0)];
        return text.StartsWith(RejectedPrefix, StringComparison.Ordinal) && _logThrottle.ShouldLog(upToHost) ? log : null;
    }

    // The first four bytes of another protocol are read as an invalid frame length.
    private static bool IsInvalidFrame(LogEvent log) =>
        log.LogClass.Name is InboundHandler or OutboundHandler
        && log.Cause?.GetType().Name is "TooLongFrameException" or "CorruptedFrameException";

    private static bool IsInboundTlsFailure(LogEvent log) =>
        log.LogClass.Name == InboundHandler
        && $"{log.Message}" is var text
        && (
            text.StartsWith(RejectedPrefix, StringComparison.Ordinal)
            || text.StartsWith("TLS handshake failed", StringComparison.Ordinal)
            || log.Cause?.GetType().Name == "NotSslRecordException"
        );

    // The port identifies the peer only if this node has opened the connection.
    private static string PeerOf(LogEvent log)
    {
        var remote = (log.Message as LogMessage)?.Parameters().OfType<IPEndPoint>().LastOrDefault();
        if (remote is { Address.IsIPv4MappedToIPv6: true })
            remote = new IPEndPoint(remote.Address.MapToIPv4(), remote.Port);
        return log.LogClass.Name == OutboundHandler ? $"to {remote}" : $"from {remote?.Address}";
    }
}
