namespace PresenceTracker.Protocol;

/// <summary>
/// Marks a public type that the components of a node (its parts) accept as a message. A part's actor drops other public types.
/// </summary>
internal interface IPartMessage;
