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

    /// <summary>Never fails. Without the option, the node passes on only the leases that other nodes have handed over to it.</summary>
    public async Task RunAsync()
    {
        if (!runtime.Shards.IsCompletedSuccessfully)
            return;

        // The shards reject offers from now on, so the flag covers every lease that they have accepted.
        var shards = Enumerable.Range(0, runtime.Settings.ShardCount).Select(AskAsync).ToList();
        if (!runtime.Settings.LeaseHandover && !runtime.WasOfferedLeases)
            return;

        var timeout = runtime.Settings.LeaseHandoverTimeout + Margin;
        Task ended = Task.WhenAny(Task.WhenAll(shards), runtime.Lifecycle.Terminated);
        await ended.WaitAsync(timeout, runtime.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        if (shards.Where(shard => shard.IsCompleted).Sum(shard => shard.Result) is > 0 and var remaining)
            runtime.Events.Log.LeaseHandoverFailed(remaining);
    }

    private Task<int> AskAsync(int shard)
    {
        var remaining = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new LeaseHandoverRequested(() => runtime.Directory.Nodes, count => remaining.TrySetResult(count))
        {
            TimeLimit = runtime.Settings.LeaseHandoverTimeout,
            IsOnlyInherited = !runtime.Settings.LeaseHandover,
        };
        runtime.TellUnlessTerminated(Part.Shard0 + shard, request);
        return remaining.Task;
    }
}
