using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// One connected client, on any endpoint: its identity, its grants (the subscriptions and presences that it was allowed) and its rate and
/// memory limits. A new token, a ban and a request to reauthorize all check the grants again and revoke those that fail. Expiry and a kick
/// close the session. Thread-safe.
/// </summary>
internal sealed partial class ClientSession : IOutboxOwner, IDisposable
{
    // A Supabase client can switch users on one connection, and each of them is remembered.
    private const int UsersMax = 16;

    private static readonly ParallelOptions ParallelChecks = new() { MaxDegreeOfParallelism = 8 };

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    // A revocation waits for the client's current call and write. If those take longer, the whole connection is closed.
    public static readonly TimeSpan RevokeTimeout = TimeSpan.FromSeconds(1);

    // A Supabase client connects first and authenticates later. If it must authenticate, it cannot put that off for long.
    private static readonly TimeSpan AuthenticateWithin = TimeSpan.FromSeconds(30);

    // Timers accept at most 49 days.
    private static readonly TimeSpan TimerMax = TimeSpan.FromDays(30);

    private static readonly Refusal CheckFailed = new(PresenceErrorCode.Unavailable, "The server could not check access. Subscribe again.");

    private readonly SessionRegistry _registry;
    private readonly ISessionClient _client;
    private readonly AccessPolicy _policy;
    private readonly PresenceHubOptions _options;
    private readonly Func<IEnumerable<Grant>> _grants;

    // The authorizer sees the same ambient state in a later check as in the first, and never that of the moderator.
    private readonly ExecutionContext? _context = ExecutionContext.Capture();
    private readonly Lock _gate = new();
    private volatile string[] _userIds = [];
    private HashSet<string>? _keys;
    private ITimer? _expiryTimer;
    private ITimer? _authenticationTimer;
    private Refusal? _closeReason;
    private int _authorizationVersion;
    private bool _isDisposed;
    private volatile bool _hasLostSocket;

    /// <param name="grants">Lists what the client receives at the time of the call, from any thread.</param>
    public ClientSession(SessionRegistry registry, string id, ISessionClient client, AccessPolicy policy, Func<IEnumerable<Grant>> grants)
    {
        (_registry, Id, _client, _policy, _options, _grants) = (registry, id, client, policy, registry.Options, grants);
        _began = registry.Time.GetTimestamp();
        Outbox = new Outbox(_options.ConnectionQueueBytesMax, this);
    }

    public string Id { get; }

    public ClientKind Kind => _client.Kind;

    public Outbox Outbox { get; }

    public SessionRegistry Registry => _registry;

    public SendBudget Budget => _registry.Budget;

    // Diffs that do not fit are merged into a later one, so a small part of the queue is enough. An event stream's diffs are not batched,
    // and need more.
    public long DiffBytesMax => _options.ConnectionQueueBytesMax / (Kind == ClientKind.EventStream ? 4 : 8);

    /// <summary>Called with the topic when a presence of this connection has been untracked or removed. Must not block.</summary>
    public Action<string>? PresenceRemoved { get; init; }

    /// <summary>Why the session was closed; null while it is open.</summary>
    public Refusal? CloseReason => Volatile.Read(ref _closeReason);

    /// <summary>Changes whenever the grants are checked again. See <see cref="RecheckAccessIfChangedSince"/>.</summary>
    public int AuthorizationVersion => Volatile.Read(ref _authorizationVersion);

    /// <summary>Whether the connection is broken, and may resume on another socket.</summary>
    public bool HasLostSocket
    {
        get => _hasLostSocket;
        set => _hasLostSocket = value;
    }

    public bool IsAborted => _client.Aborted.IsCancellationRequested;

    public long? WriteProgress => _client.WriteProgress;

    private bool IsStillAnonymous => _userIds.Length == 0 && Requester is { IsAnonymous: true, HasApiKey: false };

    /// <summary>Registers the session. From now on it can be closed, and its grants can be listed.</summary>
    public void Start()
    {
        _registry.Add(this);
        RegisterUserAndScheduleExpiry();
        if (!_options.AllowAnonymous && Kind is (ClientKind.Socket or ClientKind.LongPoll) && IsStillAnonymous)
        {
            _authenticationTimer = _registry.Time.CreateTimer(
                static session => ((ClientSession)session!).CloseIfStillAnonymous(),
                this,
                AuthenticateWithin,
                Timeout.InfiniteTimeSpan
            );
            _registry.Unauthenticated.Add(this);
        }
    }

