namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Ends the sessions whose browser has got a new cookie that lacks one of their claims. An application can change a claim in each request,
/// such as the time of the last activity. So a pause follows each closing, and the changes during it apply at its end. Thread-safe.
/// </summary>
/// <param name="sessionsOf">Returns the sessions that are registered under the ID of a sign-in.</param>
internal sealed class OutdatedCookies(SessionRegistry registry, Func<string, ClientSession[]> sessionsOf) : IDisposable
{
    private static readonly TimeSpan PauseDuration = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, (ITimer Timer, int LatestVersion)> _pauses = [];

    public void OnVersionChanged(string signInId, int version)
    {
        var outdated = Array.FindAll(sessionsOf(signInId), session => IsOutdated(session, signInId, version));
        lock (_pauses)
        {
            if (_pauses.TryGetValue(signInId, out var pause))
            {
                _pauses[signInId] = (pause.Timer, Math.Max(pause.LatestVersion, version));
                return;
            }

            if (outdated is [])
                return;

            using var unlinked = ExecutionContext.SuppressFlow();
            var timer = registry.Time.CreateTimer(_ => EndPause(signInId), state: null, PauseDuration, Timeout.InfiniteTimeSpan);
            _pauses[signInId] = (timer, version);
        }

        foreach (var session in outdated)
            session.EndSignIn(Credentials.OtherClaims);
    }

    public void Dispose()
    {
        lock (_pauses)
        {
            foreach (var pause in _pauses.Values)
                pause.Timer.Dispose();
            _pauses.Clear();
        }
    }

    private static bool IsOutdated(ClientSession session, string signInId, int version)
    {
        // A Blazor page has the user of its AuthenticationStateProvider, which a new session would not change.
        if (session.Kind == ClientKind.Blazor || session.SignInEnd is not null)
            return false;

        var credentials = session.Client.Credentials;
        return credentials.SignInId == signInId && credentials.SignInVersion < version;
    }

    private void EndPause(string signInId)
    {
        (ITimer Timer, int LatestVersion) pause;
        lock (_pauses)
        {
            if (!_pauses.Remove(signInId, out pause))
                return;
        }

        pause.Timer.Dispose();
        OnVersionChanged(signInId, pause.LatestVersion);
    }
}
