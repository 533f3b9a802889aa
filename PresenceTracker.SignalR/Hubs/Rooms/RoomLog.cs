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
}
