namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The state of one key, topic or page of a <see cref="HubView"/>. The parts determine the view's status.</summary>
/// <param name="HasData">Whether the part's subscription has any result, which can belong to an earlier query or connection.</param>
/// <param name="HasResult">Whether that result covers this part.</param>
/// <param name="IsActive">Whether the server is keeping the result up to date.</param>
internal readonly record struct ViewPart(bool HasData, bool HasResult, bool IsActive, Retry Retry);
