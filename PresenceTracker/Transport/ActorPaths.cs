namespace PresenceTracker.Transport;

/// <summary>Where other nodes find the tracker's actors. These paths are part of the wire protocol.</summary>
internal static class ActorPaths
{
    public const string RootName = "presence";
    public const string Root = $"/system/{RootName}";
}
