using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Sending;

/// <summary>Limits the number of compressed WebSockets, because the heap's limit does not cover their native memory. Thread-safe.</summary>
internal sealed partial class CompressionBudget(Tracker tracker, ILogger logger)
{
    // The state of zlib for both directions.
    private const long SocketBytes = 300 * 1024;

    // The runtime's own memory outside the heap.
    private const long RuntimeBytes = 80 * 1024 * 1024;

    private readonly LogThrottle _throttle = new(tracker.SystemClock);
    private readonly long _socketsMax = tracker.Settings.OverloadProtection
        ? BytesFor(tracker.Load.HeapLimit) / SocketBytes
        : long.MaxValue;
    private long _sockets;

    /// <summary>Returns whether the client offers compression and the budget has room, which it keeps until the request ends.</summary>
    public bool TryReserve(HttpContext http)
    {
        if (!http.Request.Headers.SecWebSocketExtensions.ToString().Contains("permessage-deflate", StringComparison.Ordinal))
            return false;

        if (Interlocked.Increment(ref _sockets) <= _socketsMax)
        {
            http.Response.RegisterForDispose(new Reservation(this));
            return true;
        }

        Interlocked.Decrement(ref _sockets);
        if (_throttle.ShouldLog(nameof(CompressionBudget)))
            LogExhausted(_socketsMax);
        return false;
    }

    // .NET gives the heap three quarters of a container's memory, so a third of the heap's limit remains.
    private static long BytesFor(long heapLimit) => Math.Max(heapLimit / 16, (heapLimit / 3) - RuntimeBytes);

    [LoggerMessage(
        3285,
        LogLevel.Warning,
        "Further WebSockets connect without compression, because this process has memory for only {Count} compressed ones. "
            + "Give it more memory, add nodes, or turn off CompressWebSockets (--hub-compress-websockets)"
    )]
    private partial void LogExhausted(long count);

    private sealed class Reservation(CompressionBudget budget) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref budget._sockets);
    }
}
