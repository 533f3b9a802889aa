using System.Runtime.CompilerServices;
using System.Security.Claims;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>Carries the expiry of a request's authentication to its hub connection, which only gets the principal from SignalR.</summary>
internal static class HubCredentials
{
    // For the later requests of a connection (polls, reconnects, token refreshes), of which the hub sees only the principal.
    private static readonly ConditionalWeakTable<ClaimsPrincipal, StrongBox<DateTimeOffset>> Expiries = [];

    /// <summary>Call for each request to <c>MapPresenceHub</c>. Other hubs use SignalR's <c>CloseOnAuthenticationExpiration</c>.</summary>
    /// <returns>False if the token has expired.</returns>
    public static bool TryStore(HttpContext context)
    {
        if (!Credentials.TryRead(context, out var credentials))
            return false;

        if (credentials.ExpiresAt is { } expiresAt)
        {
            // Items survive the copy that SignalR makes of a long-polling request, and features do not.
            context.Items[typeof(Credentials)] = credentials;
            Expiries.AddOrUpdate(context.User, new(expiresAt));
        }

        return true;
    }

    /// <param name="context">The first request of a connection.</param>
    public static Credentials Of(HttpContext? context, PresenceApiOptions options) =>
        context is null ? default
        : context.Items.TryGetValue(typeof(Credentials), out var kept) ? (Credentials)kept!
        : Credentials.OfApiKey(context.Request, options);

    /// <param name="user">The principal of a later request.</param>
    public static DateTimeOffset? ExpiryOf(ClaimsPrincipal user) =>
        Expiries.TryGetValue(user, out var expiry) ? expiry.Value : Credentials.ExpiryClaimOf(user);
}
