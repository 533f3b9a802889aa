using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Blazor;

/// <summary>
/// The access rules of Blazor Server pages, wrapped so that they can be registered beside those of remote clients. A page's own code
/// chooses its topics, so by default the authorizer is not asked about them. <c>UsePresenceAuthorizer</c> applies the clients' rules.
/// </summary>
internal sealed record CircuitPolicy(AccessPolicy Policy);
