using PresenceTracker.Owners;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Makes every decision of one client's session. It holds the identity, the users who must appear offline (hidden keys) and a
/// <see cref="Slot"/> for each subscription. It has no lock, task or clock: <see cref="SessionDriver"/> passes each input to
/// <see cref="Handle"/>, and executes the queued <see cref="Effects"/>. A slot queues an <see cref="Attempt"/> to have the application's
/// authorizer check it. Its grant is what it then has: a presence, or streams of presences and messages (feeds). A new token, a ban or a
/// reauthorization raises the epoch, a counter. That outdates all earlier answers, so each slot rechecks its grant. The session is settled
/// when that is done or, once it is closed, when its slots have finished their work.
/// </summary>
/// <param name="owner">The owner of the connection's presences; null if it has none, or one for each topic.</param>
internal sealed class SessionCore(ISessionRules rules, Owner.ConnectionOwner? owner)
{
    public const int ConcurrentChecksMax = 16;

    private const int PendingCallsMax = 4096;

    // A Supabase client can switch users on one connection, and each of them is remembered.
    private const int UsersMax = 16;

    /// <summary>Access ends after this time without an answer, so that a client cannot put off a revocation by raising its epoch.</summary>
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
    private string[] _allUserIds = [];
    private int _pendingCalls;
    private int _runningChecks;
    private bool _isSettled = true;

    public ISessionRules Rules => rules;

    public Owner.ConnectionOwner? Owner => owner;

    /// <summary>The monotonic time of the current input.</summary>
    public TimeSpan Now { get; private set; }

    public int Epoch { get; private set; }

    /// <summary>The epoch of the latest user token. Slots use it to find metadata with fields that came from an older token.</summary>
    public int TokenEpoch { get; private set; }

    /// <summary>Every user that the connection has been authenticated as, unless another has replaced them. Their bans apply.</summary>
    public string[] UserIds { get; private set; } = [];

    public HiddenKeysState HiddenKeys => field ??= new(this);

    /// <summary>Why the session was closed; null while it is open.</summary>
    public Refusal? CloseReason { get; private set; }

    public bool HasLostSocket { get; private set; }

    public bool IsDisconnected { get; private set; }

    /// <summary>How many meta updates were deferred because the node is overloaded.</summary>
    public long ShedUpdates { get; set; }

    public IReadOnlyDictionary<SlotId, Slot> Slots => _slots;

    public Queue<SessionEffect> Effects { get; } = new();

    /// <param name="input">Calls one of the methods from <see cref="Call"/> to <see cref="Disconnect"/>, or one of the slot's.</param>
    /// <param name="slot">The slot that receives the result of an effect.</param>
    public void Handle(Action<SessionCore> input, TimeSpan now, Slot? slot = null)
    {
        Now = now;
        input(this);
        if (slot is not null)
            Advance(slot);
        StartChecks();
        Settle();
    }

    public void Call(SlotId id, SessionCall call)
    {
        if (call.ReplyTo is not null && ++_pendingCalls > PendingCallsMax)
        {
            Reply(call, result: null, TooManyCalls.ToException());
            return;
        }

        if (!_slots.TryGetValue(id, out var slot))
            _slots[id] = slot = new Slot(id, this);
        slot.Enqueue(call);
        Advance(slot);
    }

    /// <summary>The connection has opened, or has a new token.</summary>
    /// <param name="replacesUser">Whether a user ID ends the bans and kicks of the earlier users for this session.</param>
    public void Identify(string? userId, bool replacesUser = false)
    {
        if (userId is not null && _allUserIds.Length == UsersMax && !_allUserIds.Contains(userId))
            Close(TooManyUsers);
        if (userId is not null && CloseReason is null)
        {
            _allUserIds = _allUserIds.Contains(userId) ? _allUserIds : [.. _allUserIds, userId];
            (UserIds, TokenEpoch) = (replacesUser ? [userId] : _allUserIds, Epoch + 1);
            Register(userId);
        }

        RaiseEpoch();
    }

    /// <summary>Closes the session, which is registered under that name, unless the name is that of a replaced user.</summary>
    public void Kick(string name, Refusal reason)
    {
        if (UserIds.Contains(name) || !_allUserIds.Contains(name))
            Close(reason);
    }

    /// <summary>Reloads the hidden keys, checks every subscription again, and revokes those that fail.</summary>
    public void RaiseEpoch()
    {
        if (CloseReason is not null)
            return;

        DiscardAnswers();
        foreach (var slot in _slots.Values)
            slot.Invalidate();

        if (HiddenKeys.IsOverdue)
            OnHiddenKeysLoaded(Epoch, keys: null); // The load has taken longer than OutdatedMax, so it counts as failed.
        else
            HiddenKeys.OnEpochRaised(); // Reloads them, if they were loaded or loading.
        AdvanceAll();
    }

    public void Recheck(SlotId id) => AdvanceAll(slot => (slot.Id == id ? slot : null)?.Invalidate());

