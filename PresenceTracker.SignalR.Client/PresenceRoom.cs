using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>The list of users in one topic, and this client's own presence in it. Thread-safe.</summary>
public sealed class PresenceRoom
{
    private readonly Reconciler _reconciler;
    private readonly ObservableStatus<PresenceSubscriptionStatus, HubException> _status;

    // The current join or watch (a request); null if there is none. The room makes no hub calls: it gives the request to the topic's
    // Subscription, which makes them. Loop.Run and Loop.Post run code under the client's lock, and Events raises events later, in order.
    private volatile RoomRequest? _request;

    // The last request, if an operator removed its presence. SetDesiredState compares with it, so that a UI render does not rejoin.
    private RoomRequest? _removed;
    private volatile RoomState _state = RoomState.Empty;
    private Task _left = Task.CompletedTask;
    private Action<RoomMessage>? _messageReceived;

    // The state as of the last Changed event.
    private RoomState _reported = RoomState.Empty;
    private bool _isChangedQueued;
    private volatile bool _isMissedQueued;

    /// <summary>
    /// Creates a room without joining it. Any number of a client's rooms can watch the same topic, and one of them can join it. They share
    /// one subscription on the server.
    /// </summary>
    public PresenceRoom(PresenceHubClient client, string topic)
    {
        (_reconciler, Topic) = (client.Reconciler, topic);
        _status = new(Events, () => StatusChanged);
    }

    /// <summary>
    /// Raised whenever the server sends the topic's full list of users or an update to it. The argument holds the changes since the last
    /// event, and is empty if nothing changed, as is usual after a reconnect. If a handler is slow, several updates are merged, and
    /// presences that both joined and left in between are omitted.
    /// </summary>
    /// <remarks><see cref="Keys"/> can be ahead of this event. To continue from its value, use <see cref="RoomChange.Between"/>.</remarks>
    public event Action<ImmutableArray<RoomChange>>? Changed;

    /// <summary>
    /// Raised when the server ends this subscription, or rejects the rejoin after a reconnect.
    /// <c>GetErrorCode</c> returns the reason, and <see cref="Status"/> shows whether the client keeps
    /// trying to rejoin. <see cref="Keys"/> is not updated until a rejoin succeeds.
    /// </summary>
    public event Action<HubException>? Refused;

    /// <summary>
    /// Raised with the topic's name when messages may have been missed: the client or a handler was too slow, the room was rejoined
    /// after a reconnect, or two servers could not reach each other. Delivery has already resumed, so you can fetch the missed messages
    /// from your own backend. Raised only if <see cref="MessageReceived"/> has a handler.
    /// </summary>
    public event Action<string>? MessagesMissed;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Error"/> changes.</summary>
    public event Action<PresenceSubscriptionStatus>? StatusChanged;

    /// <summary>
    /// Raised for each message sent to the topic, on any server, including your own. Messages sent while the client is disconnected are not
    /// delivered; see <see cref="MessagesMissed"/>. Add the first handler before you join: the room is then subscribed when the join
    /// completes, so a history that you load after that has no gap.
    /// </summary>
    public event Action<RoomMessage>? MessageReceived
    {
        add =>
            Loop.Post(() =>
            {
                _messageReceived += value;
                _request?.WantsMessages |= _messageReceived is not null;
            });
        // The room keeps listening until it is left, so that replacing a handler causes no gap.
        remove => Loop.Post(() => _messageReceived -= value);
    }

    /// <summary>
    /// For a UI component, which has no join to await: raised when messages begin to arrive, unless <see cref="MessagesMissed"/> is.
    /// </summary>
    internal event Action? Listening;

    /// <summary>The name of the topic.</summary>
    public string Topic { get; }

    /// <summary>
    /// An immutable snapshot of the presences, by key. It is empty until the first state arrives and after <see cref="LeaveAsync"/>, and
    /// keeps its last value while the client is disconnected.
    /// </summary>
    public ImmutableSortedDictionary<string, ListedKey> Keys => _state.Keys;

