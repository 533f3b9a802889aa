using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>The last error of a request, and whether it may be sent again yet, according to the <see cref="ErrorPolicy"/>.</summary>
internal sealed class Retry(Reconciler reconciler)
{
    // After this many new tokens have not helped, the user has probably lost access.
    private const int TokenRequestsMax = 4;

    // A success resets the backoff only if it lasts, because the server can accept a request and end it right away.
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(1);

    private IDisposable? _timer;
    private TimeSpan? _succeededAt;
    private int _failures;
    private int _tokenRequests;

    public HubException? Error { get; private set; }

    /// <summary>Whether the request must not be sent now.</summary>
    public bool IsBlocked { get; private set; }

    /// <summary>The error to show to the application: the one that stopped the client, or else <see cref="Error"/>.</summary>
    public HubException? ReportedError => reconciler.Connector.StoppedBy ?? Error;

    /// <summary>The status to show for <see cref="ReportedError"/>; null if there is no error.</summary>
    public PresenceSubscriptionStatus? Status =>
        reconciler.Connector.StoppedBy is not null ? PresenceSubscriptionStatus.Failed
        : Error is null ? null
        : IsBlocked && ErrorPolicy.RecoveryFrom(Error) == Recovery.None ? PresenceSubscriptionStatus.Failed
        : PresenceSubscriptionStatus.Retrying;

    /// <param name="mayReconnect">Whether to reconnect for a new token if the connection cannot renew it.</param>
    public void Fail(HubException error, bool mayReconnect = false)
    {
        var loop = reconciler.Loop;
        if (loop.Now - _succeededAt > StableAfter)
            (_failures, _tokenRequests) = (0, 0);

        _timer?.Dispose();
        (Error, IsBlocked, _succeededAt) = (error, true, null);
        var recovery = ErrorPolicy.RecoveryFrom(error);
        if (recovery != Recovery.None)
            _timer = loop.After(loop.Backoff(_failures++), Unblock);
        else if (error is ListTooLargeException list)
            _timer = loop.After(list.RetryAfter, Unblock);

        var mayTokenHelp = _tokenRequests < TokenRequestsMax || ErrorPolicy.NeedsToken(error.GetErrorCode());
        if (recovery == Recovery.NewCredentials && mayTokenHelp && reconciler.Tokens.TryRecover(mayReconnect))
            _tokenRequests++;
    }

    /// <summary>Allows the next attempt. The error remains until an attempt succeeds.</summary>
    public void Unblock()
    {
        _timer?.Dispose();
        (_timer, IsBlocked) = (null, false);
    }

    /// <summary>Undoes the backoff of the last failure, because the next attempt is a different request.</summary>
    public void SkipBackoff()
    {
        Unblock();
        _failures = Math.Max(0, _failures - 1);
    }

    /// <summary>Allows the next attempt, and starts again from the shortest delay.</summary>
    public void Restart()
    {
        Unblock();
        _failures = 0;
    }

    /// <summary>Clears the error, because the request has succeeded or is no longer wanted.</summary>
    public void Clear()
    {
        Unblock();
        Error = null;
        _succeededAt ??= reconciler.Loop.Now;
    }
}