    /// <summary>
    /// Registers the session for bans and kicks of a key. Needed for sessions that stay open when their presence is removed.
    /// </summary>
    public void RegisterForBansAndKicks(string key)
    {
        lock (_gate)
        {
            if (!_isDisposed && (_keys ??= []).Add(key))
                _registry.AddUser(key, this);
        }
    }

    /// <summary>Call it after the client's principal or token has changed.</summary>
    public Task IdentityChangedAsync()
    {
        RegisterUserAndScheduleExpiry();
        if (_authenticationTimer is not null && !IsStillAnonymous)
            _registry.Unauthenticated.Remove(this);
        return ReauthorizeAsync();
    }

    /// <summary>Starts work that calls the authorizer, with the ambient state that the connection began with.</summary>
    public Task RunInContextAsync(Func<Task> work)
    {
        var running = Task.CompletedTask;
        if (_context is null)
            return work();

        ExecutionContext.Run(_context, _ => running = work(), null);
        return running;
    }

    /// <summary>Reloads the hidden keys, checks all grants again, and revokes those that fail. Never throws.</summary>
    public async Task ReauthorizeAsync()
    {
        Interlocked.Increment(ref _authorizationVersion);

        // The reload starts first, because a check that restores access waits for the new hidden keys.
        var grantsChecked = new TaskCompletionSource();
        var reload = RunInContextAsync(() => ReloadHiddenKeysAsync(grantsChecked.Task));
        await CheckAgainAsync(_grants());
        grantsChecked.SetResult();
        await reload;
    }

    /// <summary>Checks the grants of one topic again, and revokes those that fail.</summary>
    public Task ReauthorizeAsync(string topic) => CheckAgainAsync(_grants().Where(grant => grant.Topic == topic));

    /// <returns>Null if the client may have the grant. Fails closed: an authorizer that throws or times out refuses.</returns>
    public Task<Refusal?> CheckAsync(Grant grant) => CheckAsync(grant, grant.RecheckAsync);

    /// <summary>Like the other overload, but runs <paramref name="check"/> instead of the policy's check, if it is not null.</summary>
    private async Task<Refusal?> CheckAsync(Grant grant, Func<CancellationToken, Task>? check)
    {
        using var timeout = new CancellationTokenSource(CheckTimeout, _registry.Time);
        try
        {
            if (check is null)
                return await _policy.CheckAsync(Requester, grant, timeout.Token);

            await check(timeout.Token);
            return null;
        }
        catch (PresenceRefusedException refused)
        {
            return Refusal.Of(refused);
        }
        catch (Exception failure)
        {
            if (CloseReason is null)
                _registry.LogCheckFailed(failure, LogText.Escape(grant.Topic ?? ""));
            return CheckFailed;
        }
    }

    /// <summary>Revokes the grants that a ban covers. Does not wait for the authorizer, or call it.</summary>
    public void EnforceBans()
    {
        Interlocked.Increment(ref _authorizationVersion);
        foreach (var grant in _grants())
        {
            if (_policy.BanOf(Requester, grant.Topic, grant.Key) is { } banned)
                _ = RevokeAsync(grant, banned);
        }
    }

    /// <summary>
    /// Call it after adding a grant, with the <see cref="AuthorizationVersion"/> from before the grant was authorized. A check that ran in
    /// between did not see the grant.
    /// </summary>
    public void RecheckAccessIfChangedSince(int authorizationVersion)
    {
        if (AuthorizationVersion != authorizationVersion)
            _registry.Background.Observe(nameof(ClientSession), CheckAgainAsync(_grants()));
    }

    /// <summary>Stops all delivery, rejects further calls and closes the connection. The first reason counts.</summary>
    public void Close(Refusal reason)
    {
        if (Interlocked.CompareExchange(ref _closeReason, reason, null) is not null)
            return;

        Outbox.Close();
        _registry.Metrics.Ended(reason.Code);
        _ = CloseClientAsync(reason);
    }

    /// <summary>As <see cref="Close"/>, without waiting for the client to read the reason.</summary>
    public void Drop(Refusal reason)
    {
        Close(reason);
        try
        {
            _client.Drop();
        }
        catch (ObjectDisposedException)
        {
            // The connection ended by itself at the same moment.
        }
    }

