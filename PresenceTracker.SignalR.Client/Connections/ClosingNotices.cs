using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>
/// Adds error codes to the failures that <see cref="Connector"/> reports. A closing notice (<c>presence_closing</c>) is the server's reason
/// for closing a connection. Used only within the <see cref="ClientLoop"/>.
/// </summary>
internal sealed class ClosingNotices
{
    private TaskCompletionSource<HubException> _current = new();

    // The last closing notice, if it was Unauthenticated (a sign-out). It explains later failures, as a rejected WebSocket carries no code.
    private HubException? _signedOut;

    /// <summary>Completes with the first notice of the current connection.</summary>
    public Task<HubException> Current => _current.Task;

    public void BeginConnection() => _current = new();

    public void Add(HubException notice) => _current.TrySetResult(notice);

    public void ForgetSignOut() => _signedOut = null;

    /// <summary>Gives the error of a closed connection the code of its notice, if there is one, and remembers a sign-out.</summary>
    public Exception? ExplainClose(Exception? error, HubException? notice)
    {
        if (notice?.GetErrorCode() is not { } code)
            return error;

        _signedOut = code == PresenceErrorCodes.Unauthenticated ? notice : null;
        return (error as HubException ?? new HubException(notice.Message, error)).WithCode(code);
    }

    /// <summary>Sets the code <c>Unauthenticated</c> if a failure without a code follows a sign-out, or is an HTTP 401.</summary>
    public Exception? MarkIfUnauthenticated(Exception? cause)
    {
        if (_signedOut is not null && (cause as HubException)?.GetErrorCode() is null)
            return new HubException(_signedOut.Message, cause).WithCode(PresenceErrorCodes.Unauthenticated);

        // An HTTP error keeps its type, because applications check its status.
        if (cause is not HubException && ErrorPolicy.IsUnauthorized(cause))
            cause!.WithCode(PresenceErrorCodes.Unauthenticated);
        return cause;
    }
}
