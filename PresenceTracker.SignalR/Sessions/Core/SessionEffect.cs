using PresenceTracker.Owners;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>I/O requested by <see cref="SessionCore"/>, a client's state machine. Starts in order, except <see cref="Work"/>.</summary>
/// <remarks>A slot is one subscription of the client. Its feeds stream presences (<c>List</c>) or messages to the client.</remarks>
internal abstract record SessionEffect
{
    /// <summary>Runs application code, which can block. It can start late, and always reports one result to the state machine.</summary>
    /// <param name="Call">The client's call that waits for it, if any.</param>
    public abstract record Work(SessionCall? Call) : SessionEffect;

    public sealed record LoadHiddenKeys(int Epoch, SessionCall? Call) : Work(Call); // The users who must appear offline to the client.

    /// <summary>Checks access for an attempt to change a slot. Prepare, Write, StartFeed and Reply follow as needed.</summary>
    public sealed record Authorize(Attempt Attempt) : Work(Attempt.Call);

    /// <summary>Opens these feeds muted. Reserves the presence's place within the limits (an admission), or runs a one-off read.</summary>
    public sealed record Prepare(Attempt Attempt, FeedSource? List, FeedSource? Messages) : Work(Attempt.Call);

    /// <summary>The results of all earlier <see cref="Work"/> will be discarded.</summary>
    public sealed record CancelWork : SessionEffect;

    public sealed record Write(Attempt Attempt) : SessionEffect; // Tracks or updates the client's presence.

    public sealed record ReleaseAdmission(IDisposable Admission) : SessionEffect;

    public sealed record StartFeed(ITopicFollower Feed) : SessionEffect;

    /// <summary>Ends with <see cref="SlotContent.OnCleanedUp"/>. The slot's next feed, reply or notice waits for it.</summary>
    public abstract record Cleanup(Slot Slot) : SessionEffect;

    /// <summary>Mutes the feed at once. It is done when no write for the feed is in progress.</summary>
    public sealed record StopFeed(Slot Slot, ITopicFollower Feed) : Cleanup(Slot);

    public sealed record Untrack(Slot Slot, SubscriptionSpec Spec) : Cleanup(Slot);

    /// <param name="KeepsPresence">Whether only the feeds have ended.</param>
    public sealed record ReportEnded(Slot Slot, SubscriptionSpec Spec, Refusal Reason, bool KeepsPresence) : Cleanup(Slot);

    /// <summary>The authorizer has rejected an update whose call had already returned.</summary>
    public sealed record ReportUpdateRejected(Slot Slot, Refusal Reason) : Cleanup(Slot);

    public sealed record SetHiddenKeys(HiddenKeys Keys) : SessionEffect;

    /// <param name="Result">The slot's <see cref="Grant"/>, or the result of a request.</param>
    public sealed record Reply(object To, object? Result, Exception? Error) : SessionEffect;

    public sealed record StartTimer(Slot Slot, TimeSpan Delay) : SessionEffect; // For throttled updates and periodic access checks.

    public sealed record StartLeaveGrace(Owner.ConnectionOwner Owner) : SessionEffect; // Its presences end after a grace period.

    /// <summary>Routes the bans, kicks and reauthorizations of a user ID or key to this session.</summary>
    public sealed record Register(string Name) : SessionEffect;

    public sealed record Unregister(string[] Names) : SessionEffect;

    /// <summary>Mutes every feed, reports the reason and closes the connection.</summary>
    public sealed record Close(Refusal Reason) : SessionEffect;
}
