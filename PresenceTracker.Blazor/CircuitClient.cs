using System.Runtime.CompilerServices;
using System.Security.Claims;
using Microsoft.AspNetCore.Components.Authorization;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Hubs.Tokens;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Blazor;

/// <summary>
/// Connects a Blazor Server page (a circuit) to a session, which holds its subscriptions, and keeps its user up to date. Thread-safe.
/// Three lifetimes are involved. The page lasts until <see cref="Dispose"/>. Its connection to the browser can drop and return, which the
/// session survives. The session starts on first use; closing it revokes the subscriptions, and the page's next one starts a new session.
/// Reading the user is asynchronous, so reads and disconnects are numbered, to detect a read or a reconnect that has been overtaken.
/// </summary>
internal sealed class CircuitClient : ISessionClient, IDisposable
{
    public const string IdPrefix = "blazor-";

    private static readonly Refusal SignedOut = new(PresenceErrorCode.Unauthenticated, "The user has signed out.");
    private static readonly TimeSpan ReadRetryInterval = TimeSpan.FromSeconds(1);

    private readonly SessionRegistry _sessions;
    private readonly AccessPolicy _policy;
    private readonly AuthenticationStateProvider? _users;
    private readonly Lock _gate = new();
    private volatile PresenceCaller _caller = new(NewId(), UserId: null, User: null);
    private volatile StrongBox<Credentials> _credentials = new();
    private ClientSession? _session;
    private int _startedReads;
    private int _appliedRead;
    private int _disconnects;

    public CircuitClient(SessionRegistry sessions, AccessPolicy policy, AuthenticationStateProvider? users = null)
    {
        (_sessions, _policy, _users, AuthenticatedAt) = (sessions, policy, users, sessions.SignOuts?.Timestamp);
        users?.AuthenticationStateChanged += OnUserChanged;
    }

    public event Action<Refusal>? SessionClosed;

    public event Action<Refusal>? FriendsListEnded;

    /// <summary>Raised on any thread when a user has replaced the page's previous user, or its anonymous visitor.</summary>
    public event Action? SignedIn;

    /// <summary>How often the page's user ID has changed.</summary>
    public int UserChanges { get; private set; }

    public ClientKind Kind => ClientKind.Blazor;

    public Trust Trust => Trust.TopicAndKey;

    public bool KeepsFirstCookie => true;

    public ClientSession? Session => _session;

    public PresenceCaller Caller => _caller;

    public Credentials Credentials => _credentials.Value;

    /// <summary>When the page opened, or its provider last reported another user. The session compares it with recent sign-outs.</summary>
    public long? AuthenticatedAt { get; private set; }

    /// <summary>How long the browser had been silent when its connection was lost, for the last-seen time.</summary>
    public TimeSpan Silence { get; private set; }

    public bool SetsNames => _sessions.Options.Profile.Name is not null;

    public bool IsConnected { get; private set; }

    public bool IsDisposed { get; private set; }

    private bool HasSignInEnded =>
        Credentials.Cookie is { IsRevoked: true } || (Credentials.SignInId is { } id && _sessions.SignOuts?.HasEnded(id) == true);

    /// <summary>If the page was disposed, this returns a session that rejects every call.</summary>
    public ClientSession GetOrStartSession()
    {
        lock (_gate)
        {
            if (_session is { } current)
                return current;

            var session = _session = new ClientSession(_sessions, NewId(), this, _policy);
            session.Start();
            if (IsDisposed || !IsConnected)
                session.Driver.Apply(IsDisposed ? core => core.Disconnect() : core => core.SetConnected(false));
            return session;
        }
    }

    /// <param name="userId">The user when the key was chosen. If the key is that id, the call fails once the page has another user.</param>
    public SessionCall NewSubscribeCall(SubscriptionSpec spec, string? userId) => new PageCall(spec, this, userId);

    public void Revoke(Func<SubscriptionSpec, bool> matches, Refusal reason) =>
        _session?.Driver.Apply(core => core.Revoke(matches, reason));

    /// <summary>Ties the page's access to the sign-in with which the browser has connected.</summary>
    public void UseSignIn(Credentials connection)
    {
        // An anonymous reconnect keeps the earlier sign-in, because a provider may still report its user.
        var signIn = connection with { HasApiKey = false, IsBackend = false };
        if (signIn == default || signIn == Credentials)
            return;

        lock (_gate)
        {
            _credentials = new(signIn);
            _session?.Identify();
        }
    }

