using PresenceTracker.Actors;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Moderation;

/// <summary>Forwards each change of the bans topic to <see cref="BansActor"/>, which keeps that topic in step with its ban table.</summary>
/// <remarks>The topic lists each ban as a lease (a presence that expires), for applications.</remarks>
internal sealed class BanLeaseFeed(Tracker tracker, NodeRuntime runtime)
{
    // Gives a crashed shard time to restart.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private TopicView _view = TopicView.Empty(Tracker.BansTopic);

    /// <summary>Fails when the node has stopped or the shard stays down. The ban table works without the topic.</summary>
    public async Task RunAsync()
    {
        while (true)
        {
            try
            {
                var leases = await tracker.SubscribeAsync(Tracker.BansTopic).ConfigureAwait(false);
                await using var leasesLifetime = leases.ConfigureAwait(false);
                Pass(TopicDiff.Between(_view, leases.Snapshot));
                await foreach (var diff in leases.ReadAllAsync().ConfigureAwait(false))
                    Pass(diff);
            }
            catch (ShardUnavailableException crashed) when (!crashed.IsForGood)
            {
                // Subscribe again after the shard has restarted.
            }

            await Task.Delay(RetryAfter, runtime.SystemClock).ConfigureAwait(false);
        }
    }

    private void Pass(TopicDiff diff)
    {
        _view = diff.After;
        runtime.TellUnlessTerminated(Part.Bans, diff);
    }
}
