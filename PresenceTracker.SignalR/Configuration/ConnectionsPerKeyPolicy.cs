namespace PresenceTracker;

/// <summary>What happens when a connection joins under a key that has reached <c>ConnectionsPerKeyMax</c>.</summary>
public enum ConnectionsPerKeyPolicy
{
    /// <summary>
    /// The join waits one second for another connection to close, and is then rejected with <see cref="PresenceErrorCode.LimitExceeded"/>.
    /// </summary>
    RejectNewest = 0,

    /// <summary>The join succeeds, and the key's oldest connection is closed with <see cref="PresenceErrorCode.Replaced"/>.</summary>
    CloseOldest = 1,
}
