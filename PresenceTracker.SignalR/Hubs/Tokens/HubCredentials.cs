using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>Carries the credentials of a request to its hub connection, which only gets the principal from SignalR.</summary>
internal static class HubCredentials
{
    private const string SignInClaim = "presence_sign_in";
    private const string ExpiryClaim = "presence_expiry";
    private const string RejectionClaim = "presence_rejection";

    // For the later requests of a connection (polls, reconnects, token refreshes), of which the hub sees only the principal.
    private static readonly ConditionalWeakTable<ClaimsPrincipal, StrongBox<Credentials>> ByUser = [];

    public static void Store(HttpContext context, Credentials credentials)
    {
        if (credentials is { ExpiresAt: null, SignInId: null, Rejection: null })
            return;

        // Items survive the copy that SignalR makes of a long-polling request, and features do not.
        context.Items[typeof(Credentials)] = credentials;
        ByUser.AddOrUpdate(context.User, new(credentials));
    }

    /// <summary>For Azure SignalR Service, which passes only the claims of the negotiate request to the connection.</summary>
    public static void StoreInClaims(HttpContext context, Credentials credentials)
    {
        (string Type, string? Value)[] values =
        [
            (SignInClaim, credentials.SignInId),
            (ExpiryClaim, credentials.ExpiresAt?.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture)),
            (RejectionClaim, credentials.Rejection?.Message),
        ];
        Claim[] claims = [.. values.Where(value => value.Value is not null).Select(value => new Claim(value.Type, value.Value!))];
        if (claims is [])
            return;

        // Setting the user clears the result, from which the SDK reads the expiry.
        var feature = context.Features.Get<IAuthenticateResultFeature>();
        var ticket = feature?.AuthenticateResult?.Ticket;
        context.User = new([.. context.User.Identities, new(claims)]);
        if (ticket is not null)
            feature!.AuthenticateResult = AuthenticateResult.Success(new(context.User, ticket.Properties, ticket.AuthenticationScheme));
    }

    /// <param name="context">The first request of a connection.</param>
    /// <param name="user">The connection's user.</param>
    public static Credentials Of(HttpContext? context, ClaimsPrincipal? user, PresenceApiOptions options) =>
        context?.Items.TryGetValue(typeof(Credentials), out var kept) == true
            ? (Credentials)kept!
            : (context is null ? default : Credentials.OfApiKey(context.Request, options)) with
            {
                SignInId = user?.FindFirst(SignInClaim)?.Value,
                ExpiresAt = Credentials.ExpiryClaimOf(user, ExpiryClaim),
                Rejection = user?.FindFirst(RejectionClaim) is { } claim ? new(PresenceErrorCode.Forbidden, claim.Value) : null,
            };

    /// <param name="user">The principal of any request of a connection.</param>
    public static Credentials? Find(ClaimsPrincipal? user) =>
        user is not null && ByUser.TryGetValue(user, out var kept) ? kept.Value : null;

    /// <param name="user">The principal of a later request.</param>
    public static DateTimeOffset? ExpiryOf(ClaimsPrincipal user) => Find(user)?.ExpiresAt ?? Credentials.ExpiryClaimOf(user);
}
