using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>Marks an endpoint that allows renewals: SignalR does not close its connections when their first token expires.</summary>
internal sealed record RenewableEndpoint(HttpConnectionDispatcherOptions Options);
