using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client.Subscriptions;

// The confirmed state of a topic, and the hub calls that change it:
//   Watch       selects the list, and removes the presence.
//   WatchCount  selects the count, and keeps the presence.
//   Join        adds the presence, and selects the list unless the count is selected. It cannot change the key.
//   Leave       removes the presence, the list or count, and the message listener.
internal sealed partial class TopicSubscription
{
    private readonly Retry _updateRetry = new(reconciler);
    private readonly Retry _listenRetry = new(reconciler);
    private readonly Retry _countRetry = new(reconciler);
    private readonly Retry _removalRetry = new(reconciler);

    private Feed _feed;
    private (string? Key, MetaVersion Meta)? _presence;

    // Null if unknown.
    private bool? _isListening = false;

    // Set when listening before the join was rejected, as it is in topics that only members may read.
    private bool _listensAfterJoin;

    // Set when the server ends the subscription. Its notice may have crossed one of our calls, so a Leave restores a known state.
    private bool _isServerStateUnknown;

    private IEnumerable<RoomRequest> ActiveRequests => _requests.Where(request => !request.Retry.IsBlocked);

    public override Step? Plan()
    {
        var feed = ActiveRequests.Select(request => request.Feed).DefaultIfEmpty().Max();
        var presence = DesiredPresence();
        var hasUnwantedPresence = _presence is { } confirmed && (presence is null || presence.Value.Key != confirmed.Key);
        if (hasUnwantedPresence && presence is null && feed == Feed.List && !_isServerStateUnknown)
            return Watch(StepKind.Removal, Feed.List);
        if (hasUnwantedPresence || _isServerStateUnknown || (feed == Feed.None && _feed != Feed.None))
            return _removalRetry.IsBlocked ? null : Leave();

        // The listener goes first, so that no message is missed after the join.
        var entry = PlanEntry(feed, presence);
        var wantsMessages = ActiveRequests.Any(request => request.WantsMessages);
        if (wantsMessages && _isListening != true && !_listenRetry.IsBlocked && (entry is null || !_listensAfterJoin))
            return Listen(isBeforeJoin: entry is not null);
        if (entry is not null)
            return entry;
        if (!wantsMessages && _isListening != false && !_removalRetry.IsBlocked)
            return Unlisten();
        if (feed == Feed.Count && _feed == Feed.List && !_countRetry.IsBlocked)
            return Watch(StepKind.Update, Feed.Count) with { Rejected = error => _countRetry.Fail(error) };
        return presence is { Owner: var owner } && owner.Meta!.Latest != _presence?.Meta && !_updateRetry.IsBlocked ? Update(owner) : null;
    }

    private Step? PlanEntry(Feed feed, (string? Key, RoomRequest Owner)? presence)
    {
        var joinSelectsFeed = presence is not null && feed == Feed.List && _feed == Feed.None;
        if (_feed < feed && !joinSelectsFeed)
            return Watch(StepKind.Addition, feed);
        return presence is var (key, owner) && (_presence is null || owner is { IsDeclarative: false, Meta.Accepted: null })
            ? Join(key, owner)
            : null;
    }

    /// <summary>If several components join, the last one with a key supplies the key, and the last one with a meta owns the meta.</summary>
    private (string? Key, RoomRequest Owner)? DesiredPresence()
    {
        if (!ActiveRequests.Any(request => request.WantsPresence))
            return null;

        var joins = _requests.FindAll(request => request.WantsPresence);
        var owner = joins.FindLast(request => !ClientJson.IsEmptyObject(request.Meta!.Latest.Json)) ?? joins[0];
        return (joins.FindLast(request => request.Key is not null)?.Key, owner);
    }

    private Step Watch(StepKind kind, Feed feed)
    {
        var snapshotCount = Members.SnapshotCount;
        var requests = ActiveRequests.Where(request => request.Feed == feed).ToList();
        return new Step(kind, feed == Feed.List ? "Watch" : "WatchCount", [topic], OnAccepted, error => Reject(requests, error));

        void OnAccepted()
        {
            (_feed, _presence) = (feed, feed == Feed.List ? null : _presence);
            _countRetry.Clear();
            Members.ExpectSnapshotAfter(snapshotCount);
        }
    }

