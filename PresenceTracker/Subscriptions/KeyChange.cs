namespace PresenceTracker.Handlers;

/// <summary>Whether an event is a user's (key's) first join or last leave in a topic, counting all of their devices on all nodes.</summary>
public enum KeyChange
{
    /// <summary>
    /// The event is neither a first join nor a last leave: the key stays in the topic, or it joined and left within one batch of changes.
    /// </summary>
    None,

    /// <summary>This join is the key's first presence in the topic.</summary>
    Came,

    /// <summary>This leave ends the key's last presence in the topic.</summary>
    Went,
}