    /// <summary>The number of keys (users) in the topic.</summary>
    public int Count => _state.Keys.Count;

    /// <summary>Whether the room is up to date, waiting, rejected or left.</summary>
    public PresenceSubscriptionStatus Status => Loop.Read(() => _status.Status);

    /// <summary>The server's error while <see cref="Status"/> is <c>Retrying</c> or <c>Failed</c>; otherwise null.</summary>
    public HubException? Error => Loop.Read(() => _status.Error);

    /// <summary><see cref="Keys"/> if it is up to date, which it can be despite an error such as a rejected meta; otherwise null.</summary>
    internal ImmutableSortedDictionary<string, ListedKey>? CurrentKeys => Loop.Read(() => _request?.IsUpToDate == true ? Keys : null);

    private ClientLoop Loop => _reconciler.Loop;

    private EventQueue Events => Loop.Events;

    private ClientJson Json => _reconciler.Json;

    // The server's events name the topic as it was sent.
    private TopicSubscription Subscription => _reconciler.GetOrAddTopic(WellFormedText.Of(Topic));

    /// <summary>
    /// Joins the topic until you call <see cref="LeaveAsync"/>. Waits for a connection if there is none. After the server has accepted the
    /// join, waits up to 5 seconds for the first <see cref="Keys"/> and <see cref="Count"/>.
    /// </summary>
    /// <param name="key">Null to use the id of the authenticated user.</param>
    /// <param name="meta">Serialized to a JSON object. Null is an empty object.</param>
    /// <param name="cancellationToken">Stops waiting and leaves the topic.</param>
    /// <exception cref="HubException">The server rejected the call. See <c>GetErrorCode</c>.</exception>
    /// <exception cref="InvalidOperationException">This room is already joined or watched, or a second room tries to join.</exception>
    /// <exception cref="OperationCanceledException">
    /// The call was cancelled, the room was left or the client was disposed before the server responded.
    /// </exception>
    public Task JoinAsync(string? key = null, object? meta = null, CancellationToken cancellationToken = default) =>
        SubscribeAsync(() => new(_reconciler, this, Feed.List, key, Json.WriteMeta(meta)), cancellationToken);

    /// <summary>
    /// Joins the topic without receiving its list, so <see cref="Keys"/> and <see cref="Count"/> stay empty. Updates, messages and
    /// <see cref="LeaveAsync"/> work as after <see cref="JoinAsync"/>. Use it with a view, such as <see cref="HubPageView"/>.
    /// </summary>
    /// <inheritdoc cref="JoinAsync"/>
    public Task TrackAsync(string? key = null, object? meta = null, CancellationToken cancellationToken = default) =>
        SubscribeAsync(() => new(_reconciler, this, Feed.None, key, Json.WriteMeta(meta)), cancellationToken);

    /// <summary>Subscribes to the topic's list of users without appearing in it. Otherwise the same as <see cref="JoinAsync"/>.</summary>
    /// <inheritdoc cref="JoinAsync"/>
    public Task WatchAsync(CancellationToken cancellationToken = default) =>
        SubscribeAsync(() => new(_reconciler, this, Feed.List), cancellationToken);

    /// <summary>
    /// Replaces this client's meta. If the client is disconnected, waits and rejoins with the new meta. Of several updates made while one
    /// is in flight, only the last is sent.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting; the update is still sent.</param>
    /// <exception cref="HubException">The server rejected the meta, and keeps the previous one.</exception>
    /// <exception cref="InvalidOperationException">The room has not been joined.</exception>
    /// <inheritdoc cref="JoinAsync"/>
    public Task UpdateAsync(object meta, CancellationToken cancellationToken = default) => ChangeAsync(_ => meta, cancellationToken);