    private Step Join(string? key, RoomRequest owner)
    {
        var (meta, version, snapshotCount) = (owner.Meta!, owner.Meta!.Latest, Members.SnapshotCount);
        var requests = _requests.FindAll(request => request.WantsPresence);
        return new Step(StepKind.Addition, "Join", [topic, key, version.Json], OnAccepted, OnRejected) { Sending = meta.OnSending };

        void OnAccepted()
        {
            (_feed, _presence) = (_feed == Feed.None ? Feed.List : _feed, (key, version));
            Members.ExpectSnapshotAfter(snapshotCount);
            meta.Accept(version);
            foreach (var request in _requests.Where(request => request.WantsPresence))
                request.Retry.Unblock();
        }

        void OnRejected(HubException error)
        {
            var hasNoUser = key is null && error.GetErrorCode() == PresenceErrorCodes.Unauthenticated;
            if (owner.IsDeclarative && hasNoUser && requests.TrueForAll(request => request.Meta!.Accepted is null))
            {
                requests.ForEach(request => request.IsAnonymous = true);
            }
            else if (!owner.IsDeclarative && meta.Accepted is not null && meta.Accepted != version && !ErrorPolicy.IsTransient(error))
            {
                // The server may object only to the new meta, so the next step rejoins with the previous one.
                meta.RollBack(version, error);
            }
            else
            {
                Reject(requests, error);
                if (meta.Latest != version || !_requests.Contains(owner))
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
            _presence = (_presence?.Key, version);
            _updateRetry.Clear();
            meta.Accept(version);
        }

        void OnRejected(HubException error)
        {
            if (!owner.IsDeclarative)
                meta.RollBack(version, error);
            else if (DesiredPresence()?.Owner.Meta!.Latest == version)
                _updateRetry.Fail(error);
        }
    }

    private Step Listen(bool isBeforeJoin)
    {
        return new Step(StepKind.Addition, "ListenToTopic", [topic], OnAccepted, OnRejected) { IsOptional = isBeforeJoin };

        void OnAccepted()
        {
            _isListening = true;
            _listenRetry.Clear();
        }

        void OnRejected(HubException error)
        {
            _listensAfterJoin = true;
            if (isBeforeJoin)
                return;

            _listenRetry.Fail(error);
            OnMessagesMissed();
        }
    }

    private Step Unlisten() => Removal("UnlistenToTopic", _ => _isListening = false);

    // A rejected Leave does not remove the listener.
    private Step Leave() => Removal("Leave", isAccepted => OnUnsubscribed(isAccepted || _isListening == false ? false : null));

    /// <param name="finish">Called when the call is not going to be repeated, with whether the server accepted it.</param>
    private Step Removal(string method, Action<bool> finish)
    {
        return new Step(StepKind.Removal, method, [topic], () => Finish(isAccepted: true), OnRejected);

        void Finish(bool isAccepted)
        {
            _removalRetry.Clear();
            finish(isAccepted);
        }

        void OnRejected(HubException error)
        {
            var isAlreadyRemoved = error.GetErrorCode() == PresenceErrorCodes.NotJoined;
            if (!isAlreadyRemoved)
            {
                _left?.SetException(error);
                _left = null;
            }

            if (!isAlreadyRemoved && ErrorPolicy.IsTransient(error))
                _removalRetry.Fail(error);
            else
                Finish(isAccepted: false);
        }
    }

    private void OnUnsubscribed(bool? isListening)
    {
        (_feed, _presence, _isListening, _isServerStateUnknown, _listensAfterJoin) = (Feed.None, null, isListening, false, false);
        _listenRetry.Clear();
        _requests.ForEach(request => request.HasMessageGap |= request.WasEverConfirmed);
    }

    /// <summary>Ends the requests whose first join or watch is being awaited, and schedules a retry for the others.</summary>
    private void Reject(List<RoomRequest> requests, HubException error)
    {
        foreach (var request in requests.Where(_requests.Contains))
        {
            if (request.IsDeclarative || request.WasEverConfirmed)
            {
                request.Suspend(error, isRevoked: false);
            }
            else
            {
                _requests.Remove(request);
                request.End(error);
            }
        }
    }
}
