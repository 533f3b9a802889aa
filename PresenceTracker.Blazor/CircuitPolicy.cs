using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Blazor;

/// <summary>The access policy for pages. By default it has <see cref="AccessPolicy.TrustsTopics"/>.</summary>
internal sealed record CircuitPolicy(AccessPolicy Policy);
