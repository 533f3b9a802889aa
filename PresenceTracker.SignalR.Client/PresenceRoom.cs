using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client;

/// <summary>The list of users in one topic, and this client's own presence in it. Thread-safe.</summary>
public sealed partial class PresenceRoom
{
    // Metas of more levels are refused by the server.
    private static readonly JsonSerializerOptions MetaOptions = new(ClientJson.Options) { MaxDepth = 32 };

    private readonly PresenceHubClient _client;
    private readonly Lock _gate = new();

    // What is wanted, and what the server has been told on which connection. RunAsync makes the second the first.
    private Stay? _stay;
    private (Stay Stay, CancellationToken Life)? _entered;

    // Whether the server has answered on this connection whether this client is in.
    private bool _isAnswered;
    private bool _isRunning;
    private Task _left = Task.CompletedTask;

    private RoomState _state = RoomState.Empty;
    private RoomState _told = RoomState.Empty;
    private bool _hasState;
    private bool _isTelling;

    /// <summary>Creates a room without joining it. A client can join or watch a topic through only one room at a time.</summary>
    public PresenceRoom(PresenceHubClient client, string topic) => (_client, Topic) = (client, topic);

    /// <summary>
    /// Raised whenever the server sends the topic's full list of users or an update to it. The argument holds the changes since the last
    /// event, and is empty if nothing changed, as is usual after a reconnect. If a handler is slow, several updates are merged, and
    /// presences that both joined and left in between are omitted.
    /// </summary>
    public event Action<ImmutableArray<RoomChange>>? Changed;

    /// <summary>
    /// Raised when the server ends this subscription, or rejects the rejoin after a reconnect.
    /// <see cref="HubExceptionExtensions.GetErrorCode"/> returns the reason. The client keeps trying to rejoin, with backoff, until you
    /// call <see cref="LeaveAsync"/>. <see cref="Keys"/> is not updated until a rejoin succeeds.
    /// </summary>
    public event Action<HubException>? Refused;

    /// <summary>The name of the topic.</summary>
    public string Topic { get; }

    /// <summary>
    /// An immutable snapshot of the presences, by key. It is empty until the first state arrives and after <see cref="LeaveAsync"/>, and
    /// keeps its last value while the client is disconnected.
    /// </summary>
    public ImmutableSortedDictionary<string, ListedKey> Keys => Volatile.Read(ref _state).Keys;

    /// <summary>The number of keys (users) in the topic. It is also available if you join or watch with <c>countOnly: true</c>.</summary>
    public int Count => Volatile.Read(ref _state).Count;

    /// <summary>Joins the topic until you call <see cref="LeaveAsync"/>. Waits for a connection if there is none.</summary>
    /// <param name="key">Null to use the id of the authenticated user.</param>
    /// <param name="meta">Serialized to a JSON object. Null is an empty object.</param>
    /// <param name="countOnly">
    /// Receive only <see cref="Count"/> instead of the list. <see cref="Changed"/> is then raised with an empty array, by default at most
    /// once per second. Use it for rooms with thousands of users. It requires permission to list the topic.
    /// </param>
    /// <param name="cancellationToken">Stops waiting and leaves the topic.</param>
    /// <exception cref="HubException">
    /// The server rejected the call. Use <see cref="HubExceptionExtensions.GetErrorCode"/> for the reason.
    /// </exception>
    /// <exception cref="InvalidOperationException">This client has already joined or is watching the topic.</exception>
    /// <exception cref="OperationCanceledException">
    /// The call was cancelled, the room was left or the client was disposed before the server responded.
    /// </exception>
    public Task JoinAsync(string? key = null, object? meta = null, bool countOnly = false, CancellationToken cancellationToken = default) =>
        EnterAsync(
            new Stay
            {
                Key = key,
                IsPresent = true,
                CountOnly = countOnly,
            },
            meta,
            cancellationToken
        );

    /// <summary>Subscribes to the topic's list of users without appearing in it. Otherwise the same as <see cref="JoinAsync"/>.</summary>
    /// <inheritdoc cref="JoinAsync"/>
    public Task WatchAsync(bool countOnly = false, CancellationToken cancellationToken = default) =>
        EnterAsync(new Stay { CountOnly = countOnly }, meta: null, cancellationToken);

    /// <summary>
    /// Replaces this client's meta. If the client is disconnected, waits and rejoins with the new meta. Of several updates made while one
    /// is in flight, only the last is sent.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting; the update is still sent.</param>
    /// <exception cref="HubException">The server rejected the meta, and keeps the previous one.</exception>
    /// <exception cref="InvalidOperationException">The room has not been joined.</exception>
    /// <inheritdoc cref="JoinAsync"/>
    public Task UpdateAsync(object meta, CancellationToken cancellationToken = default) =>
        ChangeAsync(_ => JsonOf(meta), cancellationToken);