    /// <summary>Updates this client's meta from its latest value, so that parts of a program can each set their own fields.</summary>
    /// <param name="change">Must return quickly, because it runs under the client's lock.</param>
    /// <exception cref="JsonException">The meta cannot be deserialized as <typeparamref name="TMeta"/>.</exception>
    /// <inheritdoc cref="UpdateAsync(object, CancellationToken)"/>
    public Task UpdateAsync<TMeta>(Func<TMeta, TMeta> change, CancellationToken cancellationToken = default) =>
        ChangeAsync(meta => change(ClientJson.Read<TMeta>(meta, Json.Options)!), cancellationToken);

    /// <summary>
    /// Leaves the topic, after any joins in progress have completed. The room raises no more events, except for the change of its status.
    /// If the client is disconnected, its presence stays listed until the server's grace period for lost connections (leave grace) ends.
    /// </summary>
    public Task LeaveAsync() => Loop.Run(() => Leave(_request));

    /// <summary>
    /// Sends a message to all subscribers of the topic. The call fails if the client is disconnected; the message is not queued. If the
    /// room is being rejoined after a reconnect, the call waits for the rejoin. By default, you must join before you send.
    /// </summary>
    /// <param name="name">The kind of message, such as <c>typing</c>.</param>
    /// <param name="payload">Serialized to JSON.</param>
    /// <exception cref="HubException">The server rejected the call. See <c>GetErrorCode</c>.</exception>
    /// <exception cref="InvalidOperationException">The client is not connected, or the connection was lost during the call.</exception>
    public Task SendAsync(string name, object? payload = null) => SendAsync(name, payload, waitsForFirstConnection: false);

    /// <inheritdoc cref="TopicSubscription.Send"/>
    internal async Task SendAsync(string name, object? payload, bool waitsForFirstConnection)
    {
        var json = Json.WritePayload(payload);
        await Loop.Run(() => Subscription.Send(name, json, waitsForFirstConnection)).ConfigureAwait(false);
    }

    /// <summary>Receives messages for a UI component that wants neither a presence nor the list. Errors are retried.</summary>
    internal void ListenWithoutJoining() => Loop.Post(() => AddRequest(new(_reconciler, this, Feed.None) { IsFromComponent = true }));

    // Called on every render of a UI component. Another key, feed (the list or nothing) or watchOnly replaces the request, and another
    // meta updates it. Several components can share a presence. Errors are retried, and appear only in Status and Error.
    internal void SetDesiredState(string? key, object? meta, bool watchOnly, Feed feed = Feed.List)
    {
        JsonElement? json = watchOnly ? null : Json.WriteMeta(meta);
        Loop.Post(() =>
        {
            var request = _request ?? _removed;
            if (request is null || (request.Key, request.Feed, request.Meta is null) != (key, feed, watchOnly))
            {
                Leave(_request);
                AddRequest(new(_reconciler, this, feed, key, json) { IsFromComponent = true });
            }
            else if (json is { } latest && !JsonElement.DeepEquals(latest, request.Meta!.Latest.Json))
            {
                request.Meta.Set(latest);
                Subscription.OnPresenceChanged();
            }
        });
    }

    /// <summary>Adds the room to <see cref="Reconciler.LingeringRooms"/>. The caller must still leave it.</summary>
    internal void Linger() => Loop.Run(() => _request is not null && _reconciler.LingeringRooms.Add(this));

    // The room's request calls this method and the following ones under the client's lock.
    internal void SetStatus(PresenceSubscriptionStatus status, HubException? error) => _status.Set(status, error);

    internal void SetState(RoomState state)
    {
        _state = state;
        if (_isChangedQueued)
            return;

        _isChangedQueued = true;
        var request = _request;
        Events.Enqueue(() =>
        {
            RoomState from;
            lock (Loop.Gate)
            {
                if (_request != request)
                    return;
                (from, state) = (_reported, _state);
                (_reported, _isChangedQueued) = (state, false);
            }

            if (Changed is { } handlers && RoomState.Changes(from, state) is var changes)
                Events.Invoke(handlers, handler => handler(changes));
        });
    }

