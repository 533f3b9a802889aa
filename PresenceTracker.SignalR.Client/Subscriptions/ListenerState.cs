namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>Whether the server sends a topic's messages to this client.</summary>
internal enum ListenerState
{
    None,
    Active,

    /// <summary>The server has rejected a Leave, so the listener may remain.</summary>
    Unknown,
}
