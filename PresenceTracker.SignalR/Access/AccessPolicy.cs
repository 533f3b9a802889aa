using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Decides every client request, on every endpoint: reserved names, the caller's bans, whether an anonymous caller is admitted, the topics
/// that the options name, the authorizer, and then the key. The caller and the key are checked here, so that no authorizer can skip that.
/// A check returns null for full access, or else a <c>Refusal</c>. A refusal with a <c>Scope</c> is a partial grant: <c>PublishOnly</c>,
/// for example, allows being present without reading. Code that does not look for that scope treats it as a plain refusal. Thread-safe.
/// </summary>
/// <remarks>Checks stop waiting when their token is canceled, so an authorizer that ignores it cannot keep a connection open.</remarks>
internal sealed partial class AccessPolicy(
    Tracker tracker,
    IPresenceAuthorizer authorizer,
    IOptions<PresenceHubOptions> options,
    ProfileWriter profiles,
    DefaultRules defaults,
    ILogger<AccessPolicy> logger
)
{
    private const int ParallelChecksMax = 8;

    // Bounded, because a connection's other calls in the same topic wait for the one that is being authorized.
    private static readonly TimeSpan AuthorizerTimeout = TimeSpan.FromSeconds(30);

    public static readonly Refusal Anonymous = new(PresenceErrorCode.Unauthenticated, DefaultRules.NeedsUser);

    private readonly LogThrottle _logThrottle = new(tracker.SystemClock) { Interval = TimeSpan.FromMinutes(1) };

    public bool HasAuthorizer => authorizer.GetType() != typeof(StandardPresenceAuthorizer);

    /// <summary>Whether the authorizer implements <c>StampMessageAsync</c>. If not, a message skips that step and its cost.</summary>
    public bool StampsMessages { get; } = ApplicationAuthorizer.StampsMessages(authorizer);

    /// <inheritdoc cref="ApplicationAuthorizer.DecidesListingAsync"/>
    public ValueTask<bool> DecidesListingAsync() => ApplicationAuthorizer.DecidesListingAsync(authorizer);

    /// <summary>Whether the application has an authentication scheme, so that a token can change the outcome.</summary>
    public async ValueTask<bool> CanAuthenticateAsync() => (await defaults.ForAsync(Trust.None).ConfigureAwait(false)).HasUsers;

    public async ValueTask<Refusal?> CheckJoinAsync(Requester requester, string topic, string key, CancellationToken token)
    {
        var refusal = await AskAsync(requester, topic, nameof(authorizer.MayJoinAsync), Ask, token).ConfigureAwait(false);

        // Only a caller who may use the key learns of its ban and the reason.
        return refusal is null or { Scope: GrantScope.PublishOnly } ? Bans.RefusalOf(tracker, topic, key) ?? refusal : refusal;

        async ValueTask<PresenceAccess> Ask(PresenceCaller caller)
        {
            if (caller.Defaults.CheckJoiner(caller) is { Refusal: not null } anonymous)
                return anonymous;

            var answer = await ApplicationAuthorizer
                .CallAsync(authorizer, rules => TopicRule.MayJoinAsync(rules, caller, topic, key, token))
                .ConfigureAwait(false);
            return IsGrant(answer) ? caller.Defaults.RestrictKey(answer, caller, key) : answer;
        }
    }

    public async ValueTask<Refusal?> CheckListAsync(Requester requester, string topic, CancellationToken token)
    {
        // The authorizer has no say about a public topic, which a rejected user could read anonymously.
        return defaults.IsPublic(topic)
            ? Bans.RefusalOf(tracker, requester.UserIds, topic, key: null)
            : await AskAsync(requester, topic, nameof(authorizer.MayListAsync), Ask, token).ConfigureAwait(false);

        ValueTask<PresenceAccess> Ask(PresenceCaller caller) =>
            caller.Defaults.CheckReader(caller, topic) is { Refusal: not null } anonymous
                ? new(anonymous)
                : ApplicationAuthorizer.CallAsync(authorizer, rules => TopicRule.MayListAsync(rules, caller, topic, token));
    }

    /// <summary>Returns the topics that the client may not list. Throws if it may not read anything at all.</summary>
    public async Task<ImmutableDictionary<string, Refusal>> FindUnlistableAsync(
        Requester requester,
        string[] topics,
        CancellationToken token
    )
    {
        if (!Array.Exists(topics, defaults.IsPublic))
            CheckRules(requester, topic: null, key: null)?.Throw();
        var rejected = new ConcurrentDictionary<string, Refusal>();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = ParallelChecksMax, CancellationToken = token };
        await Parallel
            .ForEachAsync(topics, parallel, async (topic, end) =>
            {
                if (await Refusal.CatchAsync(CheckListAsync(requester, topic, end)).ConfigureAwait(false) is { } refusal)
                    rejected[topic] = refusal;
            })
            .ConfigureAwait(false);
        return rejected.ToImmutableDictionary();
    }

    public async ValueTask<Refusal?> CheckKeysAsync(Requester requester, IReadOnlyCollection<string> keys, CancellationToken token)
    {
        foreach (var key in keys)
            Bans.CheckNotReserved(key);
        return await AskAsync(requester, topic: null, nameof(authorizer.MayWatchAsync), Ask, token).ConfigureAwait(false);

        ValueTask<PresenceAccess> Ask(PresenceCaller caller) =>
            caller.Defaults.CheckWatcher(caller) is { Refusal: not null } anonymous
                ? new(anonymous)
                : authorizer.MayWatchAsync(caller, keys, token);
    }

    /// <param name="key">The key under which the sender may join the topic, which is known not to be banned; null if it has none.</param>
    public ValueTask<Refusal?> CheckSendAsync(Requester requester, string topic, string? key, string name, CancellationToken token)
    {
        return AskAsync(requester, topic, nameof(authorizer.MaySendAsync), Ask, token);

        async ValueTask<PresenceAccess> Ask(PresenceCaller caller)
        {
            if (caller.Defaults.CheckCaller(caller) is { Refusal: not null } anonymous)
                return anonymous;

            var answer = await authorizer.MaySendAsync(caller, topic, key, name, token).ConfigureAwait(false);
            return key is null && answer == PresenceAccess.Allowed ? caller.Defaults.CheckMissingSender() : answer;
        }
    }

    /// <summary>Returns the message as the authorizer wants it delivered. Only the timeout cancels it, since it may be saving.</summary>
    /// <exception cref="PresenceException">The payload is not valid JSON, or the authorizer rejects the message.</exception>
    public async Task<TopicMessage> StampMessageAsync(PresenceCaller caller, TopicMessage message)
    {
        MessageCheck.Check(message, tracker.Settings);
        using var timeout = new CancellationTokenSource(AuthorizerTimeout, tracker.SystemClock);
        try
        {
            var stamping = authorizer.StampMessageAsync(caller, message.WithJsonOptions(tracker.JsonSerializerOptions), timeout.Token);
            var stamped = await stamping.AsTask().WaitAsync(timeout.Token).ConfigureAwait(false)
                ?? throw NullResult(nameof(authorizer.StampMessageAsync), "the message or message.WithPayload(...)");
            return (stamped.Topic, stamped.Name, stamped.Sender) == (message.Topic, message.Name, message.Sender)
                ? stamped
                : throw new InvalidOperationException(
                    "StampMessageAsync changed the topic, name or sender. Return the message or message.WithPayload(...)."
                );
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"StampMessageAsync did not complete within {AuthorizerTimeout.TotalSeconds} seconds.");
        }
    }

    /// <summary>Asks the authorizer whether the meta may be shown, and then adds the trusted fields.</summary>
    /// <exception cref="PresenceRefusedException">The authorizer rejects the meta.</exception>
    public async ValueTask<Meta> CheckMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken token)
    {
        meta = tracker.WithJsonOptions(meta);
        var access = await WaitAsync(authorizer.MayShowAsync(caller, topic, key, meta, token), token).ConfigureAwait(false)
            ?? throw NullResult(nameof(authorizer.MayShowAsync), "a PresenceAccess");
        access.Refusal?.Throw();
        return await StampAsync(caller, topic, key, AddProfile(caller, meta), token).ConfigureAwait(false);
    }

    /// <summary>Adds the trusted fields to a backend's meta, without <c>MayShowAsync</c>. Only its own key gets its name.</summary>
    /// <exception cref="PresenceRefusedException">The authorizer rejects the meta, or it does not have the required type.</exception>
    public ValueTask<Meta> StampMetaAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken token) =>
        StampAsync(caller, topic, key, key == caller.UserId ? AddProfile(caller, meta) : meta, token);

    public Meta AddProfile(PresenceCaller caller, Meta meta) => profiles.Apply(options.Value.Profile, caller.User, meta);

    private async ValueTask<Meta> StampAsync(PresenceCaller caller, string topic, string key, Meta meta, CancellationToken token)
    {
        meta = tracker.WithJsonOptions(meta);
        var stamped = await WaitAsync(authorizer.StampMetaAsync(caller, topic, key, meta, token), token).ConfigureAwait(false)
            ?? throw NullResult(nameof(authorizer.StampMetaAsync), "the meta or meta.With(...)");

        // After stamping, because the type may require a field that only the authorizer sets.
        options.Value.RequiredMetas.Check(topic, stamped, tracker.JsonSerializerOptions);
        return stamped;
    }

    public ValueTask<bool> IsInvisibleAsync(PresenceCaller caller, string topic, string key, CancellationToken token) =>
        WaitAsync(authorizer.IsInvisibleAsync(caller, topic, key, token), token);

    /// <exception cref="PresenceRefusedException">
    /// The keys that must appear offline to the caller exceed a limit. Hiding only some of them would reveal the others.
    /// </exception>
    public async ValueTask<HiddenKeys> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token)
    {
        var keys = await WaitAsync(authorizer.GetHiddenKeysAsync(caller, token), token).ConfigureAwait(false)
            ?? throw NullResult(nameof(authorizer.GetHiddenKeysAsync), "a collection, which can be empty");
        if (keys.Any(key => key is null))
            throw new InvalidOperationException("GetHiddenKeysAsync returned a collection that contains null.");

        // The other half of the connection's memory limit is left for its send queue.
        var (countMax, bytesMax) = (options.Value.HiddenKeysMax, options.Value.ConnectionQueueBytesMax / 2);
        var hidden = HiddenKeys.Of(keys);
        if (hidden.Count > countMax)
        {
            throw Exceeded(
                $"This client has {hidden.Count} hidden keys, which exceeds the limit of {countMax} (option: HiddenKeysMax).",
                new("hidden keys", $"{hidden.Count}", $"at most {countMax}", nameof(PresenceHubOptions.HiddenKeysMax))
            );
        }

        if (hidden.Bytes > bytesMax)
        {
            throw Exceeded(
                $"This client's hidden keys use {hidden.Bytes} bytes, which exceeds the limit of {bytesMax} "
                    + "(half of the option ConnectionQueueBytesMax).",
                new("hidden keys", $"{hidden.Bytes} bytes", $"at most {bytesMax} bytes", nameof(PresenceHubOptions.ConnectionQueueBytesMax))
            );
        }

        return hidden;

        static PresenceRefusedException Exceeded(string message, LimitExceededException limit) =>
            new(message, PresenceErrorCode.LimitExceeded) { Limit = limit };
    }

    /// <summary>The rules that hold regardless of the authorizer: reserved topics, bans and <c>AllowAnonymous = false</c>.</summary>
    /// <param name="topic">Null for a request that is not about one topic.</param>
    public Refusal? CheckRules(Requester requester, string? topic, string? key) =>
        Bans.RefusalOf(tracker, requester.UserIds, topic, key)
        ?? (requester.IsAnonymous && !requester.HasApiKey && options.Value.AllowAnonymous == false ? Anonymous : null);

    // A mock can return null, which the caller reports.
    private static bool IsGrant(PresenceAccess? answer) => answer is { Refusal: null or { Scope: GrantScope.PublishOnly } };

    private static InvalidOperationException NullResult(string method, string expected) =>
        new(
            $"{method} returned null. Return {expected}. If the authorizer is a mock, set up this method, let the mock call default "
                + "implementations (CallBase = true in Moq), or derive a class from StandardPresenceAuthorizer instead."
        );

    private ValueTask<T> WaitAsync<T>(ValueTask<T> answer, CancellationToken token) =>
        answer.IsCompleted ? answer : new(answer.AsTask().WaitAsync(AuthorizerTimeout, tracker.SystemClock, token));

    /// <param name="topic">Null for a request about users.</param>
    private async ValueTask<Refusal?> AskAsync(
        Requester requester,
        string? topic,
        string method,
        Func<PresenceCaller, ValueTask<PresenceAccess>> ask,
        CancellationToken token
    )
    {
        if (CheckRules(requester, topic, key: null) is { } ruledOut)
            return ruledOut;

        var rules = await defaults.ForAsync(requester.HasApiKey ? Trust.Backend : requester.Trust).ConfigureAwait(false);
        var refusal = (topic is null ? null : rules.CheckNamed(requester.Caller, topic).Refusal)
            ?? (
                await WaitAsync(ask(requester.Caller with { Defaults = rules }), token).ConfigureAwait(false)
                ?? throw NullResult(method, "a PresenceAccess")
            ).Refusal;

        // Throttled by the kind of rule, because a client chooses the topic.
        var isExpected = requester is { IsAnonymous: true, MayHaveSignedOut: true } && rules.HasUsers;
        if (refusal?.MissingRule is { } missing && !isExpected && _logThrottle.ShouldLog(refusal.Message))
            LogMissingRule(refusal.Message, LogText.Escape(missing));

        // An anonymous caller gets Unauthenticated instead of Forbidden, so that its client knows that a token helps.
        return refusal is { Code: PresenceErrorCode.Forbidden } && requester.IsAnonymous && rules.HasUsers
            ? refusal with
            {
                Code = PresenceErrorCode.Unauthenticated,
            }
            : refusal;
    }

    [LoggerMessage(3008, LogLevel.Warning, "Rejected a presence client: {Reason} {Rule}. Each reason is logged at most once a minute")]
    private partial void LogMissingRule(string reason, string rule);
}
