using System.Security.Claims;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>
/// The current user of a hub connection. Its claims have three sources: the first HTTP request; a later request (each long poll, stateful
/// reconnect or an authentication refresh brings a principal); and a renewal, which is a token sent in a hub call. A request may still
/// carry an old token, so it overrides a renewal only if its token expires after all that the connection had by then. Claims of a different
/// user are never used, and close the session: SignalR sets the user id once, at connect, and bans apply to that id.
/// </summary>
internal sealed class HubIdentity
{
    private static readonly Refusal OtherUser = new(PresenceErrorCode.Unauthenticated, "The connection's user has changed. Connect again.");
    private static readonly Refusal OtherClaims = new(PresenceErrorCode.Unavailable, "The user's claims have changed. Connect again.");

    private readonly Lock _contextUserGate = new();
    private readonly HubClient _client;
    private readonly PresenceHubOptions _options;
    private readonly IConnectionUserFeature? _user;
    private readonly Credentials _initialCredentials;
    private readonly PresenceCaller _initialCaller;
    private readonly bool _isRenewable;

    // Null unless renewals are accepted: the endpoint supports them (_isRenewable), and the option RenewTokensInPlace is set.
    private readonly HubTokenValidator? _tokens;
    private ClaimsPrincipal? _lastCheckedUser;
    private volatile Renewal? _renewal;

    // Context.User with its claims before any hub code saw it, to detect whether hub code has changed them.
    private (ClaimsPrincipal User, Claim[] Claims) _issued;

    public HubIdentity(HubClient client, Credentials credentials, PresenceHubOptions options)
    {
        var connection = client.Connection;
        (_client, _initialCredentials, _options) = (client, credentials, options);
        _user = connection.Features.Get<IConnectionUserFeature>();
        var request = connection.GetHttpContext();
        _isRenewable = request?.GetEndpoint()?.Metadata.Contains(HubTokenValidator.RenewableEndpoint) == true;
        _tokens = _isRenewable && options.RenewTokensInPlace ? new HubTokenValidator(request!) : null;
        _initialCaller = new PresenceCaller(connection.ConnectionId, connection.UserIdentifier, _user?.User ?? connection.User);
        (_lastCheckedUser, _issued) = (_initialCaller.User, SnapshotOf(connection.User));
    }

    public PresenceCaller Caller =>
        (CurrentRenewal?.User ?? LaterRequestUser) is { } user ? _initialCaller with { User = user } : _initialCaller;

    public Credentials Credentials =>
        _initialCredentials with
        {
            ExpiresAt = CurrentRenewal is { } renewal ? renewal.ExpiresAt : RequestExpiry,
        };

    private ClientSession Session => _client.Session;

    private ClaimsPrincipal? LaterRequestUser =>
        _user?.User is { } user && user != _initialCaller.User && IdentityOf(user) == IdentityOf(_initialCaller.User) ? user : null;

    // A later request can change an expiry, but cannot add one.
    private DateTimeOffset? RequestExpiry =>
        _initialCredentials.ExpiresAt is { } first && LaterRequestUser is { } user
            ? HubCredentials.ExpiryOf(user) ?? first
            : _initialCredentials.ExpiresAt;

    private Renewal? CurrentRenewal =>
        _renewal is { } renewal && !(LaterRequestUser is { } user && HubCredentials.ExpiryOf(user) > renewal.LatestExpiry) ? renewal : null;

    /// <summary>Called once a second. Ends the sign-in if the user has changed, and reauthorizes the session if the claims have.</summary>
    public void Check()
    {
        if (_user?.User is not { } user || user == _lastCheckedUser)
            return;

        var before = _lastCheckedUser;
        _lastCheckedUser = user;
        if (IdentityOf(user) != IdentityOf(_initialCaller.User))
            Session.EndSignIn(OtherUser);
        else if (!HaveSameContent(user.Claims, before?.Claims ?? []))
            Session.Tracker.Background.Observe(nameof(HubClient), _client.Presences.IdentityChangedAsync());
    }

    /// <summary>Updates <c>Context.User</c> for hub methods and filters. SignalR would keep the user of the first token.</summary>
    /// <exception cref="HubException">The call would run with outdated claims. The connection is closed.</exception>
    public void UpdateContextUser(HubCallerContext call, SignalRInternals internals)
    {
        if (Caller.User is not { } latest || (latest == call.User && latest == _issued.User))
            return;

        lock (_contextUserGate)
        {
            // SignalR's authentication refresh replaces the user too, even with a token that is older than a renewal.
            if (call.User != _issued.User)
                _issued = SnapshotOf(call.User!);

            // Each poll brings another principal, usually with the same claims.
            if (HaveSameContent(latest.Claims, _issued.Claims))
                return;

            // A client must not shed a restriction that hub code has added, such as a "muted" claim, unless tokens are renewed in place.
            if (internals.CanSetUser && _tokens is null && !_issued.User.Claims.SequenceEqual(_issued.Claims))
                return;

            var issued = SnapshotOf(latest);
            if (internals.TrySetUser(call, latest))
            {
                _issued = issued;
                return;
            }
        }

        Session.Close(OtherClaims);
        throw OtherClaims.ToHubException();
    }

    /// <param name="token">Null to keep the current token.</param>
    /// <returns>The seconds until the connection's authentication expires; null if it does not.</returns>
    public async Task<double?> RenewTokenAsync(string? token)
    {
        if (!_isRenewable)
            throw HubTokenValidator.NotRenewable.ToException();

        if (token is not null)
        {
            // Only a new connection passes through the application's middleware and proxies.
            if (_tokens is null)
                throw HubTokenValidator.NotEnabled.ToException();

            Session.Limits.TakeCall();
            Accept(await _tokens.ValidateAsync(token, _client.Aborted).ConfigureAwait(false));
            await _client.Presences.IdentityChangedAsync().ConfigureAwait(false);
        }

        Session.CloseReason?.Throw();
        return (Credentials.ExpiresAt - Session.Registry.Time.GetUtcNow())?.TotalSeconds;
    }

    private static (ClaimsPrincipal, Claim[]) SnapshotOf(ClaimsPrincipal user) => (user, [.. user.Claims]);

    private static bool HaveSameContent(IEnumerable<Claim> left, IEnumerable<Claim> right) =>
        left.Select(claim => (claim.Type, claim.Value)).SequenceEqual(right.Select(claim => (claim.Type, claim.Value)));

    private (bool IsAuthenticated, string? Id) IdentityOf(ClaimsPrincipal? user) =>
        (user?.Identity?.IsAuthenticated == true, _options.UserIdOf(user) ?? user?.Identity?.Name);

    private void Accept(ValidatedToken token)
    {
        // Schemes accept an expired token for some minutes of clock skew.
        var expiresAt = Session.Registry.Options.CloseOnAuthenticationExpiration ? token.ExpiresAt : null;
        if (expiresAt <= Session.Registry.Time.GetUtcNow())
            throw BearerAuthenticator.Expired.ToException();

        var hasOtherId = token.UserId is not null && token.UserId != _initialCaller.UserId;
        if (IdentityOf(token.User) != IdentityOf(_initialCaller.User) || hasOtherId)
            Session.Close(OtherUser);
        Session.CloseReason?.Throw();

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
