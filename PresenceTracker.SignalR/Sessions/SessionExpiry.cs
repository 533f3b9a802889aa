namespace PresenceTracker.SignalR.Sessions;

/// <summary>Ends a session when its token or cookie expires, or when its socket does not authenticate in time. Thread-safe.</summary>
internal sealed class SessionExpiry(ClientSession session)
{
    // A socket's estimated memory, with its largest frame. Unauthenticated sockets share a limit, above which the oldest is evicted.
    private const int UnauthenticatedBytes = 64 * 1024;

    private static readonly Refusal TooManyUnauthenticated = new(
        PresenceErrorCode.Overloaded,
        "Unauthenticated connections reached their memory limit, so the oldest was closed (option: NodeQueueBytesMax)."
    );

    // Not TokenExpired, after which the page's client would start another session at once.
    private static readonly Refusal PageExpired = new(PresenceErrorCode.Unauthenticated, "The sign-in has expired. Reload the page.");

    // A Supabase client connects first and authenticates later.
    private static readonly TimeSpan AuthenticateWithin = TimeSpan.FromSeconds(30);

    // Timers accept at most 49 days.
    private static readonly TimeSpan TimerMax = TimeSpan.FromDays(30);

    private readonly Lock _gate = new();
    private ITimer? _timer;

    public bool HasExpired => TimeLeft is { Ticks: <= 0 };

    private bool MustAuthenticate =>
        session.Registry.Options.AllowAnonymous == false
        && session is { Kind: ClientKind.Socket or ClientKind.LongPoll, Requester: { UserIds: [], IsAnonymous: true, HasApiKey: false } };

    private bool KeepsFirstCookie => session.Client.KeepsFirstCookie;

    private Refusal Expired => session.Kind == ClientKind.Blazor ? PageExpired : Credentials.Expired;

    private TimeSpan? TimeLeft
    {
        get
        {
            var credentials = session.Client.Credentials;
            var extended = KeepsFirstCookie ? session.Registry.SignOuts?.Extensions.ExpiryOf(credentials.SignInId) : null;
            return (extended > credentials.ExpiresAt ? extended : credentials.ExpiresAt) - session.Registry.Time.GetUtcNow();
        }
    }

    /// <summary>Call it when the session starts, after each new token, and when the connection has ended.</summary>
    public void Schedule()
    {
        // Such a session can start after the expiry, and its first call could overtake the timer.
        if (KeepsFirstCookie && session.CloseReason is null && HasExpired)
            session.EndSignIn(Expired);

        session.Registry.Unauthenticated.Set(Evict, session.CloseReason is null && MustAuthenticate ? UnauthenticatedBytes : 0);
        lock (_gate)
        {
            _timer?.Dispose();
            if (
                (session.CloseReason ?? session.SignInEnd) is not null
                || (MustAuthenticate ? AuthenticateWithin : TimeLeft) is not { } left
            )
                return;

            var due = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Clamp(left.TotalMilliseconds, 0, TimerMax.TotalMilliseconds)));
            using var unlinked = ExecutionContext.SuppressFlow();
            _timer = session.Registry.Time.CreateTimer(_ => OnTimer(), state: null, due, Timeout.InfiniteTimeSpan);
        }
    }

    private void Evict() => session.Close(TooManyUnauthenticated);

    private void OnTimer()
    {
        if (MustAuthenticate)
            session.Close(AccessPolicy.Anonymous);
        else if (!HasExpired)
            Schedule();
        else if (session.Registry.Options.CloseOnAuthenticationExpiration)
            session.EndSignIn(Expired);
        else
        {
            session.Client.DropExpiredToken();
            session.Reauthorize();
        }
    }
}
