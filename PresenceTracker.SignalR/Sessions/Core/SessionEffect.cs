using PresenceTracker.Owners;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// I/O that <see cref="SessionCore"/>, one client's state machine, asks its caller to do. Effects start in order, except <c>Work</c>.
/// A slot is one subscription of the client: its own presence in a topic, and feeds that stream presences (<c>List</c>) or messages to it.
/// An attempt is one try to change a slot. It takes those of these steps that it needs: Authorize (asks the application), LoadHiddenKeys,
/// Prepare, Write, a Cleanup for each feed or presence that it replaces, StartFeed, and Reply.
/// </summary>
internal closed record SessionEffect
{
    /// <summary>Runs application code, which can block. It can start late, and always reports one result to the state machine.</summary>
    /// <param name="Call">The client's call that waits for it, if any.</param>
    public closed record Work(SessionCall? Call) : SessionEffect;

    public sealed record LoadHiddenKeys(int Epoch, SessionCall? Call) : Work(Call); // The users who must appear offline to the client.

    public sealed record Authorize(Attempt Attempt) : Work(Attempt.Call);

    /// <summary>Opens feeds, silent until StartFeed. Reserves room for the presence in the limits (an admission), or reads once.</summary>
    public sealed record Prepare(Attempt Attempt, FeedSource? List, FeedSource? Messages) : Work(Attempt.Call);

    /// <summary>The results of all earlier <see cref="Work"/> will be discarded.</summary>
    public sealed record CancelWork : SessionEffect;

    public sealed record Write(Attempt Attempt) : SessionEffect; // Tracks or updates the client's presence.

    public sealed record ReleaseAdmission(IDisposable Admission) : SessionEffect;

    public sealed record StartFeed(ITopicFollower Feed) : SessionEffect;

    /// <summary>Ends something, or notifies the client. The slot's next feed, reply or notice waits until it has completed.</summary>
    public closed record Cleanup(Slot Slot) : SessionEffect;

    /// <summary>Mutes the feed at once. It is done when no write for the feed is in progress.</summary>
    public sealed record StopFeed(Slot Slot, ITopicFollower Feed) : Cleanup(Slot);

    public sealed record Untrack(Slot Slot, SubscriptionSpec Spec) : Cleanup(Slot);

    /// <param name="KeepsPresence">Whether only the feeds have ended.</param>
    public sealed record ReportEnded(Slot Slot, SubscriptionSpec Spec, Refusal Reason, bool KeepsPresence) : Cleanup(Slot);

    /// <summary>The authorizer has rejected an update whose call had already returned.</summary>
    public sealed record ReportUpdateRejected(Slot Slot, Refusal Reason) : Cleanup(Slot);

    public sealed record SetHiddenKeys(HiddenKeys Keys) : SessionEffect;

    /// <param name="Result">The subscription that is now in effect (a <see cref="Grant"/>), or the result of a one-off request.</param>
    public sealed record Reply(object To, object? Result, Exception? Error) : SessionEffect;

    public sealed record StartTimer(Slot Slot, TimeSpan Delay) : SessionEffect; // For throttled updates and periodic access checks.

    public sealed record StartLeaveGrace(Owner.ConnectionOwner Owner) : SessionEffect; // Its presences end after a grace period.

    /// <summary>Routes the bans, kicks and reauthorizations of a user ID or key to this session.</summary>
    public sealed record Register(string Name) : SessionEffect;

    public sealed record Unregister(string[] Names) : SessionEffect;

    /// <summary>Mutes every feed, reports the reason and closes the connection.</summary>
    public sealed record Close(Refusal Reason) : SessionEffect;
}
