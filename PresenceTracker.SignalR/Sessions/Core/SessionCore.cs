using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Makes every decision of one client's session. It holds the identity, the epoch, the hidden keys and the subscriptions, and has no lock,
/// task or clock. <see cref="SessionDriver"/> runs it. The life cycle of a single subscription is in <see cref="Slot"/>.
/// </summary>
/// <remarks>A token, a ban or a reauthorization raises the epoch. Nothing is tracked or started on an answer of an earlier epoch.</remarks>
/// <param name="owner">The owner of the connection's presences; null if it has none, or one for each topic.</param>
/// <param name="effects">Receives the effects of each input.</param>
internal sealed class SessionCore(ISessionRules rules, Owner.ConnectionOwner? owner, Queue<SessionEffect> effects)
{
    public const int ConcurrentChecksMax = 16;

    private const int PendingCallsMax = 4096;

    // A Supabase client can switch users on one connection, and each of them is remembered.
    private const int UsersMax = 16;

    /// <summary>
    /// A client that keeps raising its epoch must not put off a revocation. After this time without an answer, access ends.
    /// </summary>
    public static readonly TimeSpan OutdatedMax = TimeSpan.FromSeconds(10);

    private static readonly Refusal TooManyCalls = new(
        PresenceErrorCode.Overloaded,
        $"This connection has {PendingCallsMax} calls in progress. Wait for their replies."
    );

    private static readonly Refusal TooManyUsers = new(
        PresenceErrorCode.LimitExceeded,
        $"This connection has sent tokens for more than {UsersMax} different users. Connect again."
    );

    private readonly Dictionary<SlotId, Slot> _slots = [];
    private readonly LinkedList<Attempt> _queuedChecks = [];
    private object[] _settledWaiters = [];
    private string[] _names = [];
    private int _pendingCalls;
    private int _runningChecks;
    private bool _isSettled = true;

    public ISessionRules Rules => rules;

    public Owner.ConnectionOwner? Owner => owner;

    /// <summary>The monotonic time of the current input.</summary>
    public TimeSpan Now { get; private set; }

    public int Epoch { get; private set; }

    /// <summary>The epoch of the latest token of a user. Metas from before it have the trusted fields of another token.</summary>
    public int TokenEpoch { get; private set; }

    /// <summary>Every user that the connection has been authenticated as. Their bans apply.</summary>
    public string[] UserIds { get; private set; } = [];

    public HiddenKeysState HiddenKeys => field ??= new(this);

    /// <summary>Why the session was closed; null while it is open.</summary>
    public Refusal? CloseReason { get; private set; }

    public bool HasLostSocket { get; private set; }

    public bool IsDisconnected { get; private set; }

    public IReadOnlyDictionary<SlotId, Slot> Slots => _slots;

    public void Handle(SessionInput input, TimeSpan now)
    {
        Now = now;
        if (Apply(input) is { } slot)
            Advance(slot);
        StartChecks();
        Settle();
    }

    public void Emit(SessionEffect effect) => effects.Enqueue(effect);

    public Refusal? BanOf(string? topic, string? key) => rules.BanOf(UserIds, topic, key);

    public void Reply(SessionCall call, object? result, Exception? error = null)
    {
        if (call.ReplyTo is null)
            return;

        _pendingCalls--;
        Emit(new SessionEffect.Reply(call.ReplyTo, result, error));
    }

    /// <summary>Rechecks go first, so that a client's calls cannot delay a revocation.</summary>
    public void QueueCheck(Attempt attempt) => _ = attempt.Call is null ? _queuedChecks.AddFirst(attempt) : _queuedChecks.AddLast(attempt);

    public void OnCheckEnded() => _runningChecks--;

    /// <inheritdoc cref="SessionEffect.Register"/>
    public void Register(string name)
    {
        if (_names.Contains(name))
            return;

        _names = [.. _names, name];
        Emit(new SessionEffect.Register(name));
    }

    /// <returns>The slot that may be able to continue.</returns>
    private Slot? Apply(SessionInput input)
    {
        switch (input)
        {
            case SessionInput.Called(var id, var call):
                return Enqueue(id, call);
            case SessionInput.Answered(var attempt, var answer):
                attempt.Slot.OnAnswered(attempt, answer);
                return attempt.Slot;
            case SessionInput.Prepared(var attempt, var preparation):
                attempt.Slot.OnPrepared(attempt, preparation);
                return attempt.Slot;
            case SessionInput.Written(var attempt, var @ref):
                attempt.Slot.OnWritten(attempt, @ref);
                return attempt.Slot;
            case SessionInput.Failed(var attempt, var error):
                attempt.Slot.OnFailed(attempt, error);
                return attempt.Slot;
            case SessionInput.CleanedUp(var slot, var error):
                slot.OnCleanedUp(error);
                return slot;
            case SessionInput.TimerFired(var slot):
                slot.OnTimer();
                return slot;
            case SessionInput.RecheckRequested(var id) when _slots.TryGetValue(id, out var slot):
                slot.Invalidate();
                return slot;
            case SessionInput.Revoked(var matches, var reason, var includesServerTracking):
                ForEachSlot(slot => slot.RevokeIf(matches, reason, includesServerTracking));
                break;
            case SessionInput.AwaitSettled(var replyTo):
                (_settledWaiters, _isSettled) = ([.. _settledWaiters, replyTo], false);
                break;
            case SessionInput.SocketLost when !IsDisconnected:
                LoseSocket();
                break;
            case SessionInput.Disconnected when !IsDisconnected:
                IsDisconnected = true;
                Emit(new SessionEffect.Unregister(_names));
                LoseSocket();
                Close(CloseReason ?? Refusal.ConnectionClosed);
                break;
            case var _ when CloseReason is null:
                ApplyWhileOpen(input);
                break;
        }

        return null;
    }

