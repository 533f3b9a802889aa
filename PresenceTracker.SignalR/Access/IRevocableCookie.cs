using System.Security.Claims;

namespace PresenceTracker.SignalR.Access;

/// <summary>The cookie with which a connection has opened, if the application can revoke it.</summary>
internal interface IRevocableCookie
{
    /// <summary>The claims that the cookie had then, before middleware or hub code could change them.</summary>
    ClaimSet Claims { get; }

    DateTimeOffset? IssuedAt { get; }

    bool IsRevoked { get; set; }

    /// <summary>Asks the application whether it still accepts the cookie. An exception means that it could not tell.</summary>
    /// <returns>The cookie's current user; null if it is rejected.</returns>
    Task<ClaimsPrincipal?> AuthenticateAsync(CancellationToken cancellationToken);

    /// <summary>Whether the policy of the connection's endpoint admits the user.</summary>
    Task<bool> IsAuthorizedAsync(ClaimsPrincipal user, CancellationToken cancellationToken);
}
