using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// The subscription that is in effect in a slot. It orders what the client observes of a change: the previous feeds and presence end, then
/// any notice is sent, then the new feeds start, and then the call gets its reply.
/// </summary>
internal sealed class SlotContent(Slot slot, SessionCore core)
{
    private ITopicFollower[] _unstarted = [];
    private SessionCall? _unconfirmed;
    private SessionEffect.ReportEnded? _notice;
    private int _cleanups;
    private bool _isKnownToClient;

    public Grant? Grant { get; private set; }

    public bool IsCleaningUp => _cleanups > 0 || _notice is not null;

    public bool HasUnstartedFeed => _unstarted.Length > 0;

    public bool NeedsConfirmation => HasUnstartedFeed || _unconfirmed is not null;

    /// <summary>Stops the feeds and ends the presence that <paramref name="next"/> does not keep.</summary>
    /// <param name="call">The call that waits for <see cref="Confirm"/>, which starts the new feeds and replies.</param>
    public void Replace(Grant? next, SessionCall? call = null, bool withGrace = false)
    {
        var before = Grant;
        (Grant, _unconfirmed) = (next, call ?? _unconfirmed);
        ReplaceFeed(before?.List, next?.List);
        ReplaceFeed(before?.Messages, next?.Messages);

        // After the feeds, so that the client does not receive its own leave.
        if (before?.Spec is not { Owner: { } owner } ended || ended.HasSamePresence(next?.Spec))
            return;

        if (withGrace)
            core.Emit(new SessionEffect.StartLeaveGrace(owner));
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

    /// <summary>Releases what an attempt has acquired and will not use.</summary>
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
    }

    public void CleanUp(SessionEffect.Cleanup effect)
    {
        _cleanups++;
        core.Emit(effect);
    }

    public void OnCleanedUp(Exception? error)
    {
        _cleanups--;
        if (error is not null)
            Reply(error);
    }

    public void SendNoticeIfDue()
    {
        if (_cleanups > 0 || _notice is null)
            return;

        CleanUp(_notice);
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
