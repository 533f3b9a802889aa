using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Supplies the token for each connection attempt, and renews it. Used only within the <see cref="ClientLoop"/>.</summary>
/// <remarks>
/// <para>A renewal fetches a token from the application's callback, and sends it on the open connection. The server replies with the
/// remaining lifetime, which schedules the next renewal without a wall clock. Sending null only asks for that lifetime.</para>
/// <para>A <em>routine</em> renewal sends only a changed token, and never reconnects: at worst, the server closes the connection when the
/// token expires. A <em>required</em> one (<c>_isRequired</c>) sends even an unchanged token, and reconnects if there is none or the
/// connection cannot renew. <see cref="RenewNow"/> requires one, and <see cref="TryRecover"/> may. A reconnect also satisfies it.</para>
/// <para>In a <em>move</em> off a stopping node, an attempt runs on a second transport while the current connection is still open.</para>
/// </remarks>
internal sealed class TokenRenewal
{
    private const string Method = "RenewPresenceToken";

    private static readonly TimeSpan LeadTimeMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan IntervalMin = TimeSpan.FromSeconds(1);

    // Enough for the token provider and for one connection attempt.
    private static readonly TimeSpan ReconnectWaitMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LifetimeMax = TimeSpan.FromDays(30); // Timers cannot wait longer than 49 days.

    // The pauses between the token requests that rejected calls cause. A new token may not help, and may cost a reconnect.
    private static readonly TimeSpan[] RecoveryPauses = [TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(16), TimeSpan.FromMinutes(1)];

    private readonly ClientLoop _loop;
    private readonly Connector _connector;
    private readonly TokenSource? _source;
    private string? _currentToken;

    private string? _attempted; // The token of the latest connection attempt.
    private int _attempts; // Since the last successful one.

    // A new token that could not be used on the open connection. It saves the next connection attempt a call of the callback.
    private string? _prefetched;
    private bool _canRenewInPlace; // Whether a new token can be sent on the open connection. Assumed until the server rules it out.
    private TimeSpan? _expiresAt;
    private IDisposable? _timer;
    private int _failures;

    private int _generation; // Incremented to discard the results of the renewal in progress.
    private bool _isRenewing;

    private bool _isRequired;
    private TaskCompletionSource? _renewNowResult;
    private IDisposable? _renewNowDeadline;
    private int _disconnectsSinceRequest;
    private (TimeSpan At, int PauseIndex)? _lastRecovery;

    public TokenRenewal(ClientLoop loop, Connector connector)
    {
        (_loop, _connector) = (loop, connector);
        if (connector.Transport.TokenProvider is { } provider)
        {
            _source = new TokenSource(loop, provider);
            connector.ForEachTransport(each => each.TokenProvider = () => loop.Run(() => TokenFor(each)));
            connector.StoppedByServer += _ => _source.DiscardLateTokens();
        }

        connector.AttemptStarting += () =>
        {
            // A failed attempt may have been rejected for the prefetched token.
            if (_attempts++ > 0)
                _prefetched = null;
            _isRequired = false;
        };
        connector.SessionStarted += OnConnected;
        connector.SessionEnded += () =>
        {
            CancelRenewal();
            LimitWaitForConnection();
        };

        // RenewNow gives up at the second disconnect. The first can be the end of the connection or attempt that has the previous token.
        connector.Disconnected += _ =>
        {
            if (++_disconnectsSinceRequest > 1)
                Complete();
        };
    }

    public event Action? Renewed;

    public event Action<Exception>? Failed;

    /// <summary>Whether RenewNow ran or a token was accepted after the last attempt asked for its token. A move then retries.</summary>
    public bool IsAttemptOutdated { get; private set; }

    /// <summary>Gets a token now, at the application's request.</summary>
    /// <returns>Completes when a connection has the token and is usable, or when the attempt to get one has failed.</returns>
    public Task RenewNow()
    {
        (_isRequired, _prefetched, _disconnectsSinceRequest) = (true, null, 0);
        IsAttemptOutdated = _source is not null;
        _source?.DiscardLateTokens();
        var result = _renewNowResult ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (_connector.Session is null)
        {
            LimitWaitForConnection();
            _connector.ConnectNow();
        }

        Renew();
        return result.Task;
    }

    /// <summary>Completes a waiting <see cref="RenewNow"/> if the connection is usable or stopped. Call it after every change.</summary>
    /// <param name="isRestored">Whether the server has answered every join and watch that is due.</param>
    public void CompleteIfUsable(bool isRestored)
    {
        var isUsable = _connector.Session is not null && isRestored && !_isRequired;
        if (isUsable || _connector.Status == PresenceConnectionStatus.Stopped)
            Complete();
    }

