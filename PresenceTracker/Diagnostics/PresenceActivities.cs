using System.Diagnostics;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Diagnostics;

/// <summary>Traces the tracker's operations under the activity source <c>PresenceTracker</c>. Has no cost without listeners.</summary>
internal static class PresenceActivities
{
    public static readonly ActivitySource Source = new("PresenceTracker");

    /// <summary>Starts the activity for a call; <see cref="EndAsync"/> ends it.</summary>
    /// <returns>Null if there are no listeners.</returns>
    public static Activity? Begin(string name, string topic)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        // Restore the current activity, so that the caller's next operations do not become children of this one.
        var current = Activity.Current;
        var activity = Source.StartActivity(name)?.SetTag("presence.topic", topic);
        Activity.Current = current;
        return activity;
    }

    public static async Task<TrackResult> EndAsync(Activity activity, Task<TrackResult> call)
    {
        using (activity)
        {
            try
            {
                var result = await call.ConfigureAwait(false);
                activity.SetTag("presence.status", result.Status.ToString());
                return result;
            }
            catch (Exception failed)
            {
                activity.SetStatus(ActivityStatusCode.Error, failed.Message);
                throw;
            }
        }
    }

    /// <summary>Records a span from the node's start until it has joined and synchronized.</summary>
    public static void CaughtUp(DateTimeOffset startedAt, string node) =>
        Source
            .StartActivity("presence.catch_up", ActivityKind.Internal, parentContext: default, startTime: startedAt)
            ?.SetTag("presence.node", node)
            .Dispose();
}
