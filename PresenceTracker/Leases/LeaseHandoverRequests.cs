using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Leases;

/// <summary>Asks the shards to hand their leases over before the node withdraws or leaves, and logs those that remain.</summary>
internal sealed class LeaseHandoverRequests(NodeRuntime runtime)
{
    // The shards keep their own deadline. This one covers a shard that does not respond.
    private static readonly TimeSpan Timeout = LeaseHandoverRequested.Timeout + TimeSpan.FromSeconds(1);

    /// <summary>Never fails. Does nothing unless the option is on.</summary>
    public async Task RunAsync()
    {
        if (!runtime.Settings.LeaseHandover || !runtime.Shards.IsCompletedSuccessfully)
            return;

        var shards = Enumerable.Range(0, runtime.Settings.ShardCount).Select(AskAsync).ToList();
        Task ended = Task.WhenAny(Task.WhenAll(shards), runtime.Lifecycle.Terminated);
        await ended.WaitAsync(Timeout, runtime.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        if (shards.Where(shard => shard.IsCompleted).Sum(shard => shard.Result) is > 0 and var remaining)
            runtime.Events.Log.LeaseHandoverFailed(remaining);
    }

    private Task<int> AskAsync(int shard)
    {
        var remaining = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new LeaseHandoverRequested(() => runtime.Directory.Nodes, count => remaining.TrySetResult(count));
        runtime.TellUnlessTerminated(Part.Shard0 + shard, request);
        return remaining.Task;
    }
}
