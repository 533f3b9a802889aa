using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>The hub calls of one open connection. Used only within the <see cref="ClientLoop"/>.</summary>
/// <param name="drop">Closes the connection when the outcome of a call is unknown, so that the next one starts from a known state.</param>
internal sealed class HubSession(ClientLoop loop, IHubTransport transport, Action<Exception> drop)
{
    // SignalR closes the connection for a message over 32 KiB, including its envelope, and would close the next one for the resent call.
    private const int CallBytesMax = 32_000;

    // A ping. No hub has this method, so its rejection is the reply. SignalR sends that once no earlier call is waiting for its turn.
    private const string ProbeMethod = "presence.probe";

    // Longer than the server waits for its authorizer, so that an authorization that hangs fails only its own topic.
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(35);

    // How long Check waits for its ping. It gets more time if the ping may have to wait behind earlier calls.
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan BusyCheckTimeout = TimeSpan.FromSeconds(10);

    private readonly HashSet<TaskCompletionSource<JsonElement>> _awaitedCalls = [];
    private int _callsInFlight;
    private IDisposable? _replyTimer;
    private bool _hasEnded;

    public TimeSpan StartedAt { get; } = loop.Now;

    public bool HasAcceptedCall { get; private set; }

    public bool IsIdle => _callsInFlight == 0;

    /// <summary>Checks that a hub responds to calls. The callback receives null if it does.</summary>
    public static void Check(ClientLoop loop, IHubTransport transport, bool mayBeBusy, Action<Exception?> done) =>
        loop.When(transport.InvokeAsync(ProbeMethod, []), mayBeBusy ? BusyCheckTimeout : CheckTimeout, "The server", error =>
            done(error is not null && AsRejection(error, ProbeMethod) is null ? error : null)
        );

    public static InvalidOperationException NotConnected() => new("The client is not connected.");

    public static InvalidOperationException ConnectionLost(Exception? cause = null) =>
        new("The connection was lost before the server responded.", cause);

    /// <summary>Calls a hub method. Neither callback runs if the session ends first, or if the error drops the connection.</summary>
    /// <param name="ownRejection">Rejects the call with this error instead of sending it.</param>
    public void Invoke(
        string method,
        object?[] arguments,
        Action<JsonElement> accepted,
        Action<HubException> rejected,
        HubException? ownRejection = null
    )
    {
        var bytes = WireValues.CountJsonBytes(arguments);
        ownRejection ??= bytes > CallBytesMax ? TooLarge(bytes) : null;
        var reply = ownRejection is null ? transport.InvokeAsync(method, arguments) : Task.FromException<JsonElement>(ownRejection);
        if (_callsInFlight++ == 0)
            RestartReplyTimer();

        loop.When(reply, error =>
        {
            if (_hasEnded)
                return;

            _callsInFlight--;
            HasAcceptedCall |= error is null;
            RestartReplyTimer();
            if (error is null)
                accepted(reply.Result);
            else if (AsRejection(error, method) is { } rejection && rejection.GetErrorCode() != PresenceErrorCodes.Superseded)
                rejected(rejection);
            else
                drop(error);
        });
    }

    /// <summary>Calls a hub method for a caller that awaits the result. The call fails if the session ends first.</summary>
    /// <param name="result">Supply it if the caller already awaits its task, because the call was queued.</param>
    public Task<JsonElement> InvokeAsync(string method, object?[] arguments, TaskCompletionSource<JsonElement>? result = null)
    {
        _awaitedCalls.Add(result ??= new(TaskCreationOptions.RunContinuationsAsynchronously));
        Invoke(method, arguments, reply => Finish().SetResult(reply), error => Finish().SetException(error));
        return result.Task;

        TaskCompletionSource<JsonElement> Finish()
        {
            _awaitedCalls.Remove(result);
            return result;
        }
    }

    /// <summary>Calls back after the delay, unless the session has ended.</summary>
    public void After(TimeSpan delay, Action elapsed) => loop.After(delay, () =>
        {
            if (!_hasEnded)
                elapsed();
        });

    /// <summary>Calls back if the server responds. It has no timeout.</summary>
    public void Ping(Action responded) => loop.When(transport.InvokeAsync(ProbeMethod, []), error =>
        {
            if (error is null || AsRejection(error, ProbeMethod) is not null)
                responded();
        });

    public void DropIfFailed(Exception? error)
    {
        if (error is not null && !_hasEnded)
            drop(error);
    }

    public void End(Exception? cause)
    {
        _hasEnded = true;
        _replyTimer?.Dispose();
        foreach (var call in _awaitedCalls)
            call.SetException(ConnectionLost(cause));
    }

    private static HubException TooLarge(int bytes) =>
        new HubException($"The call has {bytes} bytes. Allowed: at most {CallBytesMax}.").WithCode(PresenceErrorCodes.TooLarge);

    /// <returns>Null if the connection failed, rather than the call.</returns>
    private static HubException? AsRejection(Exception error, string method) =>
        error switch
        {
            HubException own when own.HasExplicitCode() => own,

            // SignalR also fails pending calls with a HubException when the server closes the connection, but does not name the method.
            HubException reply when reply.Message.Contains($"'{method}'", StringComparison.Ordinal) => reply.Unwrap(),
            NotSupportedException or JsonException => ClientJson.NotSerializable(error),
            _ => null,
        };

    // The server may run a connection's calls one at a time, so the timeout counts from the last reply.
    private void RestartReplyTimer()
    {
        _replyTimer?.Dispose();
        _replyTimer =
            _callsInFlight == 0 ? null
            : transport.IsShared ? loop.After(ReplyTimeout / 2, Probe)
            : loop.After(ReplyTimeout, OnTimeout);
    }

    // The application can make its own calls on a shared connection, and ours may be waiting behind a slow one, which a reconnect would
    // cancel. So the second half of the timeout starts only when the ping has returned.
    private void Probe()
    {
        var timer = _replyTimer;
        loop.When(transport.InvokeAsync(ProbeMethod, []), _ =>
        {
            if (!_hasEnded && _replyTimer == timer)
                _replyTimer = loop.After(ReplyTimeout / 2, OnTimeout);
        });
    }

    private void OnTimeout() => drop(new TimeoutException($"The server did not respond to a call within {ReplyTimeout.TotalSeconds} s."));
}
