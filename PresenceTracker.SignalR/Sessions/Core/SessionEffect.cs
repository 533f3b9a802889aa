using PresenceTracker.Owners;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>What a <see cref="SessionCore"/> asks its driver to do. Effects start in order, except for <see cref="Work"/>.</summary>
internal abstract record SessionEffect
{
    /// <summary>An effect that runs application code, which can block. It can start late, and always ends with one input.</summary>
    /// <param name="Call">The call that waits for it, if any.</param>
    public abstract record Work(SessionCall? Call) : SessionEffect;

    public sealed record LoadHiddenKeys(int Epoch, SessionCall? Call) : Work(Call);

    public sealed record Authorize(Attempt Attempt) : Work(Attempt.Call);

    /// <summary>Opens these feeds, and admits the presence or reads the result of the attempt.</summary>
    public sealed record Prepare(Attempt Attempt, FeedSource? List, FeedSource? Messages) : Work(Attempt.Call);

    /// <summary>The results of all earlier <see cref="Work"/> will be discarded.</summary>
    public sealed record CancelWork : SessionEffect;

    public sealed record Write(Attempt Attempt) : SessionEffect;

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

    public sealed record StartTimer(Slot Slot, TimeSpan Delay) : SessionEffect;

    public sealed record StartLeaveGrace(Owner.ConnectionOwner Owner) : SessionEffect;

    /// <summary>Routes the bans, kicks and reauthorizations of a user ID or key to this session.</summary>
    public sealed record Register(string Name) : SessionEffect;

    public sealed record Unregister(string[] Names) : SessionEffect;

    /// <summary>Mutes every feed, reports the reason and closes the connection.</summary>
    public sealed record Close(Refusal Reason) : SessionEffect;
}
