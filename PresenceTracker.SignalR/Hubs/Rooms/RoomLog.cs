using System.Text.Json;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Logs what a developer must fix in a hub's rooms. Each kind of warning appears at most once a minute.</summary>
internal sealed partial class RoomLog(ILogger logger, string hub, TimeProvider time)
{
    private readonly LogThrottle _throttle = new(time) { Interval = TimeSpan.FromMinutes(1) };

    public void Unreadable(string what, string room, Exception failure)
    {
        if (_throttle.ShouldLog(what))
            LogUnreadable(what, LogText.Escape(room), hub, LogText.Escape((failure as JsonException)?.Path ?? "$"), failure.GetType().Name);
    }

    public void UnreadableProperties(string room, string properties)
    {
        if (_throttle.ShouldLog(nameof(UnreadableProperties)))
            LogUnreadableProperties(LogText.Escape(room), hub, LogText.Escape(properties));
    }

    public void CallbackFailed(string callback, string room, int attempt, int attemptsMax, Exception failure)
    {
        if (attempt == attemptsMax || _throttle.ShouldLog(callback))
            LogCallbackFailed(failure, callback, LogText.Escape(room), hub, attempt, attemptsMax);
    }

    public void SchedulingFailed(string room, Exception failure)
    {
        if (_throttle.ShouldLog(nameof(SchedulingFailed)))
            LogSchedulingFailed(failure, LogText.Escape(room), hub);
    }

    public void LimitReached(string room, LimitExceededException limit)
    {
        if (_throttle.ShouldLog(limit.Limit))
            LogLimitReached(LogText.Escape(room), hub, limit.Message);
    }

    // Without the exception's message, which can quote the value.
    [LoggerMessage(
        3050,
        LogLevel.Warning,
        "Failed to read a {What} in room {Room} of hub {Hub}, so it is not listed. The property {Property} does not match the type "
            + "({Error}). When you change a property's type, give it a new name"
    )]
    private partial void LogUnreadable(string what, string room, string hub, string property, string error);

    [LoggerMessage(3051, LogLevel.Warning, "Rejected a call for room {Room} of hub {Hub}: {Limit}")]
    private partial void LogLimitReached(string room, string hub, string limit);

    [LoggerMessage(
        3052,
        LogLevel.Warning,
        "Failed to read part of the state of room {Room} of hub {Hub}. These properties do not match the type, and have their default "
            + "values on this server: {Properties}"
    )]
    private partial void LogUnreadableProperties(string room, string hub, string properties);

    [LoggerMessage(3053, LogLevel.Error, "The {Callback} callback for room {Room} of hub {Hub} failed in attempt {Attempt} of {Attempts}")]
    private partial void LogCallbackFailed(Exception exception, string callback, string room, string hub, int attempt, int attempts);

    [LoggerMessage(3054, LogLevel.Error, "Failed to check whether a callback for room {Room} of hub {Hub} is due. It will be retried")]
    private partial void LogSchedulingFailed(Exception exception, string room, string hub);
}
