using System.Security.Claims;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Host.Tokens;

/// <summary>Gives a backend with the API key the same access as without user tokens, and a user what the token allows.</summary>
internal sealed class HostAuthorizer(TokenSettings settings) : IPresenceAuthorizer
{
    private const string ApiKeyAuthentication = "ApiKey";

    private readonly ClaimsPresenceAuthorizer _users = settings.Authorizer;

    // A backend is marked by its authentication type, because a token could imitate a claim.
    public static ClaimsPrincipal NewBackend() => new(new ClaimsIdentity(ApiKeyAuthentication));

    public static bool IsBackend(ClaimsPrincipal? user) => user?.Identity?.AuthenticationType == ApiKeyAuthentication;

    public ValueTask<PresenceAccess> MayJoinAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        IsBackend(caller.User) ? new(PresenceAccess.Allowed) : _users.MayJoinAsync(caller, topic, key, cancellationToken);

    public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        IsBackend(caller.User) ? new(PresenceAccess.Allowed) : _users.MayListAsync(caller, topic, cancellationToken);

    public ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => IsBackend(caller.User) ? new(PresenceAccess.Allowed) : _users.MayWatchAsync(caller, keys, cancellationToken);

    public ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => IsBackend(caller.User) ? new(PresenceAccess.Allowed) : _users.MaySendAsync(caller, topic, key, name, cancellationToken);

    public ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => _users.StampMetaAsync(caller, topic, key, meta, cancellationToken);

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        _users.IsInvisibleAsync(caller, topic, key, cancellationToken);

    public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        _users.GetHiddenKeysAsync(caller, cancellationToken);
}
