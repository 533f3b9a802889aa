using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Blazor;

/// <summary>The access policy for pages.</summary>
internal sealed record CircuitPolicy(AccessPolicy Policy)
{
    /// <summary>
    /// Enforces only bans, reserved topics and the rule for anonymous users, because the page's own code chooses the topic and the key.
    /// Invisible and blocked users still appear offline, as on every other endpoint.
    /// </summary>
    public static CircuitPolicy WithoutAccessChecks(
        Tracker tracker,
        IPresenceAuthorizer authorizer,
        IOptions<PresenceHubOptions> options
    ) => new(new AccessPolicy(tracker, new VisibilityOnly(authorizer), options));

    private sealed class VisibilityOnly(IPresenceAuthorizer authorizer) : IPresenceAuthorizer
    {
        public ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(PresenceAccess.Allowed);

        public ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Allowed);

        public ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(PresenceAccess.Allowed);

        public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
            authorizer.IsInvisibleAsync(caller, topic, key, cancellationToken);

        public ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
            authorizer.GetHiddenKeysAsync(caller, cancellationToken);
    }
}
