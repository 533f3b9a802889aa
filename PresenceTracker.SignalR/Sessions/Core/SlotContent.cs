using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Holds what one subscription of a client has now, its <see cref="Grant"/>: the client's own presence, and the feeds (open streams) that
/// send it presences or messages. The <see cref="Slot"/>, that subscription's state machine, calls this class so that the client observes a
/// change in order: the old feeds and presence end (<see cref="Replace"/>, <see cref="Revoke"/>); once those cleanups are done, any notice
/// of a revocation is sent; then the new feeds start and the call gets its reply (<see cref="Confirm"/>). All I/O is emitted as effects.
/// </summary>
internal sealed class SlotContent(Slot slot, SessionCore core)
{
    private ITopicFollower[] _unstarted = []; // Feeds that are open, but send nothing until Confirm.
    private SessionCall? _unconfirmed; // The call that made the current grant and still waits for its reply.
    private SessionEffect.ReportEnded? _notice; // Notifies the client of a revocation. Held back until the cleanups are done.
    private int _cleanups; // Emitted effects that have not reported back to OnCleanedUp yet.
    private bool _isKnownToClient; // Whether a grant was confirmed, so that revoking it needs a notice.

    public Grant? Grant { get; private set; }

    /// <summary>The feed of the room that has ended last, until its cleanups are done.</summary>
    public ITopicFollower? EndingRoom { get; private set; }

    public bool IsCleaningUp => _cleanups > 0 || _notice is not null;

    public bool HasUnstartedFeed => _unstarted.Length > 0;

    public bool NeedsConfirmation => HasUnstartedFeed || _unconfirmed is not null;

    /// <summary>Stops the feeds and ends the presence that <paramref name="next"/> does not keep.</summary>
    /// <param name="call">The call that waits for <see cref="Confirm"/>, which starts the new feeds and replies.</param>
    public void Replace(Grant? next, SessionCall? call = null, bool withGrace = false)
    {
        var before = Grant;
        (Grant, _unconfirmed) = (next, call ?? _unconfirmed);
        if (before is { Spec.Room: not null, List: { } room } && next is null)
            EndingRoom = room;
        ReplaceFeed(before?.List, next?.List);
        ReplaceFeed(before?.Messages, next?.Messages);

        // After the feeds, so that the client does not receive its own leave.
        if (before?.Spec is not { Owner: { } owner } ended || ended.HasSamePresence(next?.Spec))
            return;

        if (withGrace)
            core.Emit(new SessionEffect.StartLeaveGrace(owner)); // The presence ends later, after a grace period.
        else
            CleanUp(new SessionEffect.Untrack(slot, ended));
    }

    /// <summary>Ends the grant, or only its feeds, and fails the waiting call. Notifies the client if it had a confirmed grant.</summary>
    public void Revoke(Refusal reason, bool keepsPresence)
    {
        if (Grant is not { } grant)
            return;

        Replace(keepsPresence ? grant with { Spec = grant.Spec.WithoutFeeds(), List = null, Messages = null } : null);
        Reject(reason);
        if (_isKnownToClient)
            _notice = new(slot, _notice?.Spec ?? grant.Spec, reason, keepsPresence);
        _isKnownToClient &= keepsPresence;
    }

    public void Confirm()
    {
        foreach (var feed in _unstarted)
            core.Emit(new SessionEffect.StartFeed(feed));
        (_unstarted, _isKnownToClient) = ([], Grant is not null);
        Reply(error: null);
    }

    public void Reject(Refusal reason) => Reply(_unconfirmed is null ? null : reason.ToException());

    /// <summary>Releases what was acquired for an abandoned change: its feeds, and its admission (a place within the limits).</summary>
    public void Discard(Preparation? preparation)
    {
        ReplaceFeed(preparation?.List, next: null);
        ReplaceFeed(preparation?.Messages, next: null);
        ReleaseAdmission(preparation);
    }

    public void ReleaseAdmission(Preparation? preparation)
    {
        if (preparation?.Admission is { } admission)
            core.Emit(new SessionEffect.ReleaseAdmission(admission));
        if (preparation?.Seat is { } seat)
            core.Emit(new SessionEffect.ReleaseAdmission(seat));
    }

    public void CleanUp(SessionEffect.Cleanup effect)
    {
        _cleanups++;
        core.Emit(effect);
    }

    public void OnCleanedUp(Exception? error)
    {
        if (--_cleanups == 0)
            EndingRoom = null;
        if (error is not null)
            Reply(error);
    }

    public void SendNoticeIfDue()
    {
        if (_cleanups > 0 || _notice is null)
            return;

        CleanUp(_notice); // Sends it. It counts as a cleanup until it has been sent.
        _notice = null;
    }

    private void Reply(Exception? error)
    {
        if (_unconfirmed is not null)
            core.Reply(_unconfirmed, error is null ? Grant : null, error);
        _unconfirmed = null;
    }

    private void ReplaceFeed(ITopicFollower? before, ITopicFollower? next)
    {
        if (before == next)
            return;

        if (before is not null)
        {
            _unstarted = [.. _unstarted.Except([before])];
            CleanUp(new SessionEffect.StopFeed(slot, before));
        }

        if (next is not null)
            _unstarted = [.. _unstarted, next];
    }
}