    /// <param name="error">Why the join or watch failed or was ended; null if the room was left.</param>
    internal void OnEnded(HubException? error)
    {
        _request = null;
        _reconciler.LingeringRooms.Remove(this);
        _state = _reported = RoomState.Empty;
        _isChangedQueued = _isMissedQueued = false;
        SetStatus(error is null ? PresenceSubscriptionStatus.Ended : PresenceSubscriptionStatus.Failed, error);
    }

    /// <summary>Ends the request because an operator has removed its presence.</summary>
    internal void Evict(RoomRequest request, HubException error)
    {
        request.End(error);
        _removed = request;
        RaiseRefused(error);
    }

    internal void RaiseRefused(HubException error) =>
        RaiseUnlessLeft(() => Events.Invoke(Refused, handler => handler(error)), mergeKey: this);

    internal void RaiseMessage(RoomMessage message)
    {
        if (_messageReceived is null)
            return;

        if (!Events.IsFull)
        {
            RaiseUnlessLeft(() => Events.Invoke(_messageReceived, handler => handler(message)));
        }
        else if (!_isMissedQueued)
        {
            var dropped = $"Messages of {Topic} were dropped, because {EventQueue.BacklogMax} were waiting for a slow handler.";
            Events.Report(new InvalidOperationException(dropped));
            RaiseMessagesMissed();
        }
    }

    internal void RaiseListening()
    {
        if (Listening is not null)
            RaiseUnlessLeft(() => Events.Invoke(Listening, handler => handler()));
    }

    internal void RaiseMessagesMissed()
    {
        // An event that is still queued also covers this gap.
        if (_messageReceived is null || _isMissedQueued)
            return;

        _isMissedQueued = true;
        RaiseUnlessLeft(() =>
        {
            _isMissedQueued = false;
            Events.Invoke(MessagesMissed, handler => handler(Topic));
        });
    }

    private async Task SubscribeAsync(Func<RoomRequest> createRequest, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var request = createRequest();
        try
        {
            await Loop.Run(() => AddRequest(request)).WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            Loop.Post(() => Leave(request));
            throw;
        }
    }

    private Task AddRequest(RoomRequest request)
    {
        if (_reconciler.Connector.IsDisposed)
            throw new ObjectDisposedException(nameof(PresenceHubClient));
        if (_request is not null)
            throw new InvalidOperationException($"The room {Topic} is already joined or watched. Leave it first.");

        request.WantsMessages = _messageReceived is not null;
        Subscription.Add(request);
        (_request, _removed) = (request, null);
        return request.Entered;
    }

    // If the request is no longer the current one, returns the task of the last leave, so that a repeated LeaveAsync waits for it too.
    private Task Leave(RoomRequest? request) => request is not null && request == _request ? _left = Subscription.Remove(request) : _left;

    private async Task ChangeAsync(Func<JsonElement, object?> change, CancellationToken cancellationToken)
    {
        var accepted = Loop.Run(() =>
        {
            if (_removed is not null)
                throw new HubException($"The presence in {Topic} was removed. Join again.").WithCode(PresenceErrorCodes.NotJoined);

            var meta = _request?.Meta ?? throw new InvalidOperationException($"The room {Topic} has not been joined.");
            meta.Set(Json.WriteMeta(change(meta.Latest.Json)));
            Subscription.OnPresenceChanged();
            return meta.WhenAccepted();
        });
        await accepted.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private void RaiseUnlessLeft(Action raise, object? mergeKey = null)
    {
        var request = _request;
        Events.Enqueue(RaiseIfCurrent, mergeKey);

        void RaiseIfCurrent()
        {
            if (_request == request)
                raise();
        }
    }
}
