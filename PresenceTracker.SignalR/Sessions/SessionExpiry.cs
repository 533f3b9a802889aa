namespace PresenceTracker.SignalR.Sessions;

/// <summary>Closes a session when its token expires, or when its socket does not authenticate in time. Thread-safe.</summary>
internal sealed class SessionExpiry(ClientSession session)
{
    // A socket's estimated memory, with its largest frame. Unauthenticated sockets share a limit, above which the oldest is evicted.
    private const int UnauthenticatedBytes = 64 * 1024;

    private static readonly Refusal TooManyUnauthenticated = new(
        PresenceErrorCode.Overloaded,
        "Unauthenticated connections reached their memory limit, so the oldest was closed (option: NodeQueueBytesMax)."
    );

    // A Supabase client connects first and authenticates later.
    private static readonly TimeSpan AuthenticateWithin = TimeSpan.FromSeconds(30);

    // Timers accept at most 49 days.
    private static readonly TimeSpan TimerMax = TimeSpan.FromDays(30);

    private readonly Lock _gate = new();
    private ITimer? _timer;

    private bool MustAuthenticate =>
        !session.Registry.Options.AllowAnonymous
        && session is { Kind: ClientKind.Socket or ClientKind.LongPoll, Requester: { UserIds: [], IsAnonymous: true, HasApiKey: false } };

    private TimeSpan? TimeLeft => session.Client.Credentials.ExpiresAt - session.Registry.Time.GetUtcNow();

    /// <summary>Call it when the session starts, after each new token, and when the connection has ended.</summary>
    public void Schedule()
    {
        session.Registry.Unauthenticated.Set(Evict, session.CloseReason is null && MustAuthenticate ? UnauthenticatedBytes : 0);
        lock (_gate)
        {
            _timer?.Dispose();
            if (session.CloseReason is not null || (MustAuthenticate ? AuthenticateWithin : TimeLeft) is not { } left)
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
        else if (TimeLeft is not { Ticks: <= 0 })
            Schedule();
        else if (session.Registry.Options.CloseOnAuthenticationExpiration)
            session.Close(Credentials.Expired);
        else
        {
            session.Client.DropExpiredToken();
            session.Reauthorize();
        }
    }
}
