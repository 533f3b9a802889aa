using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>Merges the requests of all rooms for one topic, because a connection has one subscription and one presence per topic.</summary>
internal sealed partial class TopicSubscription(Reconciler reconciler, string topic) : Subscription
{
    private const int WaitingSendsMax = 10_000;

    // The desired state, oldest request first.
    private readonly List<RoomRequest> _requests = [];

    private readonly Queue<(object?[] Arguments, TaskCompletionSource<JsonElement> Result)> _waitingSends = [];
    private TaskCompletionSource? _leaveResult;

    // The presence on the old connection, during a move: the client has switched to another node, but both connections are open.
    private OwnPresence? _previousPresence;
    private bool _isLeavingPrevious;

    public string Topic => topic;

    public override string Subject => topic;

    public TopicMembers Members { get; } = new(reconciler.Json.Options);

    public bool IsUnused => _requests.Count == 0 && _waitingSends.Count == 0 && !_isLeavingPrevious && !_removalRetry.IsBlocked;

    /// <summary>The key under which the server lists this client, and whether that is to stay so. Null if it is not listed.</summary>
    public (string? Key, bool IsKept)? Listing =>
        _presence is var (key, _) && !_isServerStateUnknown
            ? (key, InFlight?.Kind != StepKind.Removal && DesiredPresence() is { } desired && desired.Key == key)
            : null;

    private bool IsOpeningFirstConnection => reconciler.Connector is { Status: PresenceConnectionStatus.Connecting, Error: null };

    public void Add(RoomRequest request)
    {
        var hasOtherJoin = _requests.Exists(other => other.Meta is not null && !(other.IsFromComponent && request.IsFromComponent));
        if (request.Meta is not null && hasOtherJoin)
            throw new InvalidOperationException(
                $"Another room of this client has joined {topic}. Leave it first, or only watch the topic."
            );

        _requests.Add(request);
        if (request.Key is not null)
            _requests.ForEach(other => other.IsAnonymous = false);
        if (request.Meta is not null)
            OnPresenceChanged();
    }

