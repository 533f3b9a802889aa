using Microsoft.Extensions.Logging;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Handlers;

/// <summary>The log messages about handlers and webhooks.</summary>
internal static partial class HandlerLog
{
    /// <summary>Logs why a handler could not start, unless the host or the node was asked to stop.</summary>
    public static void NotStarted(ILogger logger, string handler, Exception error, Tracker tracker)
    {
        if (error is not (OperationCanceledException or TrackerStoppedException) || tracker.HasFailed)
        {
            StartFailed(logger, handler, error.Message);
        }
    }

    /// <summary>Logs why a shard's events have ended, unless a stop was requested. Only shard 0 logs a failure of the whole node.</summary>
    public static void Ended(ILogger logger, string handler, int shard, Exception error, Tracker tracker)
    {
        if (error is ShardUnavailableException)
            ShardFailed(logger, handler, shard, error.Message);
        else if (error is TrackerStoppedException && tracker.HasFailed && shard == 0)
            NodeFailed(logger, handler, error.Message);
    }

    [LoggerMessage(5003, LogLevel.Warning, "Handler {Handler} failed on the {Kind} event of {Presence}, which will be retried: {Error}")]
    public static partial void EventFailed(
        ILogger logger,
        Exception? trace,
        string handler,
        PresenceEventKind kind,
        string presence,
        string error
    );

    [LoggerMessage(5011, LogLevel.Error, "Handler {Handler} still fails on the {Kind} event of {Presence}, which is dropped: {Error}")]
    public static partial void EventDropped(
        ILogger logger,
        Exception? trace,
        string handler,
        PresenceEventKind kind,
        string presence,
        string error
    );

    [LoggerMessage(5012, LogLevel.Error, "This node stopped with at least {Count} events undelivered to {Handler}, from shard {Shard}.")]
    public static partial void EventsLost(ILogger logger, int count, string handler, int shard);

    [LoggerMessage(5013, LogLevel.Warning, "Too many events wait for retries of {Handler}. Those of each failing key are merged.")]
    public static partial void WaitingEventsMerged(ILogger logger, string handler);

    [LoggerMessage(
        5014,
        LogLevel.Warning,
        "Handler {Handler} has an outage: its calls keep failing, and none succeeds. Its events are kept and retried."
    )]
    public static partial void Outage(ILogger logger, string handler);

    [LoggerMessage(5015, LogLevel.Information, "The calls of handler {Handler} are no longer all failing.")]
    public static partial void Recovered(ILogger logger, string handler);

    [LoggerMessage(5004, LogLevel.Warning, "Handler {Handler} failed in ResetAsync. The call will be retried, and events wait for it.")]
    public static partial void ResetFailed(ILogger logger, Exception trace, string handler);

    [LoggerMessage(
        5005,
        LogLevel.Information,
        "Sending {Handler} a reset so that it rebuilds its state, then a join for every current presence. Cause: {Cause}."
    )]
    public static partial void Resetting(ILogger logger, string handler, ResetCause cause);

    [LoggerMessage(
        5006,
        LogLevel.Warning,
        "The event backlog of {Handler} has reached {Bytes} bytes. Until it shrinks, only the net change of each topic is reported."
    )]
    public static partial void BacklogFull(ILogger logger, string handler, long bytes);

    [LoggerMessage(
        5007,
        LogLevel.Warning,
        "This node stopped with {Count} events undelivered to {Handler}. "
            + "Another node will repeat them, or send a reset that tells the receiver to rebuild its state."
    )]
    public static partial void Abandoned(ILogger logger, int count, string handler);

    [LoggerMessage(
        5008,
        LogLevel.Error,
        "{Handler} keeps failing on key {Key} in topic {Topic} while it accepts other events. The key is no longer retried."
    )]
    public static partial void KeyAbandoned(ILogger logger, string handler, string key, string topic);

    [LoggerMessage(5000, LogLevel.Error, "Handler {Handler} failed to start and will receive no events: {Error}")]
    private static partial void StartFailed(ILogger logger, string handler, string error);

    [LoggerMessage(5001, LogLevel.Warning, "Handler {Handler} will receive no more events: {Error}")]
    private static partial void NodeFailed(ILogger logger, string handler, string error);

    [LoggerMessage(5002, LogLevel.Warning, "Handler {Handler} will receive no more events from shard {Shard}: {Error}")]
    private static partial void ShardFailed(ILogger logger, string handler, int shard, string error);
}
