using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Chooses the next hub call that brings a topic's confirmed state closer to the desired one, and handles its outcome. A rejected call is
/// blocked until its <see cref="Retry"/> is due. A UI component's request has no caller to fail, so it is retried, never rolled back.
/// </summary>
internal sealed class TopicPlanner(
    Reconciler reconciler,
    string topic,
    DesiredTopic desired,
    ConfirmedTopic confirmed,
    Action<HubException> leaveRejected
)
{
    private readonly Retry _reduceFeedRetry = new(reconciler);

    // Set when listening before the join was rejected, as it is in topics that only members may read.
    private bool _listensAfterJoin;

    public Retry UpdateRetry { get; } = new(reconciler);

    public Retry ListenRetry { get; } = new(reconciler);

    public Retry RemovalRetry { get; } = new(reconciler);

    // The hub methods have these effects:
    //   Watch          selects the list, and removes the presence.
    //   Join           adds the presence, and selects the list. It cannot change the key.
    //   TrackPresence  adds the presence like Join, but ends the list.
    //   Leave          removes the presence, the list, and the message listener.
    public Step? Plan()
    {
        var feed = desired.ActiveRequests.Select(request => request.Feed).DefaultIfEmpty().Max();
        var presence = desired.Presence();
        var hasUnwantedPresence = confirmed.Presence is { } listed && (presence is null || presence.Value.Key != listed.Key);
        if (hasUnwantedPresence && presence is null && feed == Feed.List && !confirmed.IsUncertain)
            return Watch(StepKind.Removal);
        if (hasUnwantedPresence || confirmed.IsUncertain || (feed == Feed.None && presence is null && confirmed.Feed != Feed.None))
            return RemovalRetry.IsBlocked ? null : Leave();

        // The listener goes first, so that no message is missed after the join.
        var joinOrWatch = PlanJoinOrWatch(feed, presence);
        var wantsMessages = desired.ActiveRequests.Any(request => request.WantsMessages);
        var canListen = confirmed.Listener is ListenerState.None or ListenerState.Unknown && !ListenRetry.IsBlocked;
        if (wantsMessages && canListen && (joinOrWatch is null || !_listensAfterJoin))
            return Listen(isBeforeJoin: joinOrWatch is not null);
        if (joinOrWatch is not null)
            return joinOrWatch;
        if (!wantsMessages && confirmed.Listener is ListenerState.Active or ListenerState.Unknown && !RemovalRetry.IsBlocked)
            return Unlisten();
        if (feed == Feed.None && confirmed.Feed != Feed.None && confirmed.CanTrack && !_reduceFeedRetry.IsBlocked)
            return SelectFeedKeepingPresence(StepKind.Update, Feed.None, error => _reduceFeedRetry.Fail(error));
        return presence is { Owner: var owner } && owner.Meta!.Latest != confirmed.Presence?.Meta && !UpdateRetry.IsBlocked
            ? Update(owner)
            : null;
    }

    public bool Serves(RoomRequest request) =>
        !request.Retry.IsBlocked
        && !confirmed.IsUncertain
        && confirmed.Feed >= request.Feed
        && (!request.WantsPresence || (confirmed.Presence is not null && (request.IsFromComponent || request.Meta!.Accepted is not null)));

    /// <summary>The desired key or meta has changed, so a request that had failed permanently may now succeed.</summary>
    public void OnPresenceChanged()
    {
        if (UpdateRetry.Error is not { } error || !ErrorPolicy.IsTransient(error))
            UpdateRetry.Unblock();
        foreach (
            var join in desired.Requests.Where(request =>
                request.WantsPresence && request.Retry.Status == PresenceSubscriptionStatus.Failed
            )
        )
            join.Retry.Unblock();
    }

    public void RetryNow()
    {
        confirmed.CanTrack = true;
        desired.Requests.ForEach(request => request.Retry.Restart());
        Array.ForEach([UpdateRetry, ListenRetry, _reduceFeedRetry, RemovalRetry], retry => retry.Restart());
    }

    public void OnUnsubscribed(ListenerState listener, bool hasGap = true)
    {
        confirmed.Clear(listener);
        _listensAfterJoin = false;
        ListenRetry.Clear();
        if (hasGap)
            desired.Requests.ForEach(request => request.MarkGap());
    }

    private Step? PlanJoinOrWatch(Feed feed, (string? Key, RoomRequest Owner)? presence)
    {
        var lacksList = feed == Feed.List && confirmed.Feed == Feed.None;
        if (lacksList && confirmed.Presence is not null)
        {
            // Watch would remove the presence.
            var requests = desired.ActiveRequests.Where(request => request.Feed == Feed.List).ToList();
            return SelectFeedKeepingPresence(StepKind.Addition, Feed.List, error => desired.Reject(requests, error));
        }

        if (lacksList && presence is null)
            return Watch(StepKind.Addition);
        // Join also if the presence is left over from an earlier room, and the server has yet to accept this room's first meta.
        return presence is var (key, owner) && (confirmed.Presence is null || owner is { IsFromComponent: false, Meta.Accepted: null })
            ? Join(key, owner, hasFeed: feed != Feed.None || !confirmed.CanTrack)
            : null;
    }

    private Step Watch(StepKind kind)
    {
        var requests = desired.ActiveRequests.Where(request => request.Feed == Feed.List).ToList();
        return confirmed.Watch(kind, _reduceFeedRetry.Clear, error => desired.Reject(requests, error));
    }

    private Step SelectFeedKeepingPresence(StepKind kind, Feed feed, Action<HubException> rejected) =>
        confirmed.SetPresence(kind, confirmed.Presence!.Value, hasFeed: feed != Feed.None, _reduceFeedRetry.Clear, rejected);

    private Step Join(string? key, RoomRequest owner, bool hasFeed)
    {
        var (meta, version) = (owner.Meta!, owner.Meta!.Latest);
        var requests = desired.Requests.FindAll(request => request.WantsPresence);
        return confirmed.SetPresence(StepKind.Addition, new(key, version), hasFeed, OnAccepted, OnRejected) with
        {
            Sending = meta.OnSending,
        };

        void OnAccepted()
        {
            meta.Accept(version);
            foreach (var request in desired.Requests.Where(request => request.WantsPresence))
                request.Retry.Unblock();
            ListenRetry.Unblock();
        }

        void OnRejected(HubException error)
        {
            var hasNoUser = key is null && error.GetErrorCode() == PresenceErrorCodes.Unauthenticated;
            if (owner.IsFromComponent && hasNoUser && requests.TrueForAll(request => request.Meta!.Accepted is null))
            {
                requests.ForEach(request => request.IsAnonymous = true);
            }
            else if (!owner.IsFromComponent && meta.Accepted is not null && meta.Accepted != version && !ErrorPolicy.IsTransient(error))
            {
                // A rejoin with a changed meta was rejected. The server may object only to that meta, so retry with the previous one.
                meta.RollBack(version, error);
            }
            else
            {
                desired.Reject(requests, error);
                // The meta or its owner has changed during the call, so the rejection may not apply to the next join.
                if (meta.Latest != version || !desired.Requests.Contains(owner))
                    OnPresenceChanged();
            }
        }
    }

    private Step Update(RoomRequest owner)
    {
        var (meta, version) = (owner.Meta!, owner.Meta!.Latest);
        return new Step(StepKind.Update, "Update", [topic, version.Json], OnAccepted, OnRejected) { Sending = meta.OnSending };

        void OnAccepted()
        {
            confirmed.Presence = new(confirmed.Presence?.Key, version);
            UpdateRetry.Clear();
            meta.Accept(version);
        }

        void OnRejected(HubException error)
        {
            // No caller awaits a meta resent by OnUpdateRejected, so the room reports the error as an event.
            if (version.IsResent && desired.Requests.Contains(owner))
                owner.Room.RaiseRefused(error);
            if (!owner.IsFromComponent && !version.IsResent)
                meta.RollBack(version, error);
            else if (desired.Presence()?.Owner.Meta!.Latest == version)
                UpdateRetry.Fail(error);
        }
    }

    private Step Listen(bool isBeforeJoin)
    {
        return new Step(StepKind.Addition, "ListenToTopic", [topic], OnAccepted, OnRejected) { IsOptional = isBeforeJoin };

        void OnAccepted()
        {
            confirmed.Listener = ListenerState.Active;
            ListenRetry.Clear();
        }

        void OnRejected(HubException error)
        {
            _listensAfterJoin = true;
            if (isBeforeJoin)
                return;

            ListenRetry.Fail(error);
            desired.OnMessagesMissed();
        }
    }

    private Step Unlisten() => Removal("UnlistenToTopic", _ => confirmed.Listener = ListenerState.None);

    private Step Leave() =>
        Removal("Leave", isAccepted =>
            OnUnsubscribed(isAccepted || confirmed.Listener == ListenerState.None ? ListenerState.None : ListenerState.Unknown)
        );

    /// <param name="finish">Called when the call is not going to be repeated, with whether the server accepted it.</param>
    private Step Removal(string method, Action<bool> finish)
    {
        return new Step(StepKind.Removal, method, [topic], () => Finish(isAccepted: true), OnRejected);

        void Finish(bool isAccepted)
        {
            RemovalRetry.Clear();
            finish(isAccepted);
        }

        void OnRejected(HubException error)
        {
            var isAlreadyRemoved = error.GetErrorCode() == PresenceErrorCodes.NotJoined;
            if (!isAlreadyRemoved)
                leaveRejected(error);

            if (!isAlreadyRemoved && ErrorPolicy.IsTransient(error))
                RemovalRetry.Fail(error);
            else
                Finish(isAccepted: false);
        }
    }
}
