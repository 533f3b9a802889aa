namespace PresenceTracker.Protocol.Presences;

/// <summary>Why a presence is no longer listed.</summary>
public enum LeaveReason
{
    /// <summary>
    /// It left, but only the outcome is known. For example, this node was cut off for longer than the operation logs reach back.
    /// </summary>
    Unobserved = 0,

    /// <summary>Its owner ended it.</summary>
    Untracked = 1,

    /// <summary>A newer presence took its place: a lease moved to another node, or a held presence's key came back.</summary>
    Replaced = 2,

    /// <summary>The actor that owned it stopped.</summary>
    OwnerDied = 3,

    /// <summary>The connection that owned it broke, and its leave grace is over.</summary>
    ConnectionLost = 4,

    /// <summary>Its lease was not renewed in time.</summary>
    LeaseExpired = 5,

    /// <summary>Its node left the cluster gracefully.</summary>
    NodeLeft = 6,

    /// <summary>Its node was silent for too long, or was restarted.</summary>
    NodeDown = 7,

    /// <summary>Somebody else, such as a moderator or an operator, ended it. <see cref="PresenceEvent.ReasonText"/> says why.</summary>
    Removed = 8,
}