    /// <returns>Completes when the server has removed whatever only this request needed.</returns>
    public Task Remove(RoomRequest request)
    {
        _requests.Remove(request);
        request.End(error: null);
        if (request.Meta is not null)
            OnPresenceChanged();
        return (_leaveResult ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
    }

    /// <param name="error">Null if the client was disposed. Otherwise UI components stay, and resume when it is started again.</param>
    public void OnClientStopped(HubException? error) =>
        EndRequests(request => error is null || !request.IsFromComponent, request => request.End(error));

    /// <summary>The desired key or meta has changed, so a request that had failed permanently may now succeed.</summary>
    public void OnPresenceChanged()
    {
        if (_updateRetry.Error is not { } error || !ErrorPolicy.IsTransient(error))
            _updateRetry.Unblock();
        foreach (var join in _requests.Where(request => request.WantsPresence && request.Retry.Status == PresenceSubscriptionStatus.Failed))
            join.Retry.Unblock();
    }

    /// <summary>Sends a message after any join that is in progress, because only members may send by default.</summary>
    /// <param name="waitsForFirstConnection">Whether to wait for the outcome of the client's first attempt to connect.</param>
    public Task Send(string name, JsonElement payload, bool waitsForFirstConnection)
    {
        if (!waitsForFirstConnection || !IsOpeningFirstConnection)
            reconciler.RequireSession();
        if (_waitingSends.Count >= WaitingSendsMax)
            throw new InvalidOperationException($"{WaitingSendsMax} messages are already waiting for the join of {topic}.");

        var result = new TaskCompletionSource<JsonElement>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waitingSends.Enqueue(([topic, name, payload], result));
        return result.Task;
    }

    public override void Publish(Step? next)
    {
        LeavePreviousIfUnwanted();

        // Settled means that only updates remain. A join or a listener may be waiting behind an update that is in flight.
        var isSettled = (InFlight?.Kind == StepKind.Update ? Plan() : next) is null or { Kind: StepKind.Update };
        foreach (var request in _requests)
        {
            if (!IsServed(request))
                request.IsConfirmed = false;
            else if (isSettled)
                request.Confirm();

            // A room that only listens has no join whose completion would tell the application when its messages begin.
            if (request.OnlyListens && reconciler.Connector.Error is not null)
                request.HasMessageGap = true;

            if (request.HasMessageGap && request.IsConfirmed && (_isListening == true || !request.WantsMessages))
            {
                request.HasMessageGap = false;
                request.Room.RaiseMessagesMissed();
            }
        }

        if (_updateRetry.Error is not null && _presence?.Meta == DesiredPresence()?.Owner.Meta!.Latest)
            _updateRetry.Clear();
        PublishToRooms();

        while (isSettled && !reconciler.Mover.HoldsSends && !IsOpeningFirstConnection && _waitingSends.TryDequeue(out var send))
        {
            if (reconciler.Connector.Session is { } session)
                session.InvokeAsync("SendToTopic", send.Arguments, send.Result);
            else
                send.Result.SetException(HubSession.NotConnected());
        }

        if (InFlight is null && !_isLeavingPrevious && next?.Kind != StepKind.Removal && !_removalRetry.IsBlocked)
        {
            _leaveResult?.SetResult();
            _leaveResult = null;
        }
    }

    public void PublishToRooms()
    {
        foreach (var request in _requests)
        {
            var failure =
                request.Retry.Error is not null ? request.Retry
                : request.WantsPresence && _updateRetry.Error is not null ? _updateRetry
                : request.WantsMessages ? _listenRetry
                : request.Retry;
            request.Publish(Members, failure);
        }
    }

    public override void Reset()
    {
        _previousPresence = _presence;
        var isMoving = reconciler.Mover.Stage == MoveStage.Restoring;
        OnUnsubscribed(isListening: false, hasGap: !isMoving || _isListening != true);
        Members.Reset();
        _removalRetry.Clear();
        _requests.ForEach(request => request.IsAnonymous = false);
        while (!isMoving && _waitingSends.TryDequeue(out var send))
            send.Result.SetException(HubSession.ConnectionLost());
    }

    public override void RetryNow()
    {
        _canTrack = true;
        _requests.ForEach(request => request.Retry.Restart());
        Array.ForEach([_updateRetry, _listenRetry, _reduceFeedRetry, _removalRetry], retry => retry.Restart());
    }

    public void OnMessage(JsonElement json)
    {
        var sender = json.TryGetProperty("sender", out var key) ? key.GetString() : null;
        var message = new RoomMessage(json.GetProperty("name").GetString()!, json.GetProperty("payload"), sender)
        {
            Options = reconciler.Json.Options,
        };
        foreach (var request in _requests.Where(request => request.WantsMessages && !request.Retry.IsBlocked))
        {
            request.HasReceivedMessage = true;
            request.Room.RaiseMessage(message);
        }
    }

    public void MarkGapUnlessListening()
    {
        if (_isListening != true)
            _requests.ForEach(request => request.MarkGap());
    }

    public void OnMessagesMissed() => _requests.ForEach(request => request.HasMessageGap = true);

    /// <summary>The server has rejected an update after its reply. The meta is sent again, and that call gets the verdict.</summary>
    public void OnUpdateRejected() => DesiredPresence()?.Owner.Meta?.Resend();

    public override void OnEnded(HubException error)
    {
        _isServerStateUnknown = reconciler.Connector.Session is not null;
        if (error.GetErrorCode() == PresenceErrorCodes.Disconnected)
            EndByRemoval(error);

        foreach (var request in _requests.Where(request => request.WasEverConfirmed && !request.Retry.IsBlocked))
            request.Suspend(error, isRevoked: true);
    }

    /// <summary>The old connection of a move has lost its presence to a moderator.</summary>
    public void OnPreviousRemoved(HubException error)
    {
        if (_previousPresence is not null)
            EndByRemoval(error);
    }

    // An operator has removed the presence, and a rejoin would undo that.
    private void EndByRemoval(HubException error) =>
        EndRequests(request => request.WantsPresence, request => request.Room.Evict(request, error));

    private void EndRequests(Predicate<RoomRequest> matches, Action<RoomRequest> end)
    {
        _requests.FindAll(matches).ForEach(end);
        _requests.RemoveAll(matches);
    }

    // A presence that ends during a move may never reach the new connection, so the old one sends its last messages and leaves.
    private void LeavePreviousIfUnwanted()
    {
        if (reconciler.Mover.Previous is not { } previous)
        {
            _isLeavingPrevious = false;
            return;
        }

        if (_previousPresence is not { } old || _requests.Exists(request => request.WantsPresence && request.Key == old.Key))
            return;

        (_previousPresence, _isLeavingPrevious) = (null, true);
        while (_waitingSends.TryDequeue(out var send))
            previous.InvokeAsync("SendToTopic", send.Arguments, send.Result);
        previous.Invoke("Leave", [topic], _ => _isLeavingPrevious = false, _ => _isLeavingPrevious = false);
        OnMessagesMissed();
    }

    private bool IsServed(RoomRequest request) =>
        !request.Retry.IsBlocked
        && !_isServerStateUnknown
        && _feed >= request.Feed
        && (!request.WantsPresence || (_presence is not null && (request.IsFromComponent || request.Meta!.Accepted is not null)));
}
