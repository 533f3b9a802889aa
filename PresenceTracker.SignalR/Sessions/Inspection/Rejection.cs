namespace PresenceTracker.SignalR.Sessions.Inspection;

/// <summary>Something that a node has denied a client.</summary>
/// <param name="At">The last time that it happened.</param>
/// <param name="Action">rejected for a call, ended for a subscription, or closed for the connection.</param>
/// <param name="Count">How often it has happened.</param>
internal sealed record Rejection(
    DateTimeOffset At,
    string Node,
    string Connection,
    string? UserId,
    string? Key,
    string? Topic,
    string Action,
    string Code,
    string Reason,
    long Count
);
