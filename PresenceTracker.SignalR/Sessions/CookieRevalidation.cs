using System.Security.Claims;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Authenticates the cookies of this node's sessions again at an interval, because an open connection makes no request at which the
/// application could reject its cookie. The tabs of a sign-in share one timer and one answer. Thread-safe.
/// </summary>
/// <param name="sessionsOf">Returns the sessions that are registered under the ID of a sign-in.</param>
internal sealed partial class CookieRevalidation(SessionRegistry registry, Func<string, ClientSession[]> sessionsOf, ILogger logger)
    : IDisposable
{
    public static readonly Refusal Revoked = new(PresenceErrorCode.Unauthenticated, "The application no longer accepts the sign-in.");

    private static readonly TimeSpan AuthenticateTimeout = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, ITimer> _timers = [];
    private readonly HashSet<string> _inProgress = [];
    private readonly LogThrottle _logThrottle = new(registry.Tracker.SystemClock) { Interval = TimeSpan.FromMinutes(1) };

    /// <summary>Call it once a session is registered under the sign-in. The timer ends when it finds no session.</summary>
    public void Watch(string signInId)
    {
        var interval = registry.Options.CookieRevalidationInterval;
        lock (_timers)
        {
            if (interval == TimeSpan.Zero || _timers.ContainsKey(signInId))
                return;

            // After a restart, all clients connect within seconds.
            var first = interval * (0.5 + (Random.Shared.NextDouble() / 2));
            using var unlinked = ExecutionContext.SuppressFlow();
            _timers[signInId] = registry.Time.CreateTimer(_ => OnTimer(signInId), state: null, first, interval);
        }
    }

    public void Dispose()
    {
        lock (_timers)
        {
            foreach (var timer in _timers.Values)
                timer.Dispose();
            _timers.Clear();
        }
    }

    private void OnTimer(string signInId)
    {
        ClientSession[] sessions;
        lock (_timers)
        {
            sessions = sessionsOf(signInId);
            if (sessions is [] && _timers.Remove(signInId, out var timer))
                timer.Dispose();
            if (sessions is [] || !_inProgress.Add(signInId))
                return;
        }

        registry.Background.Observe(nameof(CookieRevalidation), RevalidateAsync(signInId, sessions));
    }

    private async Task RevalidateAsync(string signInId, ClientSession[] sessions)
    {
        try
        {
            var tabs =
                from session in sessions
                let credentials = session.Client.Credentials
                where credentials.SignInId == signInId && credentials.Cookie is { IsRevoked: false } && session.UsesPresence
                select new Tab(session, credentials.Cookie!);
            foreach (var alike in tabs.GroupBy(tab => tab.Cookie.Claims))
                await RevalidateAsync(alike).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            if (_logThrottle.ShouldLog(nameof(LogFailed)))
                LogFailed(failure);
        }
        finally
        {
            lock (_timers)
                _inProgress.Remove(signInId);
        }
    }

    // Renewals give the tabs different cookies with the same claims. An application that accepts the oldest also accepts the later ones.
    private async Task RevalidateAsync(IEnumerable<Tab> alike)
    {
        ClaimsPrincipal? user = null;
        foreach (var ofCookie in alike.GroupBy(tab => tab.Cookie.IssuedAt).OrderBy(group => group.Key))
        {
            user ??= await AskAsync(ofCookie.First().Cookie.AuthenticateAsync).ConfigureAwait(false);
            foreach (var tab in ofCookie)
            {
                var isAuthorized = user is null || await IsAuthorizedAsync(tab, user).ConfigureAwait(false);
                tab.Apply(user, isAuthorized);
            }
        }
    }

    // The tabs of a sign-in can have different endpoints. A Blazor page does not take over the new claims, and cannot reconnect.
    private async Task<bool> IsAuthorizedAsync(Tab tab, ClaimsPrincipal user)
    {
        if (tab.Session.Kind == ClientKind.Blazor || tab.Cookie.Claims.Equals(new ClaimSet(user)))
            return true;

        return await AskAsync(token => tab.Cookie.IsAuthorizedAsync(user, token)).ConfigureAwait(false);
    }

    private async Task<T> AskAsync<T>(Func<CancellationToken, Task<T>> ask)
    {
        using var timeout = new CancellationTokenSource(AuthenticateTimeout, registry.Time);
        return await ask(timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
    }

    [LoggerMessage(
        3213,
        LogLevel.Warning,
        "Failed to revalidate the cookie of an open connection. It keeps its access until a later check. Logged at most once a minute"
    )]
    private partial void LogFailed(Exception exception);

    private sealed record Tab(ClientSession Session, IRevocableCookie Cookie)
    {
        public void Apply(ClaimsPrincipal? user, bool isAuthorized)
        {
            // The connection may have got another cookie meanwhile.
            if (Session.Client.Credentials.Cookie != Cookie)
                return;

            if (user is null)
            {
                Cookie.IsRevoked = true;
                Session.EndSignIn(Revoked);
            }
            else if (isAuthorized)
            {
                Session.ApplyRevalidatedUser(Cookie.Claims, user);
            }
            else
            {
                // The reconnect gets the final answer, because the policy may need claims that only middleware adds.
                Session.EndSignIn(Credentials.OtherClaims);
            }
        }
    }
}
