using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.Host.Monitoring;

/// <summary>
/// Logs unexpected exceptions from hub methods. It replaces SignalR's own log, which records every rejected call as an error with a stack
/// trace, so that any client could flood it.
/// </summary>
internal sealed partial class HubErrorLog(ILogger<HubErrorLog> logger) : IPassiveHubFilter
{
    /// <summary>The log category of SignalR that the Host turns off.</summary>
    public const string ReplacedCategory = "Microsoft.AspNetCore.SignalR.Internal.DefaultHubDispatcher";

    public async ValueTask<object?> InvokeMethodAsync(
        HubInvocationContext invocationContext,
        Func<HubInvocationContext, ValueTask<object?>> next
    )
    {
        try
        {
            return await next(invocationContext);
        }
        catch (Exception error) when (error is not HubException)
        {
            // A HubException is not logged, because it reports the caller's own mistake to the caller.
            LogMethodFailed(error, invocationContext.HubMethodName);
            throw;
        }
    }

    [LoggerMessage(4304, LogLevel.Error, "The hub method {Method} failed")]
    private partial void LogMethodFailed(Exception error, string method);
}
