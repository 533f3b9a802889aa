using System.Diagnostics;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>Creates tracing activities for client calls, under the same source name as the tracker's.</summary>
internal static class PresenceActivities
{
    private static readonly ActivitySource Source = new("PresenceTracker");

    /// <returns>Null if there are no listeners.</returns>
    public static Activity? Join(string topic) =>
        Source.StartActivity("presence.join", ActivityKind.Server)?.SetTag("presence.topic", topic);
}