    /// <summary>Gets a token because the server denied access.</summary>
    /// <param name="mayReconnect">Whether the denial justifies a reconnect, which interrupts all other subscriptions.</param>
    /// <returns>False if no token can be sent, or one was requested recently.</returns>
    public bool TryRecover(bool mayReconnect)
    {
        if (_isRenewing || !(_canRenewInPlace || mayReconnect))
            return false;

        var pauseIndex = 0;
        if (_lastRecovery is { } last && _loop.Now - last.At < 2 * RecoveryPauses[^1])
        {
            if (_loop.Now - last.At < RecoveryPauses[last.PauseIndex])
                return false;
            pauseIndex = Math.Min(last.PauseIndex + 1, RecoveryPauses.Length - 1);
        }

        _lastRecovery = (_loop.Now, pauseIndex);
        _isRequired |= mayReconnect;

        // Posted, because a reconnect resets the subscription that is calling.
        _loop.Post(Renew);
        return true;
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private Task<string?> TokenFor(IHubTransport transport)
    {
        // SignalR also asks for tokens for an open connection's HTTP requests. Those are not recorded, so a renewal still sends them.
        var isAttempt = _connector.Session is null || transport != _connector.Transport;
        IsAttemptOutdated &= !isAttempt;
        if (_prefetched is not null && _connector.Session is null)
            return Task.FromResult<string?>(_attempted = _prefetched);

        var result = new TaskCompletionSource<string?>();
        _source!.Fetch(token => result.SetResult(isAttempt ? _attempted = token : token), result.SetException);
        return result.Task;
    }

    private void OnConnected()
    {
        (_currentToken, _attempts) = (_attempted, 0);
        (_canRenewInPlace, _prefetched, _expiresAt, _failures) = (_source is not null, null, null, 0);
        if (_isRequired)
            _loop.Post(Renew);
        else if (_canRenewInPlace)
            Send(token: null);
    }

    private void Renew()
    {
        if (_connector.Session is null)
            return;

        CancelRenewal();
        if (!_canRenewInPlace)
        {
            ReconnectIfRequired();
            return;
        }

        _isRenewing = true;
        _source!.Fetch(UnlessCancelled<string?>(OnFetched), UnlessCancelled<Exception>(OnFailed));
    }

    private void OnFetched(string? token)
    {
        if (!string.IsNullOrEmpty(token) && (token != _currentToken || _isRequired))
            Send(token);
        else if (_isRequired)
            _connector.Reconnect(cause: null);
        else
            Send(token: null);
    }

    private void Send(string? token) =>
        _connector.Session!.Invoke(
            Method,
            [token],
            UnlessCancelled<JsonElement>(lifetime => OnAccepted(token, lifetime)),
            UnlessCancelled<HubException>(error => OnRejected(token, error))
        );

    private void OnAccepted(string? token, JsonElement lifetime)
    {
        (_isRenewing, _expiresAt) = (false, null);
        if (lifetime.ValueKind == JsonValueKind.Number)
        {
            _expiresAt = _loop.Now + TimeSpan.FromSeconds(Math.Min(lifetime.GetDouble(), LifetimeMax.TotalSeconds));
            Schedule(UntilRenewal() ?? _loop.Backoff(_failures++));
        }

        if (token is null)
            return;

        (_currentToken, _isRequired, _failures, IsAttemptOutdated) = (token, false, 0, true);
        Complete();
        Renewed?.Invoke();
    }

    private void OnRejected(string? token, HubException error)
    {
        switch (ErrorPolicy.RecoveryFrom(error))
        {
            case Recovery.None: // A retry cannot help, so stop renewing on this connection.
                (_isRenewing, _canRenewInPlace, _prefetched) = (false, false, token);
                ReconnectIfRequired();
                break;
            case Recovery.NewCredentials when token is not null && _expiresAt is null:
                // The callback may return something that is never accepted, such as an API key. So retry only if there is a lifetime.
                Report(error);
                _isRequired = false;
                Send(token: null);
                break;
            default:
                OnFailed(error);
                break;
        }
    }

    private void ReconnectIfRequired()
    {
        if (_isRequired)
            _connector.Reconnect(cause: null);
    }

    private void OnFailed(Exception error)
    {
        _isRenewing = false;
        Report(error);
        Schedule(Min(_loop.Backoff(_failures++), UntilRenewal() ?? TimeSpan.MaxValue));
    }

    private void Report(Exception error)
    {
        // If no renewal is required any more, a waiting RenewNow has its token from a new connection, and must not fail.
        if (_isRequired)
            Complete(error);
        Failed?.Invoke(error);
    }

    /// <returns>The time until a minute, or 2/3 of the remaining time if less, before expiry. Null if unknown or expired.</returns>
    private TimeSpan? UntilRenewal() =>
        _expiresAt - _loop.Now is { Ticks: > 0 } remaining ? remaining - Min(LeadTimeMax, remaining * 2 / 3) : null;

    private void Schedule(TimeSpan delay) => _timer = _loop.After(delay > IntervalMin ? delay : IntervalMin, Renew);

    private void LimitWaitForConnection()
    {
        if (_renewNowResult is not null)
            _renewNowDeadline ??= _loop.After(ReconnectWaitMax, () => Complete());
    }

    private void Complete(Exception? error = null)
    {
        _ = error is null ? _renewNowResult?.TrySetResult() : _renewNowResult?.TrySetException(error);
        _renewNowDeadline?.Dispose();
        (_renewNowResult, _renewNowDeadline) = (null, null);
    }

    private void CancelRenewal()
    {
        _generation++;
        _isRenewing = false;
        _timer?.Dispose();
    }

    private Action<T> UnlessCancelled<T>(Action<T> handle)
    {
        var generation = _generation;
        return value =>
        {
            if (generation == _generation)
                handle(value);
        };
    }
}
