using System.Diagnostics;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>What connections do, for traces; under the same name as what the tracker does.</summary>
internal static class PresenceActivities
{
    private static readonly ActivitySource Source = new("PresenceTracker");

    /// <returns>Null if there are no listeners.</returns>
    public static Activity? Join(string topic) =>
        Source.StartActivity("presence.join", ActivityKind.Server)?.SetTag("presence.topic", topic);
}
