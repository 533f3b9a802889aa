using System.Text;
using PresenceTracker.Actors;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker.Leases;

/// <summary>Passes callers' commands for all nodes to <see cref="RemovalsPart"/>. Thread-safe.</summary>
internal sealed class RemovalRequests(NodeRuntime runtime)
{
    public async Task<RemovalOutcome> SendAsync(RemovalFilter filter, RemovalAction action, string reason, LeaseStamp? began = null)
    {
        // No presence has such a name, and the peers could not decode it.
        var (topic, key, owner) = filter;
        if (!Fits(topic, WireLimits.TopicBytesMax) || !Fits(key, WireLimits.KeyBytesMax) || !Fits(owner, WireLimits.OwnerBytesMax))
            return RemovalOutcome.None;

        var record = new RemovalCall(filter, action, reason, began ?? runtime.LeaseClock.Next());
        return await SendAsync(record).ConfigureAwait(false);
    }

    private static bool Fits(string? name, int bytesMax) => name is null || (name != "" && Encoding.UTF8.GetByteCount(name) <= bytesMax);

    private async Task<RemovalOutcome> SendAsync(RemovalCall record)
    {
        var completed = new TaskCompletionSource<RemovalOutcome?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stopRegistration = runtime.WhenTerminated(fault => completed.TrySetException(fault));
        runtime.TellUnlessTerminated(Part.Leases, new RemovalInput.Requested(record, outcome => completed.TrySetResult(outcome)));
        return await completed.Task.ConfigureAwait(false) ?? throw LeaseForwarding.TooManyPendingRequests(runtime.LeaseOptions.RecordsMax);
    }
}