    /// <summary>Ends the subscriptions that match, for example after an operator has removed their presence.</summary>
    /// <param name="includesServerTracking">If false, a presence that the server has tracked only loses its feeds.</param>
    public void Revoke(Func<SubscriptionSpec, bool> matches, Refusal reason, bool includesServerTracking = false) =>
        AdvanceAll(slot => slot.RevokeIf(matches, reason, includesServerTracking));

    /// <summary>Requests a reply when every subscription has been checked in the current epoch or, after a disconnect, has ended.</summary>
    public void AwaitSettled(object replyTo) => (_settledWaiters, _isSettled) = ([.. _settledWaiters, replyTo], false);

    /// <param name="keys">Null if the load has failed.</param>
    public void OnHiddenKeysLoaded(int epoch, HiddenKeys? keys, Exception? error = null)
    {
        if (epoch != Epoch)
            return;

        HiddenKeys.OnLoaded(keys);
        _isSettled = false;
        var reason = error is PresenceException known ? Refusal.Of(known) : Refusal.CheckFailed;
        AdvanceAll(keys is null ? slot => slot.OnHiddenKeysFailed(reason) : null);
    }

    /// <summary>A broken socket starts the grace period before presences end. A stateful reconnect can resume the connection.</summary>
    public void SetConnected(bool isConnected)
    {
        if (!isConnected && !IsDisconnected)
        {
            HasLostSocket = true;
            var owners = _slots.Values.Select(slot => slot.Grant?.Spec.Owner).Append(owner);
            foreach (var lost in owners.OfType<Owner.ConnectionOwner>().Distinct())
                Emit(new SessionEffect.StartLeaveGrace(lost));
        }
        else if (isConnected && HasLostSocket && CloseReason is null)
        {
            HasLostSocket = false;
            AdvanceAll(static slot => slot.Enqueue(new ResumeCall())); // Tracks each presence again, in case it has timed out.
        }
    }

    /// <summary>Stops all delivery, rejects further calls and closes the connection. The first reason counts.</summary>
    public void Close(Refusal reason)
    {
        if (CloseReason is null && !IsDisconnected)
            Emit(new SessionEffect.Close(reason));
        CloseReason ??= reason;
        DiscardAnswers();
        AdvanceAll();
    }

    /// <summary>The connection has ended for good. Stops the feeds and starts the leave grace.</summary>
    public void Disconnect()
    {
        if (!IsDisconnected)
            Emit(new SessionEffect.Unregister(_names));
        SetConnected(false);
        IsDisconnected = true;
        Close(Refusal.ConnectionClosed);
    }

    public void Emit(SessionEffect effect) => Effects.Enqueue(effect);

    public Refusal? BanOf(string? topic, string? key) => rules.BanOf(UserIds, topic, key);

    public void Reply(SessionCall call, object? result, Exception? error = null)
    {
        if (call.ReplyTo is null)
            return;

        _pendingCalls--;
        Emit(new SessionEffect.Reply(call.ReplyTo, result, error));
    }

    /// <summary>Rechecks go first, so that a client's calls cannot delay a revocation.</summary>
    public void QueueCheck(Attempt attempt) => _ = attempt.IsRecheck ? _queuedChecks.AddFirst(attempt) : _queuedChecks.AddLast(attempt);

    public void OnCheckEnded() => _runningChecks--;

    /// <summary>Routes the bans, kicks and reauthorizations of a user ID or key to this session.</summary>
    public void Register(string name)
    {
        if (_names.Contains(name))
            return;

        _names = [.. _names, name];
        Emit(new SessionEffect.Register(name));
    }

    private void DiscardAnswers()
    {
        (Epoch, _isSettled) = (Epoch + 1, false);
        Emit(new SessionEffect.CancelWork());
        _queuedChecks.Clear();
    }

    /// <summary>Applies the action to each slot, which then takes every step that needs no further input.</summary>
    private void AdvanceAll(Action<Slot>? action = null)
    {
        foreach (var slot in _slots.Values)
        {
            action?.Invoke(slot);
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
                continue; // The slot has abandoned it while it was queued.

            (attempt.Phase, _runningChecks) = (AttemptPhase.Asking, _runningChecks + 1);
            Emit(new SessionEffect.Authorize(attempt));
        }
    }

    // One recheck can always run, even if slow calls have taken every place.
    private bool MayStart(Attempt attempt) =>
        _runningChecks < ConcurrentChecksMax
        || (attempt.IsRecheck && !_slots.Values.Any(static slot => slot.Attempt is { IsRecheck: true, Phase: AttemptPhase.Asking }));

    private void Settle()
    {
        if (_isSettled)
            return;

        if (CloseReason is null)
        {
            if (HiddenKeys.IsLoading || _slots.Values.Any(static slot => slot.IsOutdated))
                return;

            HiddenKeys.Reveal(); // Stops hiding the previous epoch's keys. Any earlier, they could show in a topic being revoked.
        }

        if (_slots.Values.Any(static slot => slot.IsFinishing))
            return;

        foreach (var waiter in _settledWaiters)
            Emit(new SessionEffect.Reply(waiter, Result: null, Error: null));
        (_settledWaiters, _isSettled) = ([], true);
    }
}
