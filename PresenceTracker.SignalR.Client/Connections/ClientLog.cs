using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Client.Connections;

internal static partial class ClientLog
{
    [LoggerMessage(3440, LogLevel.Debug, "Connected to the presence hub")]
    public static partial void Connected(this ILogger logger);

    [LoggerMessage(3441, LogLevel.Information, "The connection to the presence hub failed or was closed: {Reason}")]
    public static partial void Disconnected(this ILogger logger, string reason);

    [LoggerMessage(3442, LogLevel.Information, "The presence hub rejected {Method} for {Subject} with {Code}: {Reason}")]
    public static partial void Rejected(this ILogger logger, string method, string subject, string? code, string reason);

    [LoggerMessage(3443, LogLevel.Information, "The presence hub ended the subscription to {Subject} with {Code}: {Reason}")]
    public static partial void Ended(this ILogger logger, string subject, string? code, string reason);

    [LoggerMessage(3444, LogLevel.Warning, "Failed to renew the token of the presence connection")]
    public static partial void RenewalFailed(this ILogger logger, Exception error);

    [LoggerMessage(3445, LogLevel.Debug, "Moved to another presence node")]
    public static partial void Moved(this ILogger logger);

    [LoggerMessage(3446, LogLevel.Debug, "Failed to move to another presence node, and will retry")]
    public static partial void MoveFailed(this ILogger logger, Exception? error);

    [LoggerMessage(3447, LogLevel.Error, "An event handler of the presence client failed")]
    public static partial void HandlerFailed(this ILogger logger, Exception error);

    [LoggerMessage(
        3448,
        LogLevel.Warning,
        "This version of SignalR lacks the HubConnection fields {Fields}. Pass the client a URL instead"
    )]
    public static partial void FieldsMissing(this ILogger logger, string fields);
}
