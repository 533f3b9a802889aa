using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Storage;

/// <summary>Whether the store works, with the logs and the counter of its failures. Thread-safe.</summary>
internal sealed partial class StoreHealth(NodeMeter meter, TimeProvider time)
{
    private readonly Counter<long> _failures = meter.Counter(
        "presence.store.failures",
        "{failure}",
        "Failed attempts to use the store, by operation."
    );

    private volatile LogThrottle _throttle = new(time);
    private volatile bool _isFailing;

    public ILogger Log { get; set; } = NullLogger.Instance;

    public bool IsFailing => _isFailing;

    /// <summary>Records a successful round of the write loop. After a recovery, the next failure is logged at once.</summary>
    public void SyncSucceeded()
    {
        if (!_isFailing)
            return;

        (_isFailing, _throttle) = (false, new LogThrottle(time));
        LogRecovered(Log);
    }

    public void SyncFailed(Exception error)
    {
        _isFailing = true;
        if (Count("sync", error))
            LogSyncFailed(Log, FailureText.Of(error));
    }

    public void LookupFailed(Exception error)
    {
        if (Count("lookup", error))
            LogLookupFailed(Log, FailureText.Of(error));
    }

    public void StoppedUnsaved(int rows) => LogStoppedUnsaved(Log, rows);

    /// <returns>Whether to log the failure.</returns>
    private bool Count(string operation, Exception error)
    {
        _failures.Add(1, meter.Node, new("operation", operation));
        return _throttle.ShouldLog($"{operation} {error.GetType()} {error.GetBaseException().GetType()}");
    }

    [LoggerMessage(1200, LogLevel.Warning, "Failed to use the store for bans and last-seen times, and will retry: {Error}")]
    private static partial void LogSyncFailed(ILogger logger, string error);

    [LoggerMessage(1201, LogLevel.Information, "The store for bans and last-seen times has recovered.")]
    private static partial void LogRecovered(ILogger logger);

    [LoggerMessage(1202, LogLevel.Warning, "Failed to look up last-seen times in the store: {Error}")]
    private static partial void LogLookupFailed(ILogger logger, string error);

    [LoggerMessage(1203, LogLevel.Warning, "The node is stopping before its last write to the store has succeeded. Queued rows: {Rows}")]
    private static partial void LogStoppedUnsaved(ILogger logger, int rows);
}
