namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Ends a session whose server has gone silent, which SignalR notices only after 30 seconds. The JavaScript client has the same rules.
/// Used only under the lock of the <see cref="ClientLoop"/>.
/// </summary>
/// <remarks>
/// It counts ticks instead of reading a clock. However long the client is suspended or throttled, that counts as one second, so the data
/// that has arrived meanwhile is read before it gives up.
/// </remarks>
/// <param name="isDownloading">Whether the client is waiting for a list or a view, which can be one large message.</param>
internal sealed class SilenceWatch(ClientLoop loop, IHubTransport transport, HubSession session, Func<bool> isDownloading) : IDisposable
{
    // The seconds of silence before the probe, and then until the connection is given up. Counting starts up to a second after a message.
    private const int ProbeAfterSeconds = 7;
    private const int ReplySeconds = 7;

    // SignalR reads no probe while a call waits behind a slow one, but it keeps pinging. This wait outlasts its interval of 15 seconds.
    private const int BusyReplySeconds = 10;
    private const int DefaultPingSeconds = 15;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    // Null unless the watch is running.
    private ITimer? _timer;
    private int? _received;
    private int _silentSeconds;

    // The value of _silentSeconds that ends the session. Null until the probe is sent.
    private int? _limit;

    /// <summary>Does nothing unless the client sees the server's pings. Without them, a busy hub would look silent.</summary>
    public void Start()
    {
        if (transport.ReceiveCount is not null)
            ScheduleTick();
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _timer = null;
    }

    // Unlike ClientLoop.After, this does not make the client reconcile all its subscriptions every second.
    private void ScheduleTick()
    {
        _timer?.Dispose();
        _timer = loop.Time.CreateTimer(_ => OnTimer(), null, TickInterval, Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        lock (loop.Gate)
        {
            if (_timer is null)
                return;

            ScheduleTick();
            Tick();
        }
    }

    private void Tick()
    {
        var received = transport.ReceiveCount;
        if (received is null || received != _received)
        {
            (_received, _silentSeconds, _limit) = (received, 0, null);
            return;
        }

        _silentSeconds++;
        if (_limit is null)
            ProbeIfDue();
        else if (_silentSeconds >= _limit)
            loop.Post(() => session.DropIfFailed(new TimeoutException($"The server did not respond for {_silentSeconds} s.")));
    }

    private void ProbeIfDue()
    {
        // SignalR requires a timeout of twice the server's ping interval, so a longer timeout means that the pings may be further apart.
        var pingSeconds = transport.ServerTimeout.TotalSeconds / 2;
        if (_silentSeconds < ProbeAfterSeconds + Math.Max(0, pingSeconds - DefaultPingSeconds))
            return;

        // A browser hides a large message until it is complete, and a reconnect would cancel the application's call. SignalR's timeout
        // applies.
        if (isDownloading() || transport.HasApplicationCall)
            return;

        // The application may also have sent calls that expect no reply.
        var mayBeBusy = transport.IsShared || !session.IsIdle;
        _limit = _silentSeconds + (mayBeBusy ? BusyReplySeconds : ReplySeconds);

        // The reply counts as received data, so it needs no handler.
        loop.Post(() => session.Ping(responded: () => { }));
    }
}
