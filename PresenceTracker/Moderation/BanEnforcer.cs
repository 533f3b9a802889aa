using Microsoft.Extensions.Logging;
using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Reading;

namespace PresenceTracker.Moderation;

/// <summary>Disconnects this node's users when a ban begins or changes. Every node does so, because it may learn of a ban late.</summary>
internal sealed class BanEnforcer(Tracker tracker, NodeRuntime runtime, ILogger log)
{
    public Task RunAsync() => Task.WhenAll(EnforceLoadedAsync(), EnforceChangesAsync());

    // A presence of a lost node is "held": other nodes keep listing it for a grace period (LeaveGrace).
    private Task RemoveHeldAsync(IEnumerable<Presence> presences, string reason)
    {
        var ids = presences.Where(presence => presence.LeaveGrace > TimeSpan.Zero).Select(presence => presence.Id);
        List<WriteOperation> removals = [.. ids.Select(id => new WriteOperation.Untrack(id, RemovalCause.Removed, reason))];
        return removals.Count == 0 ? Task.CompletedTask : runtime.Calls.WriteAsync(removals, CancellationToken.None);
    }

    // Enforces the bans loaded at startup. Raises no public event, because a slow handler must not delay the node's readiness.
    private async Task EnforceLoadedAsync()
    {
        if (await Task.WhenAny(runtime.Bans.Loaded.Task, runtime.Terminated).ConfigureAwait(false) == runtime.Terminated)
            return;

        // Lease writes have waited for the sync, like the bans. A banned user's lease must be listed before it can be removed.
        if (runtime.Bans.Registers.Any())
            await runtime.Calls.WaitUntilAppliedAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        foreach (var (banKey, value) in runtime.Bans.Registers)
        {
            if (BanView.InForce(banKey, value, runtime.Clock) is not { } ban)
                continue;

            await RemovePresencesAsync(banKey.Key, ban).ConfigureAwait(false);
            runtime.Events.RaiseBanLoaded(banKey.Key, ban);
        }

        runtime.Bans.Enforced.SetResult();
    }

    private async Task EnforceChangesAsync()
    {
        using var stopRegistration = runtime.WhenTerminated(_ => runtime.Bans.Stop());

        // Wait for the peers' bans too, because an outdated store can hold a ban that they know to be lifted. But if the store could not
        // be read (FirstAttempt yields the error), new bans must not wait for it.
        if (runtime.Store is { } store && await store.FirstAttempt.ConfigureAwait(false) is null)
            await Task.WhenAny(runtime.Bans.Loaded.Task, runtime.Terminated).ConfigureAwait(false);
        await foreach (var banKey in runtime.Bans.Changes().ConfigureAwait(false))
        {
            if (runtime.Terminated.IsCompleted)
                return;
            if (BanView.InForce(banKey, runtime.Bans[banKey], runtime.Clock) is not { } ban)
                continue;

            await RemovePresencesAsync(banKey.Key, ban).ConfigureAwait(false);

            // A ban from one topic leaves the user's other connections open.
            if (ban.Topic is null)
                runtime.Events.RemoveUser(banKey.Key, ban.Reason);
            runtime.Events.RaiseBanChanged(banKey.Key, ban);
        }
    }

    private async Task RemovePresencesAsync(string key, PresenceBan ban)
    {
        try
        {
            var listed = ban.Topic is null ? tracker.GetAllByKey(key) : tracker.GetAllByKey(ban.Topic, key);
            var own = listed.Where(presence => presence.Node.Address == tracker.Self.Address).ToList();
            if (own.Count > 0)
                await tracker.RemoveAsync(own, ban.Reason, disconnect: true).ConfigureAwait(false);

            // Also remove the copies of other nodes' presences, because such a node may be gone, or die before it learns of the ban.
            await RemoveHeldAsync(listed.Except(own), ban.Reason).ConfigureAwait(false);
        }
        catch (TrackerStoppedException)
        {
            // The presences have ended with the node.
        }
        catch (PresenceException failure)
        {
            log.BanEnforcementFailed(failure, LogText.Escape(key));
        }
    }
}
