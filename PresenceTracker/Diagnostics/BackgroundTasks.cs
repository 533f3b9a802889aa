using Microsoft.Extensions.Logging;

namespace PresenceTracker.Diagnostics;

/// <summary>
/// Logs and counts the failures of tasks that nothing awaits, and restarts failed loops. A <see cref="PresenceException"/> is not such a
/// failure: it means that the node or a shard has stopped, which is logged elsewhere.
/// </summary>
/// <param name="log">Returns the node's logger, which exists only once the actors run.</param>
/// <param name="stopped">Completes when the node has stopped.</param>
internal sealed class BackgroundTasks(PresenceMetrics metrics, Func<ILogger> log, Task stopped, TimeProvider time)
{
    /// <summary>Returns how long to wait before a restart: a second at first, doubling up to about a minute.</summary>
    public static TimeSpan BackoffAfter(int restarts) => TimeSpan.FromSeconds(1 << Math.Min(restarts, 6));

    /// <param name="name">A constant name, because it becomes a metric tag.</param>
    /// <param name="logger">Null for the node's logger.</param>
    public void ReportFailure(string name, Exception error, ILogger? logger = null)
    {
        metrics.BackgroundTaskFailed(name);
        (logger ?? log()).BackgroundTaskFailed(error, name);
    }

    /// <summary>Reports the task's failure, if it fails.</summary>
    public void Observe(string name, Task task) => _ = ObserveAsync(name, task);

    /// <summary>Starts <see cref="RunLoopAsync"/> on the thread pool.</summary>
    public void StartLoop(string name, Func<Task> loop) => Observe(name, Task.Run(() => RunLoopAsync(name, loop)));

    /// <summary>Runs the loop, and restarts it after each failure until the node stops or the token is canceled.</summary>
    public async Task RunLoopAsync(string name, Func<Task> loop, CancellationToken cancellationToken = default)
    {
        var restarts = 0;
        do
        {
            try
            {
                await loop().ConfigureAwait(false);
                return;
            }
            catch (Exception error) when (error is not PresenceException)
            {
                ReportFailure(name, error);
            }

            await stopped
                .WaitAsync(BackoffAfter(restarts++), time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        } while (!stopped.IsCompleted && !cancellationToken.IsCancellationRequested);
    }

    private async Task ObserveAsync(string name, Task task)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (task.Exception?.InnerException is { } error and not PresenceException)
            ReportFailure(name, error);
    }
}
