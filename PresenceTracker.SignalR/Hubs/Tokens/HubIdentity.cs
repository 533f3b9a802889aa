using System.Security.Claims;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Http.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>
/// The current user of a hub connection. Its claims come from the first HTTP request, from a later request (an authentication refresh, a
/// long poll or a stateful reconnect), or from a replacement (a token that is sent in a hub call, or a revalidated cookie). Every change
/// goes through <see cref="ApplyChangeAsync"/>. A request may still carry an old token, so it overrides a renewal only if its token expires
/// after all that the connection had by then. Claims of a different user are never used, and end the sign-in: SignalR sets the user id
/// once, at connect, and bans apply to that id.
/// </summary>
internal sealed class HubIdentity
{
    private static readonly Refusal OtherUser = new(PresenceErrorCode.Unauthenticated, "The connection's user has changed. Connect again.");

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
    private volatile Replacement? _replacement;

    // Context.User with its claims before any hub code saw it, to detect whether hub code has changed them.
    private (ClaimsPrincipal User, Claim[] Claims) _issued;

    public HubIdentity(HubClient client, Credentials credentials, PresenceHubOptions options)
    {
        var connection = client.Connection;
        (_client, _initialCredentials, _options) = (client, credentials, options);
        _user = connection.Features.Get<IConnectionUserFeature>();
        var request = connection.GetHttpContext();
        _isRenewable = request?.GetEndpoint()?.Metadata.GetMetadata<RenewableEndpoint>() is not null;
        _tokens = _isRenewable && options.RenewTokensInPlace ? new HubTokenValidator(request!, connection) : null;
        _initialCaller = new PresenceCaller(connection.ConnectionId, connection.UserIdentifier, _user?.User ?? connection.User);
        (_lastCheckedUser, _issued) = (_initialCaller.User, SnapshotOf(connection.User));
    }

    /// <summary>Raised when the claims or the credentials have changed, before the subscriptions are checked again.</summary>
    public event Action? Changed;

    public PresenceCaller Caller =>
        (CurrentReplacement?.User ?? LaterRequestUser) is { } user ? _initialCaller with { User = user } : _initialCaller;

    public Credentials Credentials
    {
        get
        {
            // A later request can have the cookie of a later sign-in.
            var latest = HubCredentials.Find(LaterRequestUser) ?? _initialCredentials;
            return _initialCredentials with
            {
                ExpiresAt = CurrentReplacement is { } replacement ? replacement.ExpiresAt : RequestExpiry,
                SignInId = latest.SignInId,
                SignInVersion = latest.SignInVersion,
                Cookie = latest.Cookie,
            };
        }
    }

    private ClientSession Session => _client.Session;

    private ClaimsPrincipal? LaterRequestUser => _user?.User is { } user && user != _initialCaller.User && IsSameUser(user) ? user : null;

    // A later request can change an expiry, but cannot add one.
    private DateTimeOffset? RequestExpiry =>
        _initialCredentials.ExpiresAt is { } first && LaterRequestUser is { } user
            ? HubCredentials.ExpiryOf(user) ?? first
            : _initialCredentials.ExpiresAt;

    private Replacement? CurrentReplacement
    {
        get
        {
            if (_replacement is not { } replacement || LaterRequestUser is not { } user)
                return _replacement;

            var isOverridden = replacement.RevalidatedUser is { } revalidated
                ? user != revalidated
                : HubCredentials.ExpiryOf(user) > replacement.LatestExpiry;
            return isOverridden ? null : replacement;
        }
    }

    /// <summary>Call it once the session has started.</summary>
    public void FollowRequests()
    {
        var features = _client.Connection.Features;
        features
            .Get<IConnectionAuthenticationRefreshFeature>()
            ?.OnAuthenticationRefreshed(static (_, self) => ((HubIdentity)self!).CheckRequestUser(isRefresh: true), this);

        // Without EnableAuthenticationRefresh, a poll or a stateful reconnect replaces the user without notice.
        features
            .Get<IConnectionHeartbeatFeature>()
            ?.OnHeartbeat(static self => ((HubIdentity)self).CheckRequestUser(isRefresh: false), this);
    }

