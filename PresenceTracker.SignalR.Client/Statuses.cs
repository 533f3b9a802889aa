namespace PresenceTracker.SignalR.Client;

/// <summary>The state of a client's connection.</summary>
public enum PresenceConnectionStatus
{
    /// <summary>The client has not been started, has been disposed, or has been replaced by a newer login.</summary>
    Stopped,

    /// <summary>The client is trying to connect for the first time.</summary>
    Connecting,

    /// <summary>The connection is open.</summary>
    Connected,

    /// <summary>The connection was lost, and the client is trying to open another.</summary>
    Reconnecting,
}

/// <summary>The state of a room, a view or the friends list.</summary>
public enum PresenceSubscriptionStatus
{
    /// <summary>The room has never been joined or watched, or the friends list or the view has nothing to watch.</summary>
    Idle,

    /// <summary>The client is waiting for a connection or for the server. The data may be out of date.</summary>
    Pending,

    /// <summary>The server has accepted the subscription, and the data is up to date.</summary>
    Active,

    /// <summary>The server rejected or ended all or part of the subscription. The client retries with backoff.</summary>
    Retrying,

    /// <summary>The server rejected the request, and the client does not repeat it unchanged.</summary>
    Failed,

    /// <summary>The room was left, or the view or the client was disposed.</summary>
    Ended,
}
