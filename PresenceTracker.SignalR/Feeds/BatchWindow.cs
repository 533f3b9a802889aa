using PresenceTracker.Load;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Decides when a topic's next batch is sent to clients. A topic has a window that grows with its size. On a busy node, the topics with
/// shorter windows wait for one shared tick instead. See decision 20 in docs/internals/decisions.md. Thread-safe.
/// </summary>
internal sealed class BatchWindow(PresenceHubOptions options, ProcessLoad load, TimeProvider clock)
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);

    // The first change after this time without one is sent at once.
    private static readonly TimeSpan QuietPeriod = 4 * Tick;

    private readonly Lock _gate = new();
    private TaskCompletionSource? _tick;
    private ITimer? _timer;

    /// <summary>The window that the number of subscribers demands.</summary>
    public TimeSpan ForSize(int subscribers) => Min(options.DiffWindowPerConnection * subscribers, options.DiffWindowMax);

    /// <summary>Whether a topic's next batch is its first after a quiet period.</summary>
    /// <param name="idle">The time since the topic's previous batch.</param>
    /// <param name="lastChanges">The number of changes in that batch.</param>
    public bool IsQuiet(TimeSpan idle, int lastChanges) =>
        // A topic's shed updates arrive together, and the pause between them must not look like a quiet topic.
        idle > QuietPeriod + (lastChanges > 1 ? load.Latest.SheddingInterval : TimeSpan.Zero);

    /// <summary>Whether a topic writes through <see cref="ProcessLoad.Writers"/>. A quiet one skips that on a busy node.</summary>
    public bool QueuesWrites(bool isQuiet) =>
        options.HasDefaultDiffWindow
        && options.DiffWindowMax >= Tick + ProcessLoad.WriterWaitMax
        && load.HasWriteBacklog
        && !(isQuiet && load.IsBusy());

    /// <returns>The next tick, or null if the topic follows its own window.</returns>
    public Task? NextTick(int subscribers, bool isQuiet)
    {
        var length = Min(Tick, options.DiffWindowMax);
        if (isQuiet || subscribers == 0 || !options.HasDefaultDiffWindow || ForSize(subscribers) >= length || !load.IsBusy())
            return null;

        lock (_gate)
        {
            if (_tick is null)
            {
                // The topics continue in parallel on the thread pool, so that one with a slow enricher delays no other.
                _tick = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _timer ??= clock.CreateTimer(_ => EndTick(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _timer.Change(length, Timeout.InfiniteTimeSpan);
            }

            return _tick.Task;
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private void EndTick()
    {
        lock (_gate)
        {
            _tick!.SetResult();
            _tick = null;
        }
    }
}
