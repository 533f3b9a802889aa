using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http;

/// <summary>Applies the <see cref="AccessPolicy"/> to HTTP requests. A request with the API key in its header passes every check.</summary>
internal sealed class HttpAccess(Tracker tracker, AccessPolicy policy, SessionRegistry sessions, IOptions<PresenceApiOptions> options)
{
    /// <summary>Marks the data endpoints of the admin page.</summary>
    public static object AdminPageMetadata { get; } = new();

    public static bool IsAdminPage(HttpContext context) => context.GetEndpoint()?.Metadata.Contains(AdminPageMetadata) == true;

    public static PresenceCaller CallerOf(HttpContext context)
    {
        var options = context.RequestServices.GetRequiredService<SessionRegistry>().Options;
        return new(context.Connection.Id, options.UserIdOf(context.User), context.User);
    }

    public bool HasApiKey(HttpContext context) => ApiKey.IsInHeader(context.Request, options.Value);

    /// <summary>Whether the caller has the API key. In an application without any access control, every caller is a backend.</summary>
    public bool IsBackend(HttpContext context) =>
        HasApiKey(context) || (options.Value.ApiKey is null && !policy.HasAuthorizer && sessions.Options.AllowAnonymous);

    /// <summary>Rejects a signed-out user, and an expired token, which a scheme accepts for some minutes of clock skew.</summary>
    public static ValueTask<object?> RejectExpiredToken(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        CheckToken(context.HttpContext);
        return next(context);
    }

    /// <exception cref="PresenceRefusedException">
    /// The caller is banned from all topics, or is anonymous while <c>AllowAnonymous</c> is false. Or the node cannot load the bans.
    /// </exception>
    public async ValueTask CheckCallerAsync(HttpContext context)
    {
        if (HasApiKey(context))
            return;

        var requester = RequesterOf(context);
        if (requester.UserIds is not [])
            await WaitForBansAsync(context).ConfigureAwait(false);
        policy.CheckRules(requester, topic: null, key: null)?.Throw();
    }

    /// <exception cref="PresenceRefusedException">The node cannot load the bans.</exception>
    public async ValueTask WaitForBansAsync(HttpContext context) =>
        (await Bans.WaitUntilLoadedAsync(tracker, mayActFirst: true, context.RequestAborted).ConfigureAwait(false))?.Throw();

    /// <summary>The keys that appear offline to the caller. Nothing is hidden from a backend, or on the admin page.</summary>
    /// <exception cref="PresenceRefusedException">
    /// The authorizer rejected the caller, failed, timed out or returned too many keys.
    /// </exception>
    public async Task<HiddenKeys> HiddenKeysAsync(HttpContext context) =>
        HasApiKey(context) || IsAdminPage(context)
            ? HiddenKeys.None
            : (await RequestAsync(context, reads: true, (_, _) => Task.FromResult(true)).ConfigureAwait(false)).Hidden;

    /// <summary>Authorizes a read of the topic, and returns the keys that appear offline to the caller.</summary>
    /// <param name="query">Null for the whole topic.</param>
    /// <exception cref="PresenceRefusedException">The caller may not read the topic.</exception>
    public async Task<HiddenKeys> ReadTopicAsync(HttpContext context, string topic, ViewQuery? query = null)
    {
        if (HasApiKey(context))
            return HiddenKeys.None;

        var (omitted, hidden) = await RequestAsync<string[]>(context, reads: true, async (requester, token) =>
            {
                var refusal = await policy.CheckListAsync(requester, topic, token).ConfigureAwait(false);
                if (refusal?.Scope != GrantScope.WatchedKeysOnly || query?.Kind != ViewKind.Keys)
                    return refusal is null ? [] : throw refusal.ToException();

                // The query also has each unsplit value of the parameter, such as "ann,cat". Those are omitted instead of checked.
                var unsplit = Array.FindAll(query.Keys, key => key.Contains(',') || key != key.Trim());
                (await policy.CheckKeysAsync(requester, [.. query.Keys.Except(unsplit)], token).ConfigureAwait(false))?.Throw();
                return unsplit;
            })
            .ConfigureAwait(false);
        return omitted is [] ? hidden : HiddenKeys.Of([.. hidden, .. omitted]);
    }

    /// <summary>The rate limiter of the user or, for an anonymous caller, of the IP address.</summary>
    /// <returns>Null for a backend.</returns>
    public MessageRateLimiter? LimiterOf(HttpContext context) =>
        IsBackend(context)
            ? null
            : sessions.Senders.LimiterOf((object?)CallerOf(context).UserId ?? context.Connection.RemoteIpAddress ?? (object)"");

    /// <param name="sender">The sender that the caller asks for. Only a backend can choose it.</param>
    /// <returns>The sender.</returns>
    /// <exception cref="PresenceRefusedException">The caller may not send messages to the topic.</exception>
    public async Task<string?> CheckSendAsync(HttpContext context, string topic, string name, string? sender)
    {
        CheckToken(context);
        if (IsBackend(context))
            return sender;

        var requester = RequesterOf(context);
        var key = requester.Caller.UserId is { } user && tracker.GetAllByKey(topic, user).Count > 0 ? user : null;
        var (refusal, _) = await RequestAsync(context, reads: false, async (current, token) =>
                await policy.CheckSendAsync(current, topic, key, name, token).ConfigureAwait(false)
            )
            .ConfigureAwait(false);
        refusal?.Throw();
        if (sender is not null && sender != key)
            throw new PresenceRefusedException("Setting the query parameter 'sender' requires the API key.");
        return key;
    }

