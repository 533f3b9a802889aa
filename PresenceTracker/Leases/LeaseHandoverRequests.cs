using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Leases;

/// <summary>Asks the shards to hand their leases over before the node withdraws or leaves, and logs those that remain.</summary>
internal sealed class LeaseHandoverRequests(NodeRuntime runtime)
{
    // The shards keep their own deadline. This margin covers a shard that does not respond.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    // Enough for the leases that were tracked after the withdrawal, even if its handover has used up the timeout.
    private static readonly TimeSpan TimeLimitMin = TimeSpan.FromSeconds(0.5);

    private long _spentTicks;

    /// <summary>Never fails.</summary>
    public async Task RunAsync()
    {
        if (!runtime.Settings.LeaseHandover || !runtime.Shards.IsCompletedSuccessfully)
            return;

        // The handovers at the withdrawal and at the leave share one timeout.
        var startedAt = runtime.SystemClock.GetTimestamp();
        var limit = new TimeSpan(
            Math.Max(runtime.Settings.LeaseHandoverTimeout.Ticks - Volatile.Read(ref _spentTicks), TimeLimitMin.Ticks)
        );

        var shards = Enumerable.Range(0, runtime.Settings.ShardCount).Select(shard => AskAsync(shard, limit)).ToList();

        // A test's fake clock may never fire the shards' timers. The offers need none.
        var wait = runtime.HasFakeClock ? Margin : limit + Margin;
        Task ended = Task.WhenAny(Task.WhenAll(shards), runtime.Lifecycle.Terminated);
        await ended.WaitAsync(wait, runtime.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _spentTicks, runtime.SystemClock.GetElapsedTime(startedAt).Ticks);

        if (shards.Where(shard => shard.IsCompleted).Sum(shard => shard.Result) is > 0 and var remaining)
            runtime.Events.Log.LeaseHandoverFailed(remaining);
    }

    private Task<int> AskAsync(int shard, TimeSpan limit)
    {
        var remaining = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new LeaseHandoverRequested(() => runtime.Directory.Nodes, count => remaining.TrySetResult(count))
        {
            TimeLimit = limit,
        };
        runtime.TellUnlessTerminated(Part.Shard0 + shard, request);
        return remaining.Task;
    }
}