    /// <summary>
    /// Updates this client's metadata by applying a function to its latest value, so that different parts of a program can each set their
    /// own fields.
    /// </summary>
    /// <param name="change">Must return quickly, because it runs under the room's lock.</param>
    /// <exception cref="JsonException">The meta cannot be deserialized as <typeparamref name="TMeta"/>.</exception>
    /// <inheritdoc cref="UpdateAsync(object, CancellationToken)"/>
    public Task UpdateAsync<TMeta>(Func<TMeta, TMeta> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(meta => JsonOf(change(meta.Deserialize<TMeta>(MetaOptions)!)), cancellationToken);

    /// <summary>
    /// Leaves the topic immediately. The room raises no more events. If the client is disconnected, its presence stays listed until the
    /// server's grace period for lost connections (the leave grace) ends.
    /// </summary>
    public Task LeaveAsync()
    {
        lock (_gate)
        {
            if (_stay is null)
                return _left;
            _left = _entered is { Life.IsCancellationRequested: false } entered ? entered.Stay.Left : Task.CompletedTask;
            Forget(waiting => waiting.TrySetCanceled());
        }

        Run();
        return _left;
    }

    /// <summary>Whether it was left, or never entered. Takes no lock.</summary>
    internal bool HasLeft => Volatile.Read(ref _stay) is null;

    /// <summary>There is a new connection.</summary>
    internal void Connected()
    {
        lock (_gate)
        {
            if (_stay is not null)
                (_stay.IsPaused, _stay.Refusals) = (false, 0);
        }

        Run();
    }

    /// <summary>Called when the connection has ended. The server no longer has the state that was sent on it.</summary>
    internal void Disconnected()
    {
        lock (_gate)
        {
            Ended(refused: null);
            EndEntry(isAnswered: false);
        }
    }

    /// <summary>The client was disposed.</summary>
    internal void Stop()
    {
        lock (_gate)
        {
            if (_stay is not null)
                Forget(waiting => waiting.TrySetCanceled());
        }
    }

    private static JsonDocument JsonOf(object? meta) => JsonSerializer.SerializeToDocument(meta ?? new object(), MetaOptions);

    private async Task ChangeAsync(Func<JsonDocument, JsonDocument> change, CancellationToken cancellationToken)
    {
        Task answer;
        lock (_gate)
        {
            answer = _stay is { IsPresent: true } stay
                ? stay.Ask(change(stay.Meta))
                : throw new InvalidOperationException($"The room {Topic} has not been joined.");
        }

        Run();
        await answer.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task EnterAsync(Stay stay, object? meta, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var answer = stay.Ask(JsonOf(meta));
        lock (_gate)
        {
            if (_client.IsDisposed)
                throw new ObjectDisposedException(nameof(PresenceHubClient));
            if (_stay is not null)
                throw new InvalidOperationException($"The room {Topic} is already joined or watched. Leave it first.");
            _stay = stay;
            _isAnswered = false;
            if (!_client.TryClaim(this))
            {
                _stay = null;
                throw new InvalidOperationException($"Another room of this client has joined or is watching {Topic}.");
            }
        }

        Run();
        try
        {
            await answer.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            lock (_gate)
            {
                if (_stay == stay)
                    Forget(waiting => waiting.TrySetCanceled());
            }

            Run();
            throw;
        }
    }

    /// <summary>Nothing is wanted any more. For who holds the lock.</summary>
    private void Forget(Action<TaskCompletionSource> end)
    {
        _stay!.TakeWaiting().ForEach(end);
        _stay = null;
        _state = _told = RoomState.Empty;
        _hasState = false;
        EndEntry(isAnswered: false);
        ReleaseIfOver();
    }

    /// <summary>Tells the server what it has not been told, if this room has the topic, and there is a connection.</summary>
    internal void Run()
    {
        lock (_gate)
        {
            if (_isRunning)
                return;
            _isRunning = true;
        }

        PresenceHubClient.Watch(RunAsync());
    }

    /// <summary>One call at a time, so that the server hears them in their order.</summary>
    private async Task RunAsync()
    {
        while (Next() is { } call)
        {
            HubException? refused = null;
            var isLost = false;
            try
            {
                await TellAsync(call).ConfigureAwait(false);
            }
            catch (HubException refusal)
            {
                refused = refusal;
            }
            catch (ConnectionLostException)
            {
                isLost = true;
            }

            lock (_gate)
            {
                if (call.Meta is null)
                    Ended(refused);
                else if (isLost)
                    Lost(call);
                else if (refused is null)
                    Accepted(call, call.Meta);
                else
                    Refuse(call, call.Meta, refused);

                // One that is refused with a newer meta is tried again at once.
                var isAnswered = !isLost && (refused is null || call.Stay.IsPaused);
                if (call.IsEntry && isAnswered && call.Stay == _stay && call.Life == _client.Life)
                    EndEntry(isAnswered: true);
            }

            // After all else, so that the topic is free when they are told.
            if (refused is not null)
                call.Waiting.ForEach(waiting => waiting.TrySetException(refused));
        }
    }

    private Task TellAsync(Call call) =>
        call.Meta is null ? _client.InvokeAsync(call.Life, "Leave", Topic)
        : call.IsEntry ? EnterAsync(call, call.Meta)
        : _client.InvokeAsync(call.Life, "Update", Topic, call.Meta);

    private async Task EnterAsync(Call call, JsonDocument meta)
    {
        // Before the room is entered, so that nothing is missed after that.
        var isListening = _said is not null && await AskForMessagesAsync(call.Life, "ListenToTopic").ConfigureAwait(false) is null;
        try
        {
            await call.Stay.EnterAsync(_client, call.Life, Topic, meta).ConfigureAwait(false);
        }
        catch (HubException)
        {
            // A client whose join is rejected must not receive the room's messages either.
            await AskForMessagesAsync(call.Life, "UnlistenToTopic").ConfigureAwait(false);
            throw;
        }

        // Some rooms are heard by their members alone; or a handler has come meanwhile.
        if (!isListening)
            await ListenAsync(call.Stay, attempt: 0, call.Life).ConfigureAwait(false);
    }

    /// <returns>Null if there is nothing to send to the server, or no connection.</returns>
    private Call? Next()
    {
        lock (_gate)
        {
            if (_client.Life is { } life && _client.IsCurrent(this))
            {
                var entered = _entered is { } told && told.Life == life ? told.Stay : null;
                if (entered is not null && entered != _stay)
                    return new Call(entered, life, IsEntry: false, Meta: null, []);
                if (_stay is { IsPaused: false } stay && (entered is null || !stay.IsTold))
                {
                    return Telling(stay, life, isEntry: entered is null || stay.MustRejoin);
                }
            }

            _isRunning = false;
            return null;
        }
    }

    private Call Telling(Stay stay, CancellationToken life, bool isEntry)
    {
        stay.IsTold = true;
        if (isEntry)
        {
            _entered = (stay, life);
            stay.MustRejoin = false;
            _hasState = false;
        }

        return new Call(stay, life, isEntry, stay.Meta, stay.TakeWaiting());
    }

    /// <summary>This client is not in the topic any more, as far as the server knows.</summary>
    private void Ended(HubException? refused)
    {
        var stay = _entered?.Stay;
        _entered = null;
        ReleaseIfOver();
        if (stay != _stay)
            stay?.End(refused);
    }

    /// <summary>Runs before the caller that left is notified, so that the topic is already free by then.</summary>
    private void ReleaseIfOver()
    {
        if (_stay is null && _entered is null)
            _client.Release(this);
    }

    private void Lost(Call call)
    {
        if (call.Stay == _stay)
            call.Stay.Wait(call.Waiting);
        else
            call.Waiting.ForEach(waiting => waiting.TrySetCanceled());
    }

    private void Accepted(Call call, JsonDocument meta)
    {
        if (call.IsEntry && call.Stay.Accepted is not null)
            RaiseMissed(call.Stay);
        call.Stay.Accept(meta);
        foreach (var waiting in call.Waiting)
        {
            if (call.Stay == _stay)
                waiting.TrySetResult();
            else
                waiting.TrySetCanceled();
        }
    }

    private void Refuse(Call call, JsonDocument meta, HubException refused)
    {
        var stay = call.Stay;
        if (call.IsEntry)
            Ended(refused: null);
        if (stay.Accepted is null)
        {
            if (stay == _stay)
                Forget(waiting => waiting.TrySetException(refused));
            return;
        }

        stay.Revert();
        if (!call.IsEntry || stay != _stay)
            return;

        // Where a newer meta was refused, the one from before the break is tried at once.
        stay.IsTold = false;
        if (meta != stay.Accepted)
            return;
        stay.IsPaused = true;

        if (!stay.SignIns.MayHelp(refused, call.Life) || !_client.TrySignIn(call.Life))
            PresenceHubClient.Watch(ResumeAsync(stay, call.Life));
        RaiseRefused(stay, refused);
    }

    /// <param name="Meta">Null for a leave.</param>
    /// <param name="Waiting">Those whose answer it brings.</param>
    private sealed record Call(Stay Stay, CancellationToken Life, bool IsEntry, JsonDocument? Meta, List<TaskCompletionSource> Waiting);
}
