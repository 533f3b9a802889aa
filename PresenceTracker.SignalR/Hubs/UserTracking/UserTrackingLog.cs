using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Hubs.UserTracking;

/// <summary>
/// The log of one tracked hub. One cause affects every connection, so each kind of problem is logged once a minute, and otherwise at the
/// Debug level. Thread-safe.
/// </summary>
internal sealed partial class UserTrackingLog(ILogger logger, string hub, TimeProvider time)
{
    private readonly LogThrottle _throttle = new(time) { Interval = TimeSpan.FromMinutes(1) };

    /// <param name="kind">One of a fixed set of names.</param>
    public void NotListed(string kind, string topic, string reason) =>
        LogNotListed(LevelOf(kind, LogLevel.Warning), hub, LogText.Escape(topic), LogText.Escape(reason));

    public void CallbackFailed(Exception failure) => LogCallbackFailed(LevelOf(nameof(CallbackFailed), LogLevel.Error), failure, hub);

    public void CallbackTimedOut(TimeSpan timeout) =>
        LogCallbackTimedOut(LevelOf(nameof(CallbackTimedOut), LogLevel.Error), hub, timeout.TotalSeconds);

    public void AuthorizerFailed(Exception failure) => LogAuthorizerFailed(LevelOf(nameof(AuthorizerFailed), LogLevel.Error), failure, hub);

    private LogLevel LevelOf(string kind, LogLevel level) => _throttle.ShouldLog(kind) ? level : LogLevel.Debug;

    [LoggerMessage(EventId = 3021, Message = "A connection of hub {Hub} is not listed in topic {Topic}: {Reason}")]
    private partial void LogNotListed(LogLevel level, string hub, string topic, string reason);

    [LoggerMessage(EventId = 3022, Message = "A presence callback of hub {Hub} threw an exception, so a client missed an event")]
    private partial void LogCallbackFailed(LogLevel level, Exception exception, string hub);

    [LoggerMessage(
        EventId = 3042,
        Message = "A presence callback of hub {Hub} did not complete within {Seconds} s, so its client was disconnected"
    )]
    private partial void LogCallbackTimedOut(LogLevel level, string hub, double seconds);

    [LoggerMessage(
        EventId = 3023,
        Message = "The authorizer or TopicSelector threw an exception for a connection of hub {Hub}. The access check will be retried"
    )]
    private partial void LogAuthorizerFailed(LogLevel level, Exception exception, string hub);
}
