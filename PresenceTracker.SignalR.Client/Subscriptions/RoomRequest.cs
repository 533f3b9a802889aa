using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// What one <see cref="PresenceRoom"/> (the application's handle) wants from its topic, from a join or watch until the leave. It makes no
/// hub calls: a <c>TopicSubscription</c> does that for all rooms of the topic, sets the flags here, and calls the methods. A request is
/// <em>confirmed</em> while the current connection has what it wants, and <em>up to date</em> once its list has arrived too. A
/// rejection before the first confirmation ends it, and fails the join or watch call. A later one, or any for a UI component, suspends it.
/// A <em>gap</em> means that the room may have missed messages. It is reported to the application once delivery has resumed.
/// </summary>
internal sealed class RoomRequest(Reconciler reconciler, PresenceRoom room, Feed feed, string? key = null, JsonElement? meta = null)
{
    // A node that is starting sends the list only when it is ready, and a custom hub may send none.
    private static readonly TimeSpan FirstSnapshotTimeout = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IDisposable? _firstSnapshotTimer;
    private RoomState? _shown;
    private bool _isActive;
    private bool _wasRevoked;
    private bool _hasReportedDelivery;

    public PresenceRoom Room => room;

    /// <summary>Whether the room wants the topic's list.</summary>
    public Feed Feed => feed;

    /// <summary>Null for the id of the authenticated user.</summary>
    public string? Key => key;

    /// <summary>Null if the room only watches.</summary>
    public DesiredMeta? Meta { get; } = meta is { } json ? new(json) : null;

    /// <summary>A UI component has no caller to report a rejection to, so its request is retried, and never ended or rolled back.</summary>
    public bool IsFromComponent { get; init; }

    /// <summary>Whether a component only watches on this connection, because it has no key and the user is anonymous.</summary>
    public bool IsAnonymous { get; set; }

    public bool WantsPresence => Meta is not null && !IsAnonymous;

    public bool WantsMessages { get; set; }

    public bool OnlyListens => Feed == Feed.None && Meta is null;

    public bool HasMessageGap { get; set; }

    /// <summary>Messages can arrive before the request is confirmed. A gap after them must be reported too.</summary>
    public bool HasReceivedMessage { get; set; }

    public Retry Retry { get; } = new(reconciler);

    public bool IsConfirmed { get; set; }

    public bool IsUpToDate { get; private set; }

    public bool IsActiveWithoutData => _isActive && !IsUpToDate;

    public bool WasEverConfirmed { get; private set; }

    /// <summary>The result of the join or watch call. It succeeds once up to date, or at most 5 s after the first confirmation.</summary>
    public Task Entered => _entered.Task;

    public void MarkGap() => HasMessageGap |= WasEverConfirmed || HasReceivedMessage;

    /// <summary>The server sends the topic's messages. Notifies the room if that is so for the first time, or again after a gap.</summary>
    public void ReportDelivery()
    {
        if (HasMessageGap)
            room.RaiseMessagesMissed();
        else if (!_hasReportedDelivery)
            room.RaiseListening();
        (HasMessageGap, _hasReportedDelivery) = (false, true);
    }

    public void Confirm()
    {
        if (!WasEverConfirmed)
            _firstSnapshotTimer = reconciler.Loop.After(FirstSnapshotTimeout, CompleteJoinOrWatch);
        (IsConfirmed, WasEverConfirmed, _wasRevoked) = (true, true, false);
        Retry.Clear();
    }

    /// <summary>Updates the room's members and status. An active room stays active while the client moves to another node.</summary>
    /// <param name="failure">The retry state of the join, meta update or listen call whose error, if any, the room should show.</param>
    public void Publish(TopicMembers members, Retry failure)
    {
        IsUpToDate = IsConfirmed && (Feed == Feed.None || members.IsUpToDate);
        if (IsUpToDate && Feed != Feed.None && !ReferenceEquals(_shown, members.State))
            room.SetState(_shown = members.State);

        _isActive = IsUpToDate || (_isActive && failure.Status is null && reconciler.IsRestoring);
        var withoutError = _isActive ? PresenceSubscriptionStatus.Active : PresenceSubscriptionStatus.Pending;
        room.SetStatus(failure.Status ?? withoutError, failure.ReportedError);
        if (IsUpToDate)
            CompleteJoinOrWatch();
    }

    /// <param name="isRevoked">Whether the server ended the subscription, as opposed to rejecting a call.</param>
    public void Suspend(HubException error, bool isRevoked)
    {
        // Reconnecting for a new token can help a rejected rejoin, whose token may have expired. A revocation usually has another cause.
        _wasRevoked |= isRevoked;
        Retry.Fail(error, mayReconnect: WasEverConfirmed && (!_wasRevoked || ErrorPolicy.NeedsToken(error.GetErrorCode())));
        MarkGap();
        room.RaiseRefused(error);
    }

    /// <summary>Fails the pending calls with the error, or cancels them if there is none.</summary>
    public void End(HubException? error)
    {
        Retry.Clear();
        _firstSnapshotTimer?.Dispose();
        room.OnEnded(error);
        Complete(_entered);
        Meta?.CompleteAll(Complete);

        void Complete(TaskCompletionSource call) => _ = error is null ? call.TrySetCanceled() : call.TrySetException(error);
    }

    private void CompleteJoinOrWatch()
    {
        _firstSnapshotTimer?.Dispose();
        _entered.TrySetResult();
    }
}