    /// <summary>
    /// Whether a request that reveals topic names lacks the API key. An authorizer can stand in for the key, but not for an anonymous
    /// caller of an application with authentication: adding an authorizer must not open these routes to the public.
    /// </summary>
    public async ValueTask<bool> NeedsApiKeyForTopicNamesAsync(HttpContext context) =>
        options.Value.ApiKey is not null
        && !HasApiKey(context)
        && (!policy.HasAuthorizer || (RequesterOf(context).IsAnonymous && await policy.CanAuthenticateAsync().ConfigureAwait(false)));

    /// <returns>The key's last-seen time and those of its topics that the caller may list. A hidden key has neither.</returns>
    /// <exception cref="PresenceRefusedException">The caller may not see whether the key is online.</exception>
    public async Task<KeyTopicList> ReadKeyAsync(HttpContext context, string key)
    {
        if (HasApiKey(context))
            return new(key, tracker.TopicsOf(key), await tracker.LastSeenForClientAsync(key, context.RequestAborted).ConfigureAwait(false));

        var (topics, hidden) = await RequestAsync(context, reads: true, async (requester, token) =>
            {
                (await policy.CheckKeysAsync(requester, [key], token).ConfigureAwait(false))?.Throw();
                return await ListableAsync(requester, tracker.TopicsOf(key), token).ConfigureAwait(false);
            })
            .ConfigureAwait(false);

        var lastSeen = await tracker.LastSeenForClientAsync(hidden.Disguise(key), context.RequestAborted).ConfigureAwait(false);
        return new(key, hidden.Contains(key) ? [] : topics, lastSeen);
    }

    /// <summary>Returns those of the presences that the caller may see.</summary>
    /// <param name="topic">The topic of all presences, if the caller has named one.</param>
    public async Task<IEnumerable<Presence>> ReadPresencesAsync(HttpContext context, string? topic, IReadOnlyCollection<Presence> found)
    {
        if (HasApiKey(context))
            return found;

        var (topics, hidden) = topic is not null
            ? (new List<string> { topic }, await ReadTopicAsync(context, topic).ConfigureAwait(false))
            : await RequestAsync(context, reads: true, (requester, token) =>
                    ListableAsync(requester, found.Select(presence => presence.Topic), token)
                )
                .ConfigureAwait(false);
        var listable = topics.ToHashSet();
        return found.Where(presence => listable.Contains(presence.Topic) && !hidden.Contains(presence.Key));
    }

    /// <summary>Starts the session of an event stream. It ends with the request.</summary>
    /// <exception cref="PresenceRefusedException">The caller's token has expired.</exception>
    public StreamClient OpenStream(HttpContext context)
    {
        var isBackend = HasApiKey(context);
        var credentials = new Credentials(HasApiKey: true, IsBackend: true, ExpiresAt: null);
        if (!isBackend && !Credentials.TryRead(context, out credentials))
            Credentials.Expired.Throw();

        // A backend has no user id and no topics to recheck, so bans and reauthorization do not affect its stream.
        var client = isBackend
            ? new StreamClient(sessions, policy, new PresenceCaller(context.Connection.Id, null, null), credentials, context.RequestAborted)
            : new StreamClient(sessions, policy, CallerOf(context), credentials with { HasApiKey = false }, context.RequestAborted);
        context.Response.RegisterForDispose(client.Session);
        client.Session.Start();
        return client;
    }

    /// <summary>Runs a check in a session of its own, so that it is repeated after a ban or a reauthorization of the caller.</summary>
    /// <param name="reads">Whether to load the hidden keys: the users who must appear offline to the caller.</param>
    private async Task<(T Result, HiddenKeys Hidden)> RequestAsync<T>(
        HttpContext context,
        bool reads,
        Func<Requester, CancellationToken, Task<T>> check
    )
    {
        using var session = new StreamClient(sessions, policy, CallerOf(context), credentials: default, context.RequestAborted).Session;
        session.Identify();
        var request = new RequestCall(Topic: null, async (_, token) => await check(session.Requester, token).ConfigureAwait(false), reads);
        var result = (T)(await session.CallAsync(new(SlotKind.Requests), request).ConfigureAwait(false))!;
        return (result, reads ? session.HiddenKeys.Current : HiddenKeys.None);
    }

    private static void CheckToken(HttpContext context)
    {
        if (!Credentials.TryRead(context, out var credentials) && !credentials.IsBackend)
            Credentials.Expired.Throw();
        if (!credentials.IsBackend)
            SignOuts.RefusalOf(context)?.Throw();
    }

    private static Requester RequesterOf(HttpContext context)
    {
        var caller = CallerOf(context);
        return new Requester(caller, HasApiKey: false, caller.UserId is null ? [] : [caller.UserId]);
    }

    // One at a time, because the authorizer may use services of the request.
    private async Task<List<string>> ListableAsync(Requester requester, IEnumerable<string> topics, CancellationToken token)
    {
        var listable = new List<string>();
        foreach (var topic in topics.Distinct())
        {
            if (await policy.CheckListAsync(requester, topic, token).ConfigureAwait(false) is null)
                listable.Add(topic);
        }

        return listable;
    }
}