    /// <inheritdoc cref="ISessionClient.TryReplaceUser"/>
    public bool TryReplaceUser(ClaimSet before, ClaimsPrincipal user)
    {
        // The claims that middleware or hub code has added would be lost, along with their rights or restrictions.
        if (!IsSameUser(user) || !before.Equals(new ClaimSet(Caller.User)))
            return false;

        _replacement = new Replacement(user, Credentials.ExpiresAt, LatestExpiry: null) { RevalidatedUser = _user?.User };
        Session.Tracker.Background.Observe(nameof(HubIdentity), ApplyChangeAsync());
        return true;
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

        Session.Close(Credentials.OtherClaims);
        throw Credentials.OtherClaims.ToHubException();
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
            Accept(await _tokens.ValidateAsync(token, Caller.User, _client.Aborted).ConfigureAwait(false));
            await ApplyChangeAsync().ConfigureAwait(false);
        }

        Session.CloseReason?.Throw();
        return (Credentials.ExpiresAt - Session.Registry.Time.GetUtcNow())?.TotalSeconds;
    }

    private static (ClaimsPrincipal, Claim[]) SnapshotOf(ClaimsPrincipal user) => (user, [.. user.Claims]);

    private static bool HaveSameContent(IEnumerable<Claim> left, IEnumerable<Claim> right) =>
        left.Select(claim => (claim.Type, claim.Value)).SequenceEqual(right.Select(claim => (claim.Type, claim.Value)));

    private (bool IsAuthenticated, string? Id) IdentityOf(ClaimsPrincipal? user) =>
        (user?.Identity?.IsAuthenticated == true, _options.UserIdOf(user) ?? user?.Identity?.Name);

    private bool IsSameUser(ClaimsPrincipal user) => IdentityOf(user) == IdentityOf(_initialCaller.User);

    // SignalR compares each HTTP request of a connection with the first, by one of these claims or else by all. It ignores UseUserId.
    private bool WouldFailNextRequest(ClaimsPrincipal user)
    {
        var transport = _client.Connection.Features.Get<IHttpTransportFeature>()?.TransportType;
        var hasSubject = user.HasClaim(claim => claim.Type is "sub" or ClaimTypes.NameIdentifier or ClaimTypes.Upn);
        return transport != HttpTransportType.WebSockets && !hasSubject;
    }

    private void CheckRequestUser(bool isRefresh)
    {
        if (_user?.User is not { } user)
            return;

        var before = Interlocked.Exchange(ref _lastCheckedUser, user);
        if (user == before && !isRefresh)
            return;

        if (!IsSameUser(user))
            Session.EndSignIn(OtherUser);
        else if (isRefresh || !HaveSameContent(user.Claims, before?.Claims ?? []))
            Session.Tracker.Background.Observe(nameof(HubIdentity), ApplyChangeAsync());
    }

    private Task ApplyChangeAsync()
    {
        Session.ResumeSignIn();
        Changed?.Invoke();
        return _client.Presences.IdentityChangedAsync();
    }

    private void Accept(ValidatedToken token)
    {
        // Schemes accept an expired token for some minutes of clock skew.
        var expiresAt = Session.Registry.Options.CloseOnAuthenticationExpiration ? token.ExpiresAt : null;
        if (expiresAt <= Session.Registry.Time.GetUtcNow())
            throw BearerAuthenticator.Expired.ToException();

        var hasOtherId = token.UserId is not null && token.UserId != _initialCaller.UserId;
        if (!IsSameUser(token.User) || hasOtherId)
            Session.Close(OtherUser);
        Session.CloseReason?.Throw();

        // Without a user id, nothing shows that the token belongs to the same user.
        if (token.UserId is null || WouldFailNextRequest(token.User))
            throw HubTokenValidator.NotRenewable.ToException();

        // An identity from middleware or a cookie would be lost, along with the rights or restrictions in its claims.
        var tokenTypes = token.User.Identities.Select(identity => identity.AuthenticationType);
        if (_initialCaller.User?.Identities.Any(identity => !tokenTypes.Contains(identity.AuthenticationType)) == true)
            throw HubTokenValidator.NotRenewable.ToException();

        var latestExpiry = expiresAt is null ? null : new[] { expiresAt, Credentials.ExpiresAt, _replacement?.LatestExpiry }.Max();
        _replacement = new Replacement(token.User, expiresAt, latestExpiry);
    }

    /// <param name="LatestExpiry">The latest expiry of the connection's tokens so far. A token that expires later is newer.</param>
    private sealed record Replacement(ClaimsPrincipal User, DateTimeOffset? ExpiresAt, DateTimeOffset? LatestExpiry)
    {
        /// <summary>The request's user whose cookie was revalidated. Any later request has been validated later.</summary>
        public ClaimsPrincipal? RevalidatedUser { get; init; }
    }
}
