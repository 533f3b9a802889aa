using System.Collections.Concurrent;
using System.Security.Claims;
using Microsoft.AspNetCore.Components.Authorization;
using PresenceTracker.Errors;
using PresenceTracker.Owners;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Blazor;

/// <summary>
/// The session of a page: its user, and the topics that its components show and join. Closing the session revokes all of them and leaves
/// the circuit open, so the page can subscribe again. Thread-safe.
/// </summary>
internal sealed partial class CircuitClient(SessionRegistry sessions, CircuitPolicy policy, AuthenticationStateProvider? users = null)
    : ISessionClient,
        IDisposable
{
    private static readonly Refusal SignedOut = new(PresenceErrorCode.Unauthenticated, "The user has signed out.");

    private readonly ConcurrentDictionary<object, Grant> _grants = new(
        concurrencyLevel: 1,
        capacity: 3,
        ReferenceEqualityComparer.Instance
    );
    private readonly Lock _gate = new();
    private volatile PresenceCaller _caller = new($"blazor-{Guid.NewGuid():n}", UserId: null, User: null);
    private ClientSession? _session;
    private bool _isFollowingUser;
    private bool _isDisposed;

    public ClientKind Kind => ClientKind.Blazor;

    public PresenceCaller Caller => _caller;

    /// <summary>The keys that the page must not show. Usable after a component has subscribed, until its grant is revoked.</summary>
    public HiddenKeysSource HiddenKeys { get; private set; } = new();

    public bool IsDisposed => Volatile.Read(ref _isDisposed);

    /// <summary>
    /// Authorizes a subscription, and records it as a <see cref="Grant"/>, which the session can later recheck and revoke.
    /// </summary>
    /// <param name="holder">The component or <see cref="CircuitTopic"/> that subscribes. Its previous grant is replaced.</param>
    /// <param name="key">The key that joins; null to only read.</param>
    /// <param name="updateVisibility">See <see cref="Grant.UpdateVisibilityAsync"/>.</param>
    /// <returns>Null if the subscription is allowed.</returns>
    public async Task<Refusal?> SubscribeAsync(
        object holder,
        string topic,
        string? key,
        Func<Refusal, Task> revoke,
        Func<CancellationToken, Task>? updateVisibility = null
    )
    {
        await ReadUserAsync().ConfigureAwait(false);
        if (GetOrStartSession() is not { } session)
            return Refusal.ConnectionClosed;

        var grant = new Grant(revoke)
        {
            Topic = topic,
            Key = key,
            UpdateVisibilityAsync = updateVisibility,
        };
        if (key is not null)
            session.RegisterForBansAndKicks(key);
        var authorizationVersion = session.AuthorizationVersion;
        _grants[holder] = grant;
        var refusal = await session.CheckAsync(grant).ConfigureAwait(false);
        if (IsReader(holder))
            refusal ??= await TryLoadHiddenKeysAsync(session).ConfigureAwait(false);
        if (refusal is not null)
        {
            _grants.TryRemove(KeyValuePair.Create(holder, grant));
            return refusal;
        }

        session.RecheckAccessIfChangedSince(authorizationVersion);
        return null;
    }

    /// <inheritdoc cref="ConnectionTracker.TrackAsync" path="/exception"/>
    public async Task TrackAsync(CircuitTopic joined)
    {
        var request = new TrackRequest(joined.Topic, joined.Key, Owner.Connection(joined.ConnectionId), joined.Meta)
        {
            IsInvisible = await IsInvisibleAsync(joined, CancellationToken.None).ConfigureAwait(false),
        };
        var session = GetOrStartSession() ?? throw Refusal.ConnectionClosed.ToException();

        // An update that was in progress must not log in again. It would replace the newer session just before this page is removed.
        if (joined.IsReplaced)
            throw ClientSession.Replaced.ToException();

        await sessions.Connections.TrackAsync(session, request, CancellationToken.None).ConfigureAwait(false);
    }

    /// <exception cref="PresenceRefusedException">The authorizer failed, or the page has closed.</exception>
    public async ValueTask<bool> IsInvisibleAsync(CircuitTopic joined, CancellationToken cancellationToken)
    {
        var session = GetOrStartSession() ?? throw Refusal.ConnectionClosed.ToException();
        var asking = session.IsInvisibleAsync(() => _caller, joined.Topic, joined.Key, joined.IsInvisible, cancellationToken);
        return joined.IsInvisible = await asking.ConfigureAwait(false);
    }

    public void Unsubscribe(object holder) => _grants.TryRemove(holder, out _);

    public bool TryEndReads(Refusal reason)
    {
        CloseViews(reason);
        foreach (var (_, grant) in _grants.Where(entry => IsReader(entry.Key)))
            sessions.Background.Observe(nameof(CircuitClient), grant.RevokeAsync(reason));
        return true;
    }

    public Task CloseAsync(Refusal reason)
    {
        lock (_gate)
        {
            _session?.Dispose();
            _session = null;
            foreach (var joined in _grants.Keys.OfType<CircuitTopic>())
                joined.IsReplaced |= reason.Code == PresenceErrorCode.Replaced;
            CloseViews(reason);
        }

        return Task.WhenAll(_grants.Values.Select(grant => grant.RevokeAsync(reason)));
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            CloseViews(Refusal.ConnectionClosed);
            _session?.Dispose();
            users?.AuthenticationStateChanged -= OnUserChanged;
        }
    }

    // A CircuitTopic only lists the page's user. Every other holder is a component that shows presences.
    private static bool IsReader(object holder) => holder is not CircuitTopic;

    private async Task<Refusal?> TryLoadHiddenKeysAsync(ClientSession session)
    {
        try
        {
            HiddenKeys = await session.LoadHiddenKeysAsync().ConfigureAwait(false);
            return null;
        }
        catch (PresenceException failure)
        {
            return Refusal.Of(failure);
        }
    }

    private ClientSession? GetOrStartSession()
    {
        lock (_gate)
        {
            if (_isDisposed)
                return null;

            if (!_isFollowingUser)
                users?.AuthenticationStateChanged += OnUserChanged;
            _isFollowingUser = true;
            if (_session is null)
            {
                _session = new ClientSession(sessions, _caller.ConnectionId, this, policy.Policy, AllGrants);
                _session.Start();
            }

            return _session;
        }
    }

    private void OnUserChanged(Task<AuthenticationState> state) => sessions.Background.Observe(nameof(CircuitClient), ReadUserAsync(state));

    private async Task ReadUserAsync(Task<AuthenticationState>? changed = null)
    {
        ClaimsPrincipal? user;
        try
        {
            user = users is null ? null : (await (changed ?? users.GetAuthenticationStateAsync()).ConfigureAwait(false)).User;
        }
        catch (InvalidOperationException)
        {
            // Some providers have no state outside an interactive circuit.
            user = null;
        }

        var before = _caller;
        var userId = user?.Identity?.IsAuthenticated == true ? user.FindFirstValue(ClaimTypes.NameIdentifier) : null;
        _caller = before with { UserId = userId, User = user };
        if (changed is null && userId == before.UserId)
            return;

        // Not awaited: a revocation waits for the page's current call, which may be this one.
        foreach (var grant in _grants.Values.Where(grant => grant.Key is not null && grant.Key == before.UserId && grant.Key != userId))
        {
            sessions.Background.Observe(nameof(CircuitClient), grant.RevokeAsync(SignedOut));
        }

        sessions.Background.Observe(nameof(CircuitClient), Volatile.Read(ref _session)?.IdentityChangedAsync() ?? Task.CompletedTask);
    }
}
