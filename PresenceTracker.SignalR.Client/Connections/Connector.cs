using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Keeps a connection (a session) open, and reconnects with backoff. In a move, which a stopping node requests, <c>Mover</c> opens a second
/// connection and calls <see cref="SwitchTo"/>. Used only within the <see cref="ClientLoop"/>, whose <c>When</c> runs a callback there
/// once a task ends or times out.
/// </summary>
/// <remarks>
/// A run lasts from <see cref="Start"/> until the client stops, which it can do in any state. It cycles through four states:
/// <list type="number">
/// <item>Opening, from <see cref="Connect"/> to <see cref="OnOpened"/>. After a failure, the backoff follows.</item>
/// <item>Connected, from <see cref="BeginSession"/> to <see cref="EndSession"/>. A move goes straight to the next session.</item>
/// <item>Closing, until <see cref="OnClosed"/> has waited for the server's reason.</item>
/// <item>Backoff, from <see cref="ScheduleReconnect"/> to the next <see cref="Connect"/>.</item>
/// </list>
/// </remarks>
internal sealed class Connector
{
    private const string CredentialsRejected = "The server rejected the connection with HTTP 401. Sign in, or send a valid token.";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    // A connection that lasts this long resets the backoff. With a longer time, a rolling restart would increase the delays until they
    // exceed the time for which the server keeps a disconnected user listed.
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(1);

    // The close of a connection can overtake the notice that explains it.
    private static readonly TimeSpan ClosingNoticeWait = TimeSpan.FromMilliseconds(250);

    // A credentials check delays the next attempt. It pauses after a lost connection, so that the client can return within the leave grace,
    // and after any result but 401, to spare a busy server.
    private static readonly TimeSpan CredentialsCheckPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CredentialsCheckTimeout = TimeSpan.FromSeconds(2);

    private readonly ClientLoop _loop;
    private readonly ClientIdentity _identity;
    private readonly Func<bool> _isDownloading;
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ClosingNotices _notices = new();
    private Action<IHubTransport>? _setUpTransport;

    // Cancelled when the client stops. Each start has its own, so that an earlier connection cannot cause a reconnect after a restart.
    private CancellationTokenSource _run = new();
    private TimeSpan _runStartedAt;

    // Completes when the connection of the latest session has closed.
    private Task<Exception?>? _closed;
    private SilenceWatch? _silenceWatch;

    // Set only during the backoff, whose length grows with the failures.
    private IDisposable? _reconnectTimer;
    private int _failures;
    private TimeSpan _nextCredentialsCheck;

    // The transport that has received presence_login, which carries the client's "place": its position among the user's logins. The client
    // sends it back on a reconnect, so that it does not count as a new login. A server that limits logins closes the oldest.
    private IHubTransport? _loginTransport;

    /// <param name="isDownloading">Whether the client is waiting for a list or a view, which can be one large message.</param>
    public Connector(ClientLoop loop, IHubTransport transport, ClientIdentity identity, Func<bool> isDownloading)
    {
        (_loop, Transport, _identity, _isDownloading) = (loop, transport, identity, isDownloading);
        ForEachTransport(each =>
        {
            each.Identify(identity);
            each.On("presence_login", 1, arguments => loop.Post(() => OnLogin(each, arguments[0].GetString())));
            each.On("presence_closing", 1, arguments =>
                loop.Post(() => OnClosingNotice(each, HubExceptionExtensions.FromNotice(arguments[0])))
            );
        });
        transport.OnReconnected(() => loop.Post(SkipBackoff));
    }

    public event Action? AttemptStarting;

    /// <summary>Raised for each new connection. Unless that is a move, <see cref="Connected"/> follows.</summary>
    public event Action? SessionStarted;

    public event Action? Connected;

    /// <summary>Raised as soon as the connection is unusable.</summary>
    public event Action? SessionEnded;

    /// <summary>Raised when an attempt has failed, or once the reason for a lost connection is known.</summary>
    public event Action<Exception?>? Disconnected;

    public event Action<HubException>? StoppedByServer;

    /// <summary>Changes with each move.</summary>
    public IHubTransport Transport { get; private set; }

    public HubSession? Session { get; private set; }

    public PresenceConnectionStatus Status { get; private set; }

    public Exception? Error { get; private set; }

    /// <summary>The error with which the server has stopped the client, until the application starts it again.</summary>
    public HubException? StoppedBy { get; private set; }

    public bool IsDisposed { get; private set; }

    /// <param name="retriesFirstAttempt">False to fail the returned task, and stay stopped, if the first attempt fails.</param>
    public Task Start(bool retriesFirstAttempt, CancellationToken cancellationToken)
    {
        if (Status != PresenceConnectionStatus.Stopped)
            throw new InvalidOperationException("The client has already been started.");
        if (IsDisposed)
            return retriesFirstAttempt ? Task.CompletedTask : throw new ObjectDisposedException(nameof(PresenceHubClient));

        (Status, StoppedBy, _run, _failures) = (PresenceConnectionStatus.Connecting, null, new(), 0);
        _runStartedAt = _loop.Now;
        _identity.IsStart = true;
        var result = retriesFirstAttempt ? null : new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Connect(result, cancellationToken);
        return result?.Task ?? Task.CompletedTask;
    }

