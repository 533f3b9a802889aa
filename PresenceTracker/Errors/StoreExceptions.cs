namespace PresenceTracker;

/// <summary>
/// Thrown when a change is in force but the store has not confirmed it. The node keeps trying to store it. The call is safe to repeat.
/// </summary>
/// <param name="inner">The failure of the store. It is not part of the message, which clients can see.</param>
public sealed class NotStoredException(string message, Exception? inner = null) : PresenceException(message, inner)
{
    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Unavailable;
}

/// <summary>
/// Thrown by a store whose data is damaged, has a newer schema, or belongs to another cluster. It stops a node that is not ready yet.
/// </summary>
public sealed class InvalidStoreException(string message, Exception? inner = null) : PresenceException(message, inner)
{
    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.InternalError;
}
