namespace PresenceTracker;

/// <summary>How far a stopping node is in moving its clients to other nodes.</summary>
internal enum DrainState
{
    None,
    Draining,
    Drained,
}