    /// <summary>Applies a setup to the current transport, and to those of later moves.</summary>
    public void ForEachTransport(Action<IHubTransport> setUp)
    {
        _setUpTransport += setUp;
        setUp(Transport);
    }

    public IHubTransport CreateNextTransport()
    {
        var next = Transport.CreateNext!();
        _setUpTransport!(next);
        return next;
    }

    /// <param name="done">Receives either a task that completes when the connection has closed, or the error.</param>
    public void Open(IHubTransport transport, Action<Task<Exception?>?, Exception?> done, CancellationToken cancellationToken)
    {
        // SignalR has no timeout for opening a WebSocket, and ignores cancellation while the token callback runs.
        var attempt = CancellationTokenSource.CreateLinkedTokenSource(_run.Token, cancellationToken);
        var opened = transport.ConnectAsync(attempt.Token).WaitAsync(attempt.Token);
        _loop.When(opened, ConnectTimeout, "The server", error =>
        {
            if (error is not null)
                attempt.Cancel();
            attempt.Dispose();
            done(error is null ? opened.Result : null, error);
        });
    }

    /// <summary>Continues on another open connection. The caller disposes the previous transport.</summary>
    public void SwitchTo(IHubTransport next, Task<Exception?> closed)
    {
        (Transport, _failures) = (next, 0);
        _notices.BeginConnection();
        EndSession(cause: null);
        BeginSession(closed);
    }

    // Called after a join. A server that does not limit logins sends no presence_login, so forget the place. With an outdated one, the
    // client's own connections would count as two logins, and one would close the other.
    public void OnJoined()
    {
        if (_loginTransport != Transport)
            _identity.SetPlace(null);
    }

    /// <summary>Skips the backoff or, if connected, checks that the server still responds.</summary>
    public void ConnectNow()
    {
        _failures = 0;
        if (Session is { } session)
            HubSession.Check(_loop, Transport, mayBeBusy: Transport.IsShared || !session.IsIdle, session.DropIfFailed);
        else
            SkipBackoff();
    }

    /// <summary>Closes the current connection, if there is one, and opens another.</summary>
    public void Reconnect(Exception? cause)
    {
        if (Session is null || _closed is not { } closed)
            return;

        var (wasStable, run) = (EndSession(cause), _run.Token);
        Transport.Disconnect();
        _loop.When(closed, CloseTimeout, "SignalR", timeout => OnClosed((timeout is null ? closed.Result : null) ?? cause, wasStable, run));
    }

    /// <summary>Stops permanently. The task completes even if SignalR hangs.</summary>
    public Task Stop()
    {
        if (IsDisposed)
            return _stopped.Task;

        IsDisposed = true;
        StopConnecting(cause: null);
        _loop.When(Transport.DisposeAsync().AsTask(), CloseTimeout, "SignalR", _ => _stopped.SetResult());
        return _stopped.Task;
    }

    private void StopConnecting(Exception? cause)
    {
        _run.Cancel();
        EndBackoff();
        if (Session is not null)
            EndSession(cause);
        Status = PresenceConnectionStatus.Stopped;
    }

    private void OnLogin(IHubTransport source, string? place)
    {
        _loginTransport = source;
        if (StoppedBy is null)
            _identity.SetPlace(place);
    }

    private void OnClosingNotice(IHubTransport source, HubException notice)
    {
        if (source != Transport)
            return;

        _notices.Add(notice);
        if (!ErrorPolicy.StopsClient(notice) || Status == PresenceConnectionStatus.Stopped)
            return;

        // Another login has replaced this one, and a reconnect would replace that in turn. Disconnect also cancels SignalR's own reconnect.
        Error = StoppedBy = notice;
        StopConnecting(notice);
        _identity.BeginLogin();
        Transport.Disconnect();
        StoppedByServer?.Invoke(notice);
        Disconnected?.Invoke(notice);
    }

    /// <param name="result">Set only for a start without retries, whose caller waits for it.</param>
    private void Connect(TaskCompletionSource? result = null, CancellationToken cancellationToken = default)
    {
        EndBackoff();
        _notices.BeginConnection();
        AttemptStarting?.Invoke();
        var attempt = new Attempt(result, _run.Token, cancellationToken);
        Open(Transport, (closed, error) => OnOpened(attempt, closed, error), cancellationToken);
    }

    private void OnOpened(Attempt attempt, Task<Exception?>? closed, Exception? error)
    {
        var (result, run, cancellationToken) = attempt;
        _identity.IsStart = false;
        if (run.IsCancellationRequested)
        {
            _ = StoppedBy is null ? result?.TrySetCanceled() : result?.TrySetException(StoppedBy);
        }
        else if (error is null)
        {
            BeginSession(closed!);
            Connected?.Invoke();
            result?.SetResult();
        }
        else if (result is null)
        {
            OnAttemptFailed(error, run);
        }
        else
        {
            OnStartFailed(error, result, cancellationToken);
        }
    }

