namespace PresenceTracker.Transport;

/// <summary>Where other nodes find the tracker's actors. These paths are part of the wire protocol.</summary>
internal static class ActorPaths
{
    public const string RootName = "presence";
    public const string Root = $"/system/{RootName}";

    /// <summary>The root in release 0.1.</summary>
    public const string LegacyRoot = $"/user/{RootName}";
}
