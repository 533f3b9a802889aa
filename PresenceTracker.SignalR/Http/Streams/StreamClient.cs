namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>Adapts an HTTP request to a <see cref="ClientSession"/>, which checks access and rechecks it after changes.</summary>
/// <remarks>The endpoint writes the events. A stream cannot drop one topic, so a revocation ends it via <see cref="Closed"/>.</remarks>
internal sealed class StreamClient(ApiRequest request, PresenceCaller caller, Credentials credentials) : ISessionClient
{
    // Not disposed: it has no timer, and the session may be closed after the request has ended.
    private readonly CancellationTokenSource _closed = new();

    // An id of its own, because several streams can share an HTTP/2 connection.
    public ClientSession Session => field ??= new(request.Sessions, Guid.NewGuid().ToString("N"), this, request.Policy);

    public ApiRequest Request => request;

    public ClientKind Kind => ClientKind.EventStream;

    public PresenceCaller Caller => caller;

    public Credentials Credentials => credentials;

    public Trust Trust { get; init; }

    public CancellationToken Aborted { get; init; } = request.Aborted;

    public CancellationToken Closed => _closed.Token;

    /// <summary>Authorizes the stream, and opens it if there is room. A caller with the API key (backend) may see everything.</summary>
    /// <param name="topic">Null for a stream of many topics.</param>
    /// <returns>The stream that <paramref name="begin"/> creates, or a response that makes the client retry.</returns>
    /// <exception cref="PresenceRefusedException">The failure is not temporary.</exception>
    public async Task<IResult> OpenAsync(string? topic, FeedSource source, Func<Task<IResult>> begin)
    {
        var spec = new SubscriptionSpec(topic) { List = source };
        try
        {
            if (Credentials.IsBackend)
                Session.HiddenKeys.Set(HiddenKeys.None);
            else
                await Session.CallAsync(new(SlotKind.Reader), new SubscribeCall(spec)).ConfigureAwait(false);
        }
        catch (PresenceRefusedException failure) when (failure.Code == PresenceErrorCode.Unavailable)
        {
            Session.OnRefused(Refusal.Of(failure), topic);
            return new EventStreamRetry(Refusal.Of(failure));
        }

        return await request.StreamSlots.OpenAsync(begin).ConfigureAwait(false);
    }

    public Task CloseAsync(Refusal reason) => _closed.CancelAsync();

    /// <summary>Counts a diff that waits for the stream against the memory limits of the connection and the node.</summary>
    /// <returns>Null if there is no room.</returns>
    public IDisposable? TryReserve(TopicDiff diff) =>
        SharedDiff.Of(diff) is var shared && Session.Outbox.TryReserveForDiff(shared) ? new Reservation(Session.Outbox, shared) : null;

    private sealed class Reservation(Outbox outbox, SharedDiff diff) : IDisposable
    {
        public void Dispose() => outbox.ReleaseDiff(diff);
    }
}
