using PresenceTracker.Actors;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Storage;

namespace PresenceTracker.Hosting;

/// <summary>Connects the store's loop to the startup of its node.</summary>
internal sealed class StoreOwner(Tracker tracker, NodeRuntime runtime) : IStoreOwner
{
    public string ClusterName => runtime.Settings.ClusterName;

    public Task ActorsStarted => runtime.ActorsStarted.Task;

    public async Task LoadAsync(List<StoredLastSeen> rows)
    {
        // The row of a user who is still online is not a departure. Only a synchronized node knows who is.
        await runtime.Synced.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        rows.RemoveAll(row => row.IsOnline && tracker.IsOnline(row.Key));
        runtime.LastSeen.Load(rows);
    }

    public bool TryAbortStartup(string reason)
    {
        if (runtime.Ready.IsCompleted)
            return false;

        runtime[Part.Coordinator].Tell(new PresenceSupervisor.Failing(reason.TrimEnd('.')), ActorRefs.NoSender);
        runtime[Part.Coordinator].Tell(new MembershipInput.LeaveRequested(), ActorRefs.NoSender);
        return true;
    }
}
