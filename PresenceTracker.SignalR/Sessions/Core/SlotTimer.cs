namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Wakes a <see cref="Slot"/> (one subscription of a client) for work that no event announces: publishing a meta update that was deferred
/// by throttling, noticing that a ban from one of its topics has ended, and a continuation. A continuation asks the application's
/// authorizer about the undecided keys: those that the client wants to see, but that a rate limit has left unchecked so far.
/// </summary>
internal sealed class SlotTimer(Slot slot)
{
    private static readonly TimeSpan ContinuationInterval = TimeSpan.FromMilliseconds(250);

    private bool _isRunning;
    private bool _isContinuationDue;

    private bool HasUndecidedKeys => slot.Grant?.Answer.Undecided.Length > 0;

    private bool NeedsPoll => (HasUndecidedKeys && !_isContinuationDue) || slot.Grant?.BannedTopics().Any() == true;

    /// <param name="updates">Null if the client has not updated its meta.</param>
    public void StartIfNeeded(UpdateThrottle? updates)
    {
        var hasWork = updates?.Deferred is null ? NeedsPoll : !slot.IsPublishingDeferredUpdate;
        if (_isRunning || !hasWork)
            return;

        _isRunning = true;
        var interval = HasUndecidedKeys ? ContinuationInterval : slot.Core.Rules.Options.CountInterval;
        slot.Core.Emit(
            new SessionEffect.StartTimer(slot, updates?.UntilDue(slot.Core.Now, slot.Core.Rules.Shedding, slot.Id.Name) ?? interval)
        );
    }

    public void OnElapsed() => (_isRunning, _isContinuationDue) = (false, HasUndecidedKeys);

    /// <summary>Whether the slot should ask about its undecided keys now. True at most once after the timer has elapsed.</summary>
    public bool TryTakeContinuation()
    {
        if (!_isContinuationDue || !HasUndecidedKeys)
            return false;

        _isContinuationDue = false;
        return true;
    }
}
