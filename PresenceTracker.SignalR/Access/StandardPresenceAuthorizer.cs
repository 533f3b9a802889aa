using PresenceTracker.Messages;

namespace PresenceTracker;

/// <summary>
/// The rules that apply without an authorizer. To add a rule, derive from this class, override a method, and register your class with
/// <c>AddPresenceAuthorizer</c>. To restrict topics, override <see cref="MayAccessTopicAsync"/>.
/// </summary>
/// <remarks>
/// <para>An application without authentication and without an API key is open. In any other, anonymous callers get nothing, and users get
/// the topics that <c>AllowTopics</c> names or your overrides allow. A user can only join under their user id, and can send to the topics
/// that they have joined.</para>
/// <para>An override replaces the rule of its method. The checks of the caller and the key, and <see cref="MayAccessTopicAsync"/>, apply
/// even if it does not call the base method. If you override only one of <see cref="MayJoinAsync"/> and <see cref="MayListAsync"/>, your
/// rule restricts the other too.</para>
/// </remarks>
public class StandardPresenceAuthorizer : IPresenceAuthorizer
{
    internal const string NoUserId =
        "The authenticated user has no id: the claim NameIdentifier is missing. "
        + "Add that claim, or call UseUserId in AddPresence with a function that returns an id for this user.";

    private protected AuthorizerOverrides Overrides => AuthorizerOverrides.Of(GetType());

    /// <summary>
    /// Decides whether the caller may use the topic: join it, list it, and receive and send its messages. It is called for requests that
    /// the other rules allow, so an override need not call it. By default, it allows the topics that <c>AllowTopics</c> names.
    /// </summary>
    /// <param name="caller">Anonymous only if the application admits anonymous callers.</param>
    /// <returns>
    /// <see cref="PresenceAccess.PublishOnly"/> allows only joining, and <see cref="PresenceAccess.WatchedKeysOnly"/> only keys views.
    /// </returns>
    public virtual ValueTask<PresenceAccess> MayAccessTopicAsync(
        PresenceCaller caller,
        string topic,
        CancellationToken cancellationToken
    ) => new(DefaultAccessTo(caller, topic));

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayJoinAsync(
        PresenceCaller caller,
        string topic,
        string key,
        CancellationToken cancellationToken
    ) => RestrictJoinAsync(caller.Defaults.CheckKey(caller, key, Overrides.DecidesTopics), caller, topic, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
        ListsWhatItMayJoin(caller)
            ? AskJoinRuleAsync(caller, topic, cancellationToken)
            : RestrictAsync(caller.Defaults.CheckReader(caller, topic), caller, topic, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MaySendAsync(
        PresenceCaller caller,
        string topic,
        string? key,
        string name,
        CancellationToken cancellationToken
    )
    {
        // A caller has a key only in a topic that it may join, so only the application's own rule can still object.
        if (key is not null)
            return Overrides.Topic ? MayAccessTopicAsync(caller, topic, cancellationToken) : new(PresenceAccess.Allowed);

        var access = caller.Defaults.CheckCaller(caller);
        return new(access == PresenceAccess.Allowed ? PresenceAccess.NotJoined : access);
    }

    /// <inheritdoc/>
    public virtual ValueTask<PresenceAccess> MayWatchAsync(
        PresenceCaller caller,
        IReadOnlyCollection<string> keys,
        CancellationToken cancellationToken
    ) => new(caller.Defaults.CheckStatus(caller, Overrides.DecidesTopics));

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

    private protected virtual PresenceAccess DefaultAccessTo(PresenceCaller caller, string topic) =>
        caller.Defaults.CheckTopic(caller, topic, Overrides.DecidesTopics);

    private protected bool ListsWhatItMayJoin(PresenceCaller caller) => Overrides is { Join: true, List: false } && !caller.IsForOtherRule;

    private protected async ValueTask<PresenceAccess> AskJoinRuleAsync(PresenceCaller caller, string topic, CancellationToken token)
    {
        var key = caller.UserId ?? caller.ConnectionId;
        var join = await MayJoinAsync(caller with { IsForOtherRule = true }, topic, key, token).ConfigureAwait(false);

        // The override need not have called the base method.
        return Overrides.Topic ? await RestrictAsync(join, caller, topic, token).ConfigureAwait(false) : join;
    }

    /// <summary>Like <see cref="RestrictAsync"/>. A join lets the caller read, so it must not bypass a rule for listing either.</summary>
    private protected async ValueTask<PresenceAccess> RestrictJoinAsync(
        PresenceAccess granted,
        PresenceCaller caller,
        string topic,
        CancellationToken token
    )
    {
        var join = await RestrictAsync(granted, caller, topic, token).ConfigureAwait(false);
        if (join != PresenceAccess.Allowed || Overrides is not { List: true, Join: false } || caller.IsForOtherRule)
            return join;

        var list = await MayListAsync(caller with { IsForOtherRule = true }, topic, token).ConfigureAwait(false);
        var mayOnlyPublish = list == PresenceAccess.WatchedKeysOnly || (caller.IsServerTracking && list != PresenceAccess.Allowed);
        return mayOnlyPublish ? PresenceAccess.PublishOnly : list;
    }

    /// <summary>Returns what both <paramref name="granted"/> and <see cref="MayAccessTopicAsync"/> allow.</summary>
    private protected async ValueTask<PresenceAccess> RestrictAsync(
        PresenceAccess granted,
        PresenceCaller caller,
        string topic,
        CancellationToken token
    )
    {
        if (granted.IsDenied)
            return granted;

        caller.HasAskedTopicRule?.Value = true;
        var access = await MayAccessTopicAsync(caller, topic, token).ConfigureAwait(false);
        return access == PresenceAccess.Allowed ? granted : access;
    }
}
