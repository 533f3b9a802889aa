using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Blazor;

/// <summary>The policy for pages. Without <c>UsePresenceAuthorizer</c>, it sets <see cref="AccessPolicy.TrustsTopics"/>.</summary>
internal sealed record CircuitPolicy(AccessPolicy Policy);
