using System.Security.Claims;

namespace PresenceTracker.SignalR.Hubs;

// Replaces the connection's identity with a token that the client sends in a hub call.
internal sealed partial class HubClient
{
    // Null if the connection's endpoint does not support renewal.
    private readonly HubTokenValidator? _tokens;
    private volatile Renewal? _renewal;

    // Polls and stateful reconnects may still carry an earlier token, which must not undo a renewal.
    private Renewal? CurrentRenewal =>
        _renewal is { } renewal && !(LaterRequestUser is { } user && HubCredentials.ExpiryOf(user) > renewal.LatestExpiry) ? renewal : null;

    /// <param name="token">Null to keep the current token.</param>
    /// <returns>The seconds until the connection's authentication expires; null if it does not.</returns>
    public async Task<double?> RenewTokenAsync(string? token)
    {
        var tokens = _tokens ?? throw HubTokenValidator.NotRenewable.ToException();
        if (token is not null)
        {
            Session.Limits.TakeCall();
            Accept(await tokens.ValidateAsync(token, Aborted));
            await Presences.IdentityChangedAsync();
        }

        Session.ThrowIfClosed();
        return (Credentials.ExpiresAt - Session.Registry.Time.GetUtcNow())?.TotalSeconds;
    }

    private void Accept(ValidatedToken token)
    {
        // Schemes accept an expired token for some minutes of clock skew.
        var expiresAt = Session.Registry.Options.CloseOnAuthenticationExpiration ? token.ExpiresAt : null;
        if (expiresAt <= Session.Registry.Time.GetUtcNow())
            throw BearerAuthenticator.Expired.ToException();

        if (
            IdentityOf(token.User) != IdentityOf(_initialCaller.User)
            || (token.UserId is not null && token.UserId != _initialCaller.UserId)
        )
            Session.Close(OtherUser);
        Session.ThrowIfClosed();

        // Without a user id, nothing shows that the token belongs to the same user.
        if (token.UserId is null)
            throw HubTokenValidator.NotRenewable.ToException();

        // An identity from middleware or a cookie would be lost, along with the rights or restrictions in its claims.
        var tokenTypes = token.User.Identities.Select(identity => identity.AuthenticationType);
        if (_initialCaller.User?.Identities.Any(identity => !tokenTypes.Contains(identity.AuthenticationType)) == true)
            throw HubTokenValidator.NotRenewable.ToException();

        var latestExpiry = expiresAt is null ? null : new[] { expiresAt, Credentials.ExpiresAt, _renewal?.LatestExpiry }.Max();
        _renewal = new Renewal(token.User, expiresAt, latestExpiry);
    }

    /// <param name="LatestExpiry">The latest expiry of the connection's tokens so far. A token that expires later is newer.</param>
    private sealed record Renewal(ClaimsPrincipal User, DateTimeOffset? ExpiresAt, DateTimeOffset? LatestExpiry);
}
