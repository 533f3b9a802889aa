using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// The subscription to one topic, which all rooms (the application's handles) share, because the server allows one per connection. It
/// passes the application's calls and the server's notices to its parts: <see cref="DesiredTopic"/> is what the rooms want,
/// <see cref="ConfirmedTopic"/> is what the server has, <see cref="TopicPlanner"/> chooses the next hub call, and
/// <see cref="TopicPublisher"/> shows the outcome. The JavaScript client has the same parts.
/// </summary>
internal sealed class TopicSubscription : Subscription
{
    private readonly Reconciler _reconciler;
    private readonly DesiredTopic _desired;
    private readonly ConfirmedTopic _confirmed;
    private readonly TopicPlanner _planner;
    private readonly TopicPublisher _publisher;
    private readonly HeldSends _sends;
    private readonly PreviousPresence _previous;
    private TaskCompletionSource? _leaveResult; // The task that Remove returns, shared by all callers that wait.

    public TopicSubscription(Reconciler reconciler, string topic)
    {
        (_reconciler, Topic) = (reconciler, topic);
        Members = new TopicMembers(reconciler.Json.Options, () => reconciler.Lists.Forget(topic));
        _desired = new DesiredTopic(topic);
        _confirmed = new ConfirmedTopic(reconciler, topic, Members);
        _planner = new TopicPlanner(reconciler, topic, _desired, _confirmed, OnLeaveRejected);
        _publisher = new TopicPublisher(reconciler, _desired, _confirmed, _planner, Members);
        _sends = new HeldSends(reconciler, topic);
        _previous = new PreviousPresence(reconciler, topic);
    }

    public string Topic { get; }

    public override string Subject => Topic;

    public override bool IsActiveWithoutData => _desired.Requests.Exists(request => request.IsActiveWithoutData);

    public TopicMembers Members { get; }

    public bool IsUnused => _desired.Requests.Count == 0 && _sends.IsEmpty && !_previous.IsLeaving && !_planner.RemovalRetry.IsBlocked;

    /// <summary>The key of the confirmed presence, and whether it is still wanted. Null if there is none or it is unknown.</summary>
    public (string? Key, bool IsKept)? Listing =>
        _confirmed.Presence is var (key, _) && !_confirmed.IsUncertain
            ? (key, InFlight?.Kind != StepKind.Removal && _desired.Presence() is { } desired && desired.Key == key)
            : null;

    public void Add(RoomRequest request)
    {
        _desired.Add(request);
        if (request.Meta is not null)
            OnPresenceChanged();
    }

    /// <returns>Completes when the server has removed whatever only this request needed.</returns>
    public Task Remove(RoomRequest request)
    {
        _desired.Requests.Remove(request);
        request.End(error: null);
        if (request.Meta is not null)
            OnPresenceChanged();
        return (_leaveResult ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
    }

    /// <param name="error">Null if the client was disposed. Otherwise UI components stay, and resume when it is started again.</param>
    public void OnClientStopped(HubException? error) =>
        _desired.EndRequests(request => error is null || !request.IsFromComponent, request => request.End(error));

    public void OnPresenceChanged() => _planner.OnPresenceChanged();

    /// <summary>Sends a message after any join that is in progress, because only members may send by default.</summary>
    /// <param name="waitsForFirstConnection">Whether to wait for the outcome of the client's first attempt to connect.</param>
    public Task Send(string name, JsonElement payload, bool waitsForFirstConnection) => _sends.Add(name, payload, waitsForFirstConnection);

    public override Step? Plan() => _planner.Plan();

    public override void Publish(Step? next)
    {
        _previous.LeaveIfUnwanted(_desired, _sends);

        // Settled: no call that adds or removes something is left. While an update is in flight, Plan shows what waits behind it.
        var isSettled = (InFlight?.Kind == StepKind.Update ? Plan() : next) is null or { Kind: StepKind.Update };
        _publisher.Publish(isSettled);
        if (isSettled)
            _sends.Release();

        if (InFlight is null && !_previous.IsLeaving && next?.Kind != StepKind.Removal && !_planner.RemovalRetry.IsBlocked)
        {
            _leaveResult?.SetResult();
            _leaveResult = null;
        }
    }

    public void PublishToRooms() => _publisher.PublishToRooms();

    // Forgets the confirmed state. A move (Restoring) causes no gap if the old connection is listening, because that still delivers.
    public override void Reset()
    {
        _previous.Presence = _confirmed.Presence;
        var isMoving = _reconciler.Mover.Stage == MoveStage.Restoring;
        _planner.OnUnsubscribed(ListenerState.None, hasGap: !isMoving || _confirmed.Listener != ListenerState.Active);
        Members.Reset();
        _planner.RemovalRetry.Clear();
        _desired.Requests.ForEach(request => request.IsAnonymous = false);
        if (!isMoving)
            _sends.OnConnectionLost();
    }

    public override void RetryNow() => _planner.RetryNow();

    public void OnMessage(JsonElement json) => _publisher.OnMessage(json);

    public void MarkGapUnlessListening()
    {
        if (_confirmed.Listener != ListenerState.Active)
            _desired.Requests.ForEach(request => request.MarkGap());
    }

    public void OnMessagesMissed() => _desired.OnMessagesMissed();

    /// <summary>The server rejected an update after replying with success. Resends the meta, so that a call returns the error.</summary>
    public void OnUpdateRejected() => _desired.Presence()?.Owner.Meta?.Resend();

    public override void OnEnded(HubException error)
    {
        _confirmed.IsUncertain = _reconciler.Connector.Session is not null;
        if (error.GetErrorCode() == PresenceErrorCodes.Disconnected)
            _desired.EndByRemoval(error);

        foreach (var request in _desired.Requests.Where(request => request.WasEverConfirmed && !request.Retry.IsBlocked))
            request.Suspend(error, isRevoked: true);
    }

    /// <summary>The old connection of a move has lost its presence to a moderator.</summary>
    public void OnPreviousRemoved(HubException error)
    {
        if (_previous.Presence is not null)
            _desired.EndByRemoval(error);
    }

    private void OnLeaveRejected(HubException error)
    {
        _leaveResult?.SetException(error);
        _leaveResult = null;
    }
}
