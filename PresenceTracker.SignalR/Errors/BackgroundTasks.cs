using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Errors;

/// <summary>Makes the failures of tasks that nothing awaits visible.</summary>
internal static partial class BackgroundTasks
{
    /// <summary>Logs an error if the task fails, unless it fails because the node has stopped.</summary>
    public static void LogIfFailed(this Task task, ILogger logger, [CallerArgumentExpression(nameof(task))] string operation = "")
    {
        if (!task.IsCompletedSuccessfully)
            _ = ObserveAsync(task, logger, operation);
    }

    private static async Task ObserveAsync(Task task, ILogger logger, string operation)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (TrackerStoppedException)
        {
            // The node logs why it stopped.
        }
        catch (Exception failure)
        {
            LogFailed(logger, failure, operation);
        }
    }

    [LoggerMessage(3040, LogLevel.Error, "The background operation {Operation} failed")]
    private static partial void LogFailed(ILogger logger, Exception exception, string operation);
}
