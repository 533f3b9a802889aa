using Microsoft.AspNetCore.Authentication;
using PresenceTracker.Messages;

namespace PresenceTracker;

/// <summary>
/// The rules that apply without an authorizer. To add a rule, derive from this class, override a method, and register your class with
/// <c>AddPresenceAuthorizer</c>. To restrict topics, override <see cref="MayAccessTopicAsync"/>.
/// </summary>
/// <remarks>
/// <para>Every client can read everything, and can send to the topics that it has joined. An authenticated user can only join under their
/// user id. An anonymous client can join, under any key, only if the application has no authentication scheme.</para>
/// <para>An override replaces the rule of its method. Call the base method to keep it.</para>
/// </remarks>
public class StandardPresenceAuthorizer : IPresenceAuthorizer
{
    internal const string NoUserId =
        "The authenticated user has no id: the claim NameIdentifier is missing. "
        + "Add that claim, or call UseUserId in AddPresence with a function that returns an id for this user.";

    private static readonly PresenceAccess Anonymous = PresenceAccess.Refused(
        "Authentication is required to join a topic.",
        PresenceErrorCode.Unauthenticated
    );

    private IAuthenticationSchemeProvider? _schemes;
    private bool _knowsSchemes;

    /// <summary>
    /// Decides whether the caller may use the topic: join it, list it, and receive and send its messages. It is called for requests that
    /// the other rules allow, so it can only restrict them, and an override need not call it. Allows all by default.
    /// </summary>
    /// <param name="caller">Can be anonymous.</param>
    /// <returns>
    /// <see cref="PresenceAccess.PublishOnly"/> allows only joining, and <see cref="PresenceAccess.WatchedKeysOnly"/> only keys views.
    /// </returns>
    public virtual ValueTask<PresenceAccess> MayAccessTopicAsync(
        PresenceCaller caller,
        string topic,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

    /// <inheritdoc/>
    public virtual async ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    )
    {
        var access = await CheckKeyAsync(caller, key).ConfigureAwait(false);
        return await RestrictAsync(access, caller, topic, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        MayAccessTopicAsync(caller, topic, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    ) => key is null ? new(PresenceAccess.NotJoined) : MayAccessTopicAsync(caller, topic, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayShowAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(PresenceAccess.Allowed);

    /// <inheritdoc/>
    public virtual ValueTask<Meta> StampMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => new(meta);

    /// <inheritdoc/>
    public virtual ValueTask<TopicMessage> StampMessageAsync(
        PresenceCaller caller,
        TopicMessage message,
        CancellationToken cancellationToken
    ) => new(message);

    /// <inheritdoc/>
    public virtual ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken cancellationToken) =>
        new(ClaimsPresenceAuthorizer.FindClaim(caller)?.IsInvisible == true);

    /// <inheritdoc/>
    public virtual ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken cancellationToken) =>
        new(ClaimsPresenceAuthorizer.FindClaim(caller)?.HiddenKeys ?? []);

    /// <summary>Not a constructor parameter, which every derived class would have to pass on. Without it, anonymous joins fail.</summary>
    /// <param name="schemes">Null if the application has no authentication.</param>
    internal void UseSchemes(IAuthenticationSchemeProvider? schemes) => (_schemes, _knowsSchemes) = (schemes, true);

    /// <summary>Returns what both <paramref name="granted"/> and <see cref="MayAccessTopicAsync"/> allow.</summary>
    private protected async ValueTask<PresenceAccess> RestrictAsync(
        PresenceAccess granted,
        PresenceCaller caller,
        string topic,
        CancellationToken token
    )
    {
        if (granted.Refusal is { Scope: GrantScope.None })
            return granted;

        var access = await MayAccessTopicAsync(caller, topic, token).ConfigureAwait(false);
        return access == PresenceAccess.Allowed ? granted : access;
    }

    private async ValueTask<PresenceAccess> CheckKeyAsync(PresenceCaller caller, string key)
    {
        if (caller.UserId is { } id)
        {
            return id == key
                ? PresenceAccess.Allowed
                : PresenceAccess.Refused($"User {id} cannot join as {key}: the key must be the user id.");
        }

        if (caller.User?.Identities.Any(identity => identity.IsAuthenticated) == true)
            return PresenceAccess.Refused(NoUserId);

        // If the application has users, an anonymous client must not be able to join under one of their ids.
        var mayHaveUsers = !_knowsSchemes || (_schemes is not null && (await _schemes.GetAllSchemesAsync().ConfigureAwait(false)).Any());
        return mayHaveUsers ? Anonymous : PresenceAccess.Allowed;
    }
}
