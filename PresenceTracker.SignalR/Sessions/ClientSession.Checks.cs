using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

// The checks of a client's calls. Each throws a PresenceException with the reason. Calls of one client must not overlap, except for sends.
// Leaves are never rate-limited: a Phoenix client considers a leave done whatever the reply, and each leave needs a join, which counts.
internal sealed partial class ClientSession
{
    private readonly long _began;
    private TokenBucket? _calls;
    private MessageRateLimiter? _messages;

    /// <summary>The current identity, for <see cref="AccessPolicy"/>.</summary>
    public Requester Requester => new(_client.Caller, _client.Credentials.HasApiKey, _userIds);

    private bool HasSignedOut => _userIds.Length > 0 && _client.Caller.UserId is null;

    public bool IsBannedFrom(string topic, string? key) => _policy.BanOf(Requester, topic, key) is not null;

    /// <summary>Call it before a call takes effect, if it has waited since it was authorized.</summary>
    public void ThrowIfClosedOrBanned(string topic, string? key)
    {
        ThrowIfClosed();
        _policy.BanOf(Requester, topic, key)?.Throw();
    }

    public void ThrowIfClosed()
    {
        if (CloseReason is { } reason)
            throw reason.ToException();
    }

    /// <param name="count">How many topics the connection would have.</param>
    public void CheckTopics(int count) =>
        CheckCount("topics of a connection", count, _options.TopicsMax, nameof(PresenceHubOptions.TopicsMax));

    /// <returns>The meta with the trusted fields that the authorizer adds.</returns>
    public async Task<Meta> CheckJoinAsync(string topic, string key, Meta meta, bool isServerTracking, CancellationToken cancellationToken)
    {
        EnforceCallRateLimit();
        var requester = isServerTracking ? Requester.ForServerTracking() : Requester;
        (await _policy.CheckJoinAsync(requester, topic, key, cancellationToken))?.Throw();
        return await CheckMetaAsync(requester.Caller, topic, key, meta, cancellationToken);
    }

    /// <returns>The meta with the trusted fields that the authorizer adds.</returns>
    public ValueTask<Meta> CheckMetaAsync(
        PresenceCaller caller,
        string topic,
        string key,
        Meta meta,
        CancellationToken cancellationToken
    ) => _policy.CheckMetaAsync(caller, topic, key, meta, cancellationToken);

    /// <summary>Asks the authorizer whether a presence is invisible. If it fails, the client gets an error that it retries.</summary>
    /// <param name="getCaller">Returns the current identity, which a new token can change during the call.</param>
    /// <param name="wasInvisible">If true, the presence stays invisible after a sign-out, which removes the claims that hid it.</param>
    public async ValueTask<bool> IsInvisibleAsync(
        Func<PresenceCaller> getCaller,
        string topic,
        string key,
        bool wasInvisible,
        CancellationToken cancellationToken
    )
    {
        var began = _registry.Time.GetTimestamp();
        try
        {
            while (true)
            {
                var authorizationVersion = AuthorizationVersion;
                var asking = _policy.IsInvisibleAsync(getCaller(), topic, key, cancellationToken).AsTask();
                var left = CheckTimeout - _registry.Time.GetElapsedTime(began);
                var isInvisible = await asking.WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, _registry.Time, cancellationToken);

                // An answer from before a reauthorization may be outdated, and must not show the user even briefly.
                if (authorizationVersion == AuthorizationVersion)
                    return isInvisible || (wasInvisible && HasSignedOut);
            }
        }
        catch (Exception failure) when (failure is not PresenceRefusedException && !cancellationToken.IsCancellationRequested)
        {
            _registry.LogIsInvisibleFailed(failure, LogText.Escape(topic));
            throw CheckFailed.ToException();
        }
    }

    public async Task CheckListAsync(string topic, CancellationToken cancellationToken)
    {
        EnforceCallRateLimit();
        (await _policy.CheckListAsync(Requester, topic, cancellationToken))?.Throw();
    }

    public async Task CheckKeysAsync(IReadOnlyCollection<string> keys, CancellationToken cancellationToken)
    {
        CheckKeyLimits(keys, keys.Count);
        (await AuthorizeKeysAsync(keys, cancellationToken))?.Throw();
    }

    /// <param name="total">The length of the list that these keys are part of.</param>
    public void CheckKeyLimits(IReadOnlyCollection<string> keys, int total)
    {
        EnforceCallRateLimit();
        CheckCount("keys of a connection", total, _options.KeysMax, nameof(PresenceHubOptions.KeysMax));
        if (keys.Contains(null!))
            throw Refusal.Invalid("The list of keys must not contain null.").ToException();
    }

    /// <summary>Returns why these keys are rejected, or null. Throws if the client may watch no keys at all. Thread-safe.</summary>
    public async Task<Refusal?> AuthorizeKeysAsync(IReadOnlyCollection<string> keys, CancellationToken cancellationToken)
    {
        _policy.CheckRules(Requester, topic: null, key: null)?.Throw();
        try
        {
            return await _policy.CheckKeysAsync(Requester, keys, cancellationToken);
        }
        catch (PresenceRefusedException rejected)
        {
            return Refusal.Of(rejected);
        }
    }

    /// <param name="key">The key under which the connection is present in the topic; null if it is not.</param>
    /// <param name="fallbackKey">
    /// The sender key for a connection that is not present. It is used if the client may join under it; otherwise the user id is tried.
    /// Null disables both fallbacks.
    /// </param>
    /// <returns>The sender's key.</returns>
    public async Task<string?> CheckSendAsync(
        string topic,
        string? key,
        string? fallbackKey,
        string name,
        CancellationToken cancellationToken
    )
    {
        if (key is null && fallbackKey is not null)
        {
            if (await MayJoinAsync(fallbackKey))
                key = fallbackKey;
            else if (_client.Caller.UserId is { } user && user != fallbackKey && await MayJoinAsync(user))
                key = user;
        }

        (await _policy.CheckSendAsync(Requester, topic, key, name, cancellationToken))?.Throw();
        ThrowIfClosedOrBanned(topic, key);
        return key;

        async ValueTask<bool> MayJoinAsync(string candidate) =>
            await _policy.CheckJoinAsync(Requester, topic, candidate, cancellationToken) is null;
    }

    /// <summary>Counts a join, a list or a lookup against the rate limit.</summary>
    public void EnforceCallRateLimit()
    {
        _calls ??= new TokenBucket(_options.CallsBurst, _options.CallsPerSecond);
        if (!_calls.TryTake(_registry.Time.GetElapsedTime(_began)))
        {
            throw TokenBucket.Exceeded(
                "calls of a connection",
                _options.CallsBurst,
                _options.CallsPerSecond,
                $"{nameof(PresenceHubOptions.CallsBurst)}, {nameof(PresenceHubOptions.CallsPerSecond)}"
            );
        }
    }

    /// <summary>Counts a message against the rate limits. Call it before authorization, so that rejected messages count too.</summary>
    public void TakeMessage(int bytes)
    {
        if (_client.Credentials.IsBackend)
            return;

        if (_messages is null)
            Interlocked.CompareExchange(ref _messages, new MessageRateLimiter(_options, _registry.Time), null);
        _messages.TakeMessage();
        _messages.TakeBytes(bytes);
    }

    public static void CheckCount(string limit, int count, int max, string option)
    {
        if (count > max)
        {
            throw new LimitExceededException(limit, $"{count}", $"at most {max}", option) { Code = PresenceErrorCode.LimitExceeded };
        }
    }
}