    public void OnMessagesDropped(int count) => _registry.Metrics.Missed(count);

    public void OnSendFailed(Exception failure)
    {
        if (CloseReason is null && !IsAborted)
            _registry.LogSendFailed(failure);
        Close(Refusal.Internal);
    }

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_isDisposed)
                return;

            _isDisposed = true;
            _expiryTimer?.Dispose();
            _authenticationTimer?.Dispose();
            _logins?.ForEach(login => login.Dispose());
            _registry.Remove(this, _userIds.Union(_keys ?? []));
        }

        if (_authenticationTimer is not null)
            _registry.Unauthenticated.Remove(this);
        Interlocked.CompareExchange(ref _closeReason, Refusal.ConnectionClosed, null);
        Outbox.Close();
    }

    private Task CheckAgainAsync(IEnumerable<Grant> grants) =>
        RunInContextAsync(() => Parallel.ForEachAsync(grants.ToList(), ParallelChecks, async (grant, _) =>
            {
                var refusal = CloseReason is null ? await CheckAsync(grant) : null;
                if (CloseReason is null && grant.UpdateVisibilityAsync is { } update)
                    refusal ??= await CheckAsync(grant, timeout => update(timeout).WaitAsync(timeout));
                if (refusal is not null)
                    await RevokeAsync(grant, refusal);
            }));

    private void RegisterUserAndScheduleExpiry()
    {
        var (userId, expiresAt) = (_client.Caller.UserId, _client.Credentials.ExpiresAt);
        lock (_gate)
        {
            if (_isDisposed)
                return;

            if (userId is not null && !_userIds.Contains(userId))
            {
                _userIds = [.. _userIds, userId];
                _registry.AddUser(userId, this);
            }

            if (expiresAt is not null && _expiryTimer is null)
            {
                using var unlinked = ExecutionContext.SuppressFlow();
                _expiryTimer = _registry.Time.CreateTimer(
                    static session => ((ClientSession)session!).CheckExpiry(),
                    this,
                    Timeout.InfiniteTimeSpan,
                    Timeout.InfiniteTimeSpan
                );
            }
        }

        if (_userIds.Length > UsersMax)
        {
            Close(
                new(
                    PresenceErrorCode.LimitExceeded,
                    $"This connection has sent tokens for more than {UsersMax} different users. Connect again."
                )
            );
        }

        if (expiresAt is not null)
            CheckExpiry();
    }

    private void CloseIfStillAnonymous()
    {
        if (IsStillAnonymous && _policy.CheckRules(Requester, topic: null, key: null) is { } refusal)
            Close(refusal);
    }

    private void CheckExpiry()
    {
        // Read again: the token may have been renewed since the timer was set.
        if (_client.Credentials.ExpiresAt - _registry.Time.GetUtcNow() is not { } left)
            return;

        if (left > TimeSpan.Zero)
        {
            lock (_gate)
            {
                var due = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Min(left.TotalMilliseconds, TimerMax.TotalMilliseconds)));
                if (!_isDisposed)
                    _expiryTimer?.Change(due, Timeout.InfiniteTimeSpan);
            }
        }
        else if (_options.CloseOnAuthenticationExpiration)
        {
            Close(Credentials.Expired);
        }
        else
        {
            _client.DropExpiredToken();
            _registry.Background.Observe(nameof(ClientSession), ReauthorizeAsync());
        }
    }

    private async Task RevokeAsync(Grant grant, Refusal reason)
    {
        try
        {
            await grant.RevokeAsync(reason).WaitAsync(RevokeTimeout, _registry.Time);
            if (CloseReason is null)
                _registry.Metrics.Ended(reason.Code);
        }
        catch (Exception failure)
        {
            if (failure is not (TimeoutException or PresenceException or OperationCanceledException))
                _registry.LogEndFailed(failure);
            Close(reason);
        }
    }

    private async Task CloseClientAsync(Refusal reason)
    {
        try
        {
            await _client.CloseAsync(reason);
        }
        catch (ObjectDisposedException)
        {
            // The connection ended by itself at the same moment.
        }
        catch (Exception failure)
        {
            _registry.LogEndFailed(failure);
        }
    }
}
