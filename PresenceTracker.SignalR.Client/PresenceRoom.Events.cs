using System.Collections.Immutable;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

// The room's events. The internal methods are called under the client's lock.
public sealed partial class PresenceRoom
{
    private Action<RoomMessage>? _said;

    // The state as of the last Changed event.
    private RoomState _reported = RoomState.Empty;
    private bool _isChangedQueued;
    private volatile bool _isMissedQueued;

    /// <summary>
    /// Raised whenever the server sends the topic's full list of users or an update to it. The argument holds the changes since the last
    /// event, and is empty if nothing changed, as is usual after a reconnect. If a handler is slow, several updates are merged, and
    /// presences that both joined and left in between are omitted.
    /// </summary>
    public event Action<ImmutableArray<RoomChange>>? Changed;

    /// <summary>
    /// Raised when the server ends this subscription, or rejects the rejoin after a reconnect.
    /// <see cref="HubExceptionExtensions.GetErrorCode"/> returns the reason, and <see cref="Status"/> shows whether the client keeps
    /// trying to rejoin. <see cref="Keys"/> is not updated until a rejoin succeeds.
    /// </summary>
    public event Action<HubException>? Refused;

    /// <summary>
    /// Raised with the topic's name when messages may have been missed: the client or a handler was too slow, the room was rejoined
    /// after a reconnect, or two servers could not reach each other. Delivery has already resumed, so you can fetch the missed messages
    /// from your own backend. Raised only if <see cref="Said"/> has a handler.
    /// </summary>
    public event Action<string>? MessagesMissed;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Error"/> changes.</summary>
    public event Action<PresenceSubscriptionStatus>? StatusChanged
    {
        add => _status.Changed += value;
        remove => _status.Changed -= value;
    }

    /// <summary>
    /// Raised for each message sent to the topic, on any server, including your own. Messages sent while the client is disconnected are not
    /// delivered; see <see cref="MessagesMissed"/>. Add the first handler before you join, so that none is missed.
    /// </summary>
    public event Action<RoomMessage>? Said
    {
        add =>
            Loop.Post(() =>
            {
                _said += value;
                _request?.WantsMessages |= _said is not null;
            });
        // The room keeps listening until it is left, so that replacing a handler causes no gap.
        remove => Loop.Post(() => _said -= value);
    }

    private EventQueue Events => Loop.Events;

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
        if (_said is null)
            return;

        if (!Events.IsFull)
        {
            RaiseUnlessLeft(() => Events.Invoke(_said, handler => handler(message)));
        }
        else if (!_isMissedQueued)
        {
            var dropped = $"Messages of {Topic} were dropped, because {EventQueue.BacklogMax} were waiting for a slow handler.";
            Events.Report(new InvalidOperationException(dropped));
            RaiseMessagesMissed();
        }
    }

    internal void RaiseMessagesMissed()
    {
        // An event that is still queued also covers this gap.
        if (_said is null || _isMissedQueued)
            return;

        _isMissedQueued = true;
        RaiseUnlessLeft(() =>
        {
            _isMissedQueued = false;
            Events.Invoke(MessagesMissed, handler => handler(Topic));
        });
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