    public async Task OnConnectedAsync()
    {
        // Read the user again after a reconnect, because a provider need not report a lost role or a sign-out. Stop on a new disconnect.
        var disconnects = Volatile.Read(ref _disconnects);
        while (disconnects > 0 && _session is not null && !await TryReadUserAsync().ConfigureAwait(false))
        {
            await Task.Delay(ReadRetryInterval, _sessions.Tracker.SystemClock).ConfigureAwait(false);
            if (IsDisposed || disconnects != Volatile.Read(ref _disconnects))
                return;
        }

        lock (_gate)
        {
            if (disconnects != _disconnects)
                return;

            (IsConnected, Silence) = (true, TimeSpan.Zero);
            // From now on, the session's background work runs in the new connection's execution context. Check all access again.
            _session?.Driver.CaptureContext();
            _session?.Reauthorize();
            _session?.SetConnected(true);
        }
    }

    public void OnDisconnected(TimeSpan silence)
    {
        lock (_gate)
        {
            (IsConnected, Silence, _disconnects) = (false, silence, _disconnects + 1);
            _session?.SetConnected(false);
        }
    }

    /// <returns>False if the provider has failed, which is logged.</returns>
    public async Task<bool> TryReadUserAsync()
    {
        Task read = ReadUserAsync();
        _sessions.Background.Observe(nameof(CircuitClient), read);
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return read.IsCompletedSuccessfully;
    }

    /// <summary>Reads the user; the read that began last wins. A change revokes the old id's subscriptions and rechecks the rest.</summary>
    /// <param name="changed">The state from the provider's change event; null to ask the provider.</param>
    public async Task<PresenceCaller> ReadUserAsync(Task<AuthenticationState>? changed = null)
    {
        var read = Interlocked.Increment(ref _startedReads);
        ClaimsPrincipal? user = null;
        try
        {
            user = _users is null ? null : (await (changed ?? _users.GetAuthenticationStateAsync()).ConfigureAwait(false)).User;
        }
        catch (InvalidOperationException)
        {
            // Some providers have no state outside an interactive circuit.
        }

        var userId = user?.Identities.Any(identity => identity.IsAuthenticated) == true ? _sessions.Options.UserIdOf(user) : null;
        bool hasChanged;
        lock (_gate)
        {
            var before = _caller.UserId;
            hasChanged = _appliedRead > 0 && read > _appliedRead && before != userId;
            if (hasChanged)
                UserChanges++;
            if (read > _appliedRead)
                (_appliedRead, _caller) = (read, _caller with { UserId = userId, User = user });
            if (changed is not null && before != _caller.UserId)
                AuthenticatedAt = _sessions.SignOuts?.Timestamp;
            if (before is not null && before != _caller.UserId)
                Revoke(spec => spec.Key == before, SignedOut);
            if (changed is not null && HubCredentials.Find(_caller.User) is { } refreshed)
                UseSignIn(refreshed);
            else if (changed is not null && hasChanged && userId is not null && HasSignInEnded)
                _credentials = new(); // The provider has signed a user in by other means than the connection's cookie.
            if (changed is not null || before != _caller.UserId)
                _session?.Identify();
        }

        if (hasChanged && userId is not null)
            SignedIn?.Invoke();
        return _caller;
    }

    // The page's user is that of its provider, not that of the cookie.
    public bool TryReplaceUser(ClaimSet before, ClaimsPrincipal user) => true;

    // Only the subscription to a friends list ends through this method. Every other subscription has its own callback.
    public Task<bool> ReportEndedAsync(SubscriptionSpec spec, Refusal reason)
    {
        FriendsListEnded?.Invoke(reason);
        return Task.FromResult(true);
    }

    public Task CloseAsync(Refusal reason)
    {
        using var session = Interlocked.Exchange(ref _session, null)!;
        SessionClosed?.Invoke(reason);
        session.Driver.Apply(core => core.Revoke(_ => true, reason));
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        _users?.AuthenticationStateChanged -= OnUserChanged;
        lock (_gate)
            IsDisposed = true;
        SessionClosed?.Invoke(Refusal.ConnectionClosed);
        _session?.Dispose();
    }

    private static string NewId() => $"{IdPrefix}{Guid.NewGuid():n}";

    private void OnUserChanged(Task<AuthenticationState> state) =>
        _sessions.Background.Observe(nameof(CircuitClient), ReadUserAsync(state));

    private sealed record PageCall(SubscriptionSpec Spec, CircuitClient Page, string? UserId) : SubscribeCall(Spec)
    {
        public override Change Plan(Slot slot) =>
            UserId is not null && UserId == Spec.Key && UserId != Page.Caller.UserId ? throw SignedOut.ToException() : base.Plan(slot);
    }
}
