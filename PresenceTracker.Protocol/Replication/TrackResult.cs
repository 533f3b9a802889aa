namespace PresenceTracker.Protocol.Replication;

/// <summary>The result of a track, update or untrack call.</summary>
/// <param name="Ref">The current ref of the presence (an id that changes with each update); null if the presence does not exist.</param>
public readonly record struct TrackResult(TrackStatus Status, string? Ref);

/// <summary>The outcome of a track, update or untrack call. The numeric values are part of the wire format.</summary>
public enum TrackStatus
{
    /// <summary>The presence is listed now.</summary>
    Tracked = 0,

    /// <summary>The same owner already tracks the key in the topic; nothing changed.</summary>
    AlreadyTracked = 1,

    /// <summary>The presence's meta was replaced, and its <c>Ref</c> has changed.</summary>
    Updated = 2,

    /// <summary>The new meta equals the current meta. Nothing changed, and subscribers are not notified.</summary>
    Unchanged = 3,

    /// <summary>The presence is no longer listed.</summary>
    Untracked = 4,

    /// <summary>The owner does not track this key in the topic on this node; nothing changed.</summary>
    NotTracked = 5,

    /// <summary>The presence has changed since the caller read it; nothing changed.</summary>
    Conflict = 6,

    /// <summary>
    /// The node that holds the lease did not answer, and only that node can end the presence. The presence leaves when that node responds
    /// or is marked down, or when its lease expires.
    /// </summary>
    Unanswered = 7,
}