    private void ApplyWhileOpen(SessionInput input)
    {
        switch (input)
        {
            case SessionInput.Identified({ } userId) when UserIds.Length == UsersMax && !UserIds.Contains(userId):
                Close(TooManyUsers);
                break;
            case SessionInput.Identified({ } userId):
                (UserIds, TokenEpoch) = (UserIds.Contains(userId) ? UserIds : [.. UserIds, userId], Epoch + 1);
                Register(userId);
                RaiseEpoch();
                break;
            case SessionInput.Identified or SessionInput.AccessChanged:
                RaiseEpoch();
                break;
            case SessionInput.HiddenKeysLoaded(var epoch, var keys) when epoch == Epoch:
                HiddenKeys.OnLoaded(keys);
                _isSettled = false;
                ForEachSlot(static _ => { });
                break;
            case SessionInput.HiddenKeysFailed(var epoch, var reason) when epoch == Epoch:
                FailHiddenKeys(reason);
                break;
            case SessionInput.SocketReturned when HasLostSocket:
                HasLostSocket = false;
                ForEachSlot(static slot => slot.Enqueue(new ResumeCall()));
                break;
            case SessionInput.CloseRequested(var reason):
                Close(reason);
                break;
        }
    }

    private Slot? Enqueue(SlotId id, SessionCall call)
    {
        if (call.ReplyTo is not null && ++_pendingCalls > PendingCallsMax)
        {
            Reply(call, result: null, TooManyCalls.ToException());
            return null;
        }

        if (!_slots.TryGetValue(id, out var slot))
            _slots[id] = slot = new Slot(id, this);
        slot.Enqueue(call);
        return slot;
    }

    private void RaiseEpoch()
    {
        (Epoch, _isSettled) = (Epoch + 1, false);
        Emit(new SessionEffect.CancelWork());
        _queuedChecks.Clear();
        foreach (var slot in _slots.Values)
            slot.Invalidate();

        if (HiddenKeys.IsOverdue)
            FailHiddenKeys(Refusal.CheckFailed);
        else
            HiddenKeys.OnEpochRaised();
        ForEachSlot(static _ => { });
    }

    private void FailHiddenKeys(Refusal reason)
    {
        HiddenKeys.OnFailed();
        ForEachSlot(slot => slot.OnHiddenKeysFailed(reason));
    }

    private void LoseSocket()
    {
        HasLostSocket = true;
        foreach (var lost in _slots.Values.Select(slot => slot.Grant?.Spec.Owner).Append(owner).OfType<Owner.ConnectionOwner>().Distinct())
            Emit(new SessionEffect.StartLeaveGrace(lost));
    }

    private void Close(Refusal reason)
    {
        CloseReason = reason;
        if (!IsDisconnected)
            Emit(new SessionEffect.Close(reason));
        Emit(new SessionEffect.CancelWork());
        ForEachSlot(static _ => { });
    }

    /// <summary>Applies the action to each slot, and lets it continue.</summary>
    private void ForEachSlot(Action<Slot> action)
    {
        foreach (var slot in _slots.Values)
        {
            action(slot);
            Advance(slot);
        }
    }

    private void Advance(Slot slot)
    {
        slot.Advance();
        if (slot.IsEmpty && _slots.GetValueOrDefault(slot.Id) == slot)
            _slots.Remove(slot.Id);
    }

    private void StartChecks()
    {
        while (_queuedChecks.First?.Value is { } attempt && MayStart(attempt))
        {
            _queuedChecks.RemoveFirst();
            if (attempt.Slot.Attempt != attempt)
                continue;

            (attempt.Phase, _runningChecks) = (AttemptPhase.Asking, _runningChecks + 1);
            Emit(new SessionEffect.Authorize(attempt));
        }
    }

    // One recheck can always run, even if slow calls have taken every place.
    private bool MayStart(Attempt attempt) =>
        _runningChecks < ConcurrentChecksMax
        || (attempt.Call is null && !_slots.Values.Any(static slot => slot.Attempt is { Call: null, Phase: AttemptPhase.Asking }));

    private void Settle()
    {
        if (_isSettled)
            return;

        if (CloseReason is null)
        {
            if (HiddenKeys.IsLoading || _slots.Values.Any(static slot => slot.IsOutdated))
                return;

            HiddenKeys.Reveal();
        }

        if (_slots.Values.Any(static slot => slot.IsFinishing))
            return;

        foreach (var waiter in _settledWaiters)
            Emit(new SessionEffect.Reply(waiter, Result: null, Error: null));
        (_settledWaiters, _isSettled) = ([], true);
    }
}