    private void OnStartFailed(Exception error, TaskCompletionSource result, CancellationToken cancellationToken)
    {
        // HTTP 503 is temporary, so even a start without retries tries again for a while.
        if (ErrorPolicy.IsNotAdmitted(error) && _loop.Now - _runStartedAt < ConnectTimeout)
        {
            _loop.After(_loop.Backoff(Math.Min(_failures++, RetryDelay.QuickAttemptMax)), () => Connect(result, cancellationToken));
            return;
        }

        (Status, Error) = (PresenceConnectionStatus.Stopped, error);
        result.SetException(error);
    }

    private void OnAttemptFailed(Exception error, CancellationToken run)
    {
        if (_loop.Now < _nextCredentialsCheck || Transport.AreCredentialsRejectedAsync(error, CredentialsCheckTimeout) is not { } check)
            ScheduleReconnect(error, NextBackoff());
        else
            _loop.When(check, failure => OnCredentialsChecked(error, areRejected: failure is null && check.Result, run));
    }

    private void OnCredentialsChecked(Exception error, bool areRejected, CancellationToken run)
    {
        if (areRejected)
            error = new HubException(CredentialsRejected, error).WithCode(PresenceErrorCodes.Unauthenticated);
        else
            _nextCredentialsCheck = _loop.Now + CredentialsCheckPause;
        if (!run.IsCancellationRequested)
            ScheduleReconnect(error, NextBackoff());
    }

    private void BeginSession(Task<Exception?> closed)
    {
        var session = Session = new HubSession(_loop, Transport, Reconnect);
        (_closed, Status, Error) = (closed, PresenceConnectionStatus.Connected, null);
        _silenceWatch = new SilenceWatch(_loop, Transport, session, _isDownloading);
        _silenceWatch.Start();
        _loop.When(closed, _ =>
        {
            if (Session == session)
                OnClosed(closed.Result, EndSession(closed.Result), _run.Token);
        });

        // Without these calls, the server closes the connection instead of sending a notice, and a slow topic delays the others. An
        // application's own hub may lack them.
        var enabling = Task.WhenAll(Transport.EnableAsync("EnablePresenceNotices"), Transport.EnableAsync("EnableConcurrentPresenceCalls"));
        _loop.When(enabling, session.DropIfFailed);
        SessionStarted?.Invoke();
    }

    /// <returns>Whether the connection lasted long enough to reset the backoff.</returns>
    private bool EndSession(Exception? cause)
    {
        var session = Session!;
        (Session, Status) = (null, PresenceConnectionStatus.Reconnecting);
        _silenceWatch!.Dispose();
        session.End(cause);
        SessionEnded?.Invoke();

        // Forget a sign-out only if the server evidently accepted this connection. A busy server can take seconds to reject one.
        var lasted = _loop.Now - session.StartedAt;
        if (lasted > (session.HasAcceptedCall ? StableAfter : ConnectTimeout))
            _notices.ForgetSignOut();
        return lasted > StableAfter;
    }

    private void OnClosed(Exception? error, bool wasStable, CancellationToken run)
    {
        _loginTransport = null;
        if (wasStable)
            _failures = 0;

        // A HubException means that the server closed the connection, so its notice may still be on the way.
        var notice = _notices.Current;
        _loop.When(error is HubException ? notice : Task.CompletedTask, ClosingNoticeWait, "The server", _ =>
        {
            if (!run.IsCancellationRequested)
                ReconnectAfterClose(error, notice.IsCompleted ? notice.Result : null, wasStable);
        });
    }

    private void ReconnectAfterClose(Exception? error, HubException? notice, bool wasStable)
    {
        var cause = _notices.ExplainClose(error, notice);
        var needsToken = ErrorPolicy.NeedsToken(notice?.GetErrorCode());
        _nextCredentialsCheck = needsToken ? _loop.Now : _loop.Now + CredentialsCheckPause;

        // Each attempt asks for a token again, so an expired or rejected one needs no backoff, unless the connection was short.
        ScheduleReconnect(cause, wasStable && needsToken ? TimeSpan.Zero : NextBackoff());
    }

    private void ScheduleReconnect(Exception? cause, TimeSpan delay)
    {
        Error = _notices.MarkIfUnauthenticated(cause);
        Disconnected?.Invoke(Error);
        _reconnectTimer = _loop.After(delay, () => Connect());
    }

    private TimeSpan NextBackoff() => _loop.Backoff(_failures++);

    private void EndBackoff()
    {
        _reconnectTimer?.Dispose();
        _reconnectTimer = null;
    }

    private void SkipBackoff()
    {
        if (_reconnectTimer is not null)
            Connect();
    }

    private readonly record struct Attempt(TaskCompletionSource? Result, CancellationToken Run, CancellationToken CallerToken);
}
