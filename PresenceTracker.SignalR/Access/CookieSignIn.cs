using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;

namespace PresenceTracker.SignalR.Access;

/// <summary>A user's sign-in in one browser. It is a feature of each request that its cookie has authenticated.</summary>
/// <param name="Id">Random, and the same in each renewed cookie.</param>
/// <param name="Origin">The origin of the page that signed in; null unless the browser confirmed that it is the application's.</param>
internal sealed record CookieSignIn(string Id, ClaimsPrincipal User, DateTimeOffset? ExpiresAt, string? Origin)
{
    /// <summary>The claims of the cookie, before middleware could add any to its user.</summary>
    public ClaimSet Claims { get; } = new(User);

    /// <summary>Rises when the user signs in again in that browser and loses a claim, which outdates the earlier cookies.</summary>
    public int Version { get; init; }

    /// <summary>Keeps the cookie of a request, for a connection. Null if the application cannot revoke it.</summary>
    public Func<HttpContext, IRevocableCookie>? KeepCookie { get; init; }

    /// <returns>Null if the request has no such cookie, or its user comes from another scheme.</returns>
    public static CookieSignIn? Of(HttpContext context)
    {
        // Null if middleware has replaced the user. It has most likely derived that user from the cookie.
        var authenticated = context.Features.Get<IAuthenticateResultFeature>()?.AuthenticateResult?.Principal;
        return context.Features.Get<CookieSignIn>() is { } signIn && authenticated?.Identities.Any(signIn.User.Identities.Contains) != false
            ? signIn
            : null;
    }
}
