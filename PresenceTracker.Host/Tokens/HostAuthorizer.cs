using System.Security.Claims;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Host.Tokens;

/// <summary>Gives a backend with the API key the same access as without user tokens, and a user what the token allows.</summary>
internal sealed class HostAuthorizer(TokenSettings settings, ProfileWriter profiles) : ClaimsPresenceAuthorizer(settings.DefaultTopics)
{
    private const string ApiKeyAuthentication = "ApiKey";

    // A backend is marked by its authentication type, because a token could imitate a claim.
    public static ClaimsPrincipal NewBackend() => new(new ClaimsIdentity(ApiKeyAuthentication));

    public static bool IsBackend(ClaimsPrincipal? user) => user?.Identity?.AuthenticationType == ApiKeyAuthentication;

    public override ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) => IsBackend(caller.User) ? new(PresenceAccess.Allowed) : base.MayJoinAsync(caller, topic, key, cancellationToken);

    public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        IsBackend(caller.User) ? new(PresenceAccess.Allowed) : base.MayListAsync(caller, topic, cancellationToken);

    public override ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => IsBackend(caller.User) ? new(PresenceAccess.Allowed) : base.MayWatchAsync(caller, keys, cancellationToken);

    public override ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => IsBackend(caller.User) ? new(PresenceAccess.Allowed) : base.MaySendAsync(caller, topic, key, name, cancellationToken);

    // Not UseUserName, which would remove the names that a backend chooses.
    public override ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) =>
        IsBackend(caller.User)
            ? new(meta)
            : base.StampMetaAsync(caller, topic, key, profiles.Apply(settings.Profile.Fields, caller.User, meta), cancellationToken);
}
