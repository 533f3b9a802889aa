using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <param name="Key">Null for the id of the authenticated user.</param>
internal readonly record struct OwnPresence(string? Key, MetaVersion Meta);

/// <summary>
/// What the server has confirmed for one topic on the current connection: its own presence, a feed (the member list or nothing), and a
/// message listener. The steps that it returns record their effect when the server accepts them.
/// </summary>
internal sealed class ConfirmedTopic(Reconciler reconciler, string topic, TopicMembers members)
{
    public Feed Feed { get; private set; }

    public OwnPresence? Presence { get; set; }

    /// <summary>False if the application's hub lacks or rejects TrackPresence. Join is then used, and its list ignored.</summary>
    public bool CanTrack { get; set; } = true;

    public ListenerState Listener { get; set; }

    /// <summary>The server has ended the subscription, before or after a call in flight. A Leave restores a known state.</summary>
    public bool IsUncertain { get; set; }

    public void Clear(ListenerState listener) => (Feed, Presence, Listener, IsUncertain) = (Feed.None, null, listener, false);

    public Step Watch(StepKind kind, Action accepted, Action<HubException> rejected)
    {
        var snapshotCount = members.SnapshotCount;
        return new Step(kind, "Watch", [topic], OnAccepted, rejected) { ListOf = topic };

        void OnAccepted()
        {
            (Feed, Presence) = (Feed.List, null);
            members.ExpectSnapshotAfter(snapshotCount);
            accepted();
        }
    }

    /// <summary>Calls Join or, without a feed, TrackPresence.</summary>
    public Step SetPresence(StepKind kind, OwnPresence presence, bool hasFeed, Action accepted, Action<HubException> rejected)
    {
        var snapshotCount = members.SnapshotCount;
        return new Step(kind, hasFeed ? "Join" : "TrackPresence", [topic, presence.Key, presence.Meta.Json], OnAccepted, OnRejected)
        {
            ListOf = hasFeed ? topic : null,
        };

        void OnAccepted()
        {
            reconciler.Connector.OnJoined();
            Presence = presence;
            Feed = hasFeed ? Feed.List : Feed.None;
            members.ExpectSnapshotAfter(snapshotCount);
            accepted();
        }

        void OnRejected(HubException error)
        {
            if (!hasFeed && error.GetErrorCode() == PresenceErrorCodes.InvalidRequest)
                CanTrack = false;
            else
                rejected(error);
        }
    }
}
