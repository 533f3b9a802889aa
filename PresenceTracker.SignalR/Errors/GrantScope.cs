namespace PresenceTracker.SignalR.Errors;

/// <summary>What an authorizer grants when it denies full access to a topic.</summary>
internal enum GrantScope
{
    None,

    /// <inheritdoc cref="PresenceAccess.PublishOnly"/>
    PublishOnly,

    /// <inheritdoc cref="PresenceAccess.WatchedKeysOnly"/>
    WatchedKeysOnly,
}
