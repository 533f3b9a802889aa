using System.Net;
using Akka.Event;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>
/// Throttles Akka.Remote's log events for inbound connections that fail the TLS handshake or use another protocol. Akka.Remote logs
/// errors with stack traces for each one, and a load balancer may probe the port every second.
/// </summary>
internal sealed class RejectedConnectionLog(TimeProvider time)
{
    private const string RejectedPrefix = "Rejected incoming connection from ";

    private readonly LogThrottle _logThrottle = new(time);

    public static bool IsRejection(LogEvent log) =>
        log.LogClass.Name == "TcpServerHandler"
        && $"{log.Message}" is var text
        && (
            text.StartsWith(RejectedPrefix, StringComparison.Ordinal)
            || text.StartsWith("TLS handshake failed", StringComparison.Ordinal)
            || log.Cause?.GetType().Name == "NotSslRecordException"
            || IsInvalidFrame(log)
        );

    /// <returns>The warning to log instead. Null for an unrelated event, a secondary TLS event, or a host logged recently.</returns>
    public LogEvent? ThrottledWarningFor(LogEvent log)
    {
        if (!IsRejection(log))
            return null;

        if (IsInvalidFrame(log))
        {
            var host = (log.Message as LogMessage)?.Parameters().OfType<IPEndPoint>().LastOrDefault()?.Address;
            if (host is { IsIPv4MappedToIPv6: true })
                host = host.MapToIPv4();
            var warning =
                $"Closed a connection from {host} that is not using the Akka protocol, or has a different "
                + $"akka.remote.dot-netty.tcp.maximum-frame-size: {log.Cause.Message}";
            return _logThrottle.ShouldLog($"{host}") ? new Warning(log.LogSource, log.LogClass, warning) : null;
        }

        // Throttle by host only, because each connection has a different source port.
        var text = $"{log.Message}";
        var upToHost = text[..Math.Max(text.LastIndexOf(':'), 0)];
        return text.StartsWith(RejectedPrefix, StringComparison.Ordinal) && _logThrottle.ShouldLog(upToHost) ? log : null;
    }

    // The first four bytes of another protocol are read as an invalid frame length.
    private static bool IsInvalidFrame(LogEvent log) => log.Cause?.GetType().Name is "TooLongFrameException" or "CorruptedFrameException";
}
