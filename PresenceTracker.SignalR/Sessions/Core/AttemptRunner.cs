namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Takes a change of one subscription (a <see cref="Slot"/>) through four steps: ask the application's authorizer, open the feeds (the
/// streams of presences and messages to the client), write the presence to the tracker, and commit the result as the slot's
/// <see cref="Grant"/> (what is in effect). An attempt is one such run, for a call or to recheck the grant. It belongs to an epoch, which
/// ends when a new token, a ban or a reauthorization outdates the authorizer's answers. A step with nothing to do is skipped. The others
/// are emitted as a <see cref="SessionEffect"/>; the slot receives the result, and then calls <see cref="TryContinue"/>. A method that
/// returns a Boolean returns false if the slot has to wait for another input.
/// A client's meta update that comes too soon is deferred: its call succeeds at once, and a timer later runs the steps for the latest meta,
/// as a <c>DeferredUpdateCall</c>. It is deferred before step 1 if the authorizer was asked too often, and otherwise in place of step 3.
/// </summary>
/// <param name="calls">The slot's calls. The first one is removed when it takes effect or fails.</param>
internal sealed class AttemptRunner(Slot slot, SessionCore core, Queue<SessionCall> calls)
{
    /// <summary>The change in progress, if there is one.</summary>
    public Attempt? Attempt { get; private set; }

    /// <summary>Decides which updates are deferred, and holds them. Null until the current presence is first updated.</summary>
    public UpdateThrottle? Updates { get; set; }

    public bool IsWriting => Attempt?.Phase == AttemptPhase.Writing;

    private Grant? Grant => slot.Grant;

    public bool TryBeginCall()
    {
        if (!calls.TryPeek(out var call))
            return false;

        Change change;
        try
        {
            change = call.Plan(slot);
        }
        catch (PresenceException rejected)
        {
            core.Reply(calls.Dequeue(), result: null, rejected);
            return true;
        }

        if (IsClientUpdate(call, change))
        {
            Updates ??= new(core.Rules.Options.UpdateInterval);
            core.Rules.CountUpdate();
            Updates.OnReceived(core.Now, core.Rules.Shedding);
            if (Updates.IsShed)
                core.ShedUpdates++;

            // If the update is shed, or the authorizer was asked too often, defer it unchecked. But after a rejected meta, check it at
            // once, so that the client gets the error in its reply. Too many such checks count against the connection's rate limit.
            // A room's updates are always checked, because the hub reads its member's meta back, and must be able to trust it.
            if (change.Next!.Room is null && !Updates.WasRejected && (Updates.IsShed || !Updates.TryTakeCheck(core.Now)))
                return Defer(new(change.Next.Meta));
            if (Updates.WasRejected && !Updates.TryTakeCheck(core.Now))
                change = change with { Checks = change.Checks | Checks.Rate };
        }

        Begin(AttemptKind.Call, change, call);
        if (change.AuthorizedMeta is { } authorized)
            Attempt!.Answer = Attempt.Answer with { Meta = authorized };
        return true;
    }

    /// <summary>Step 1: asks the authorizer, unless the change needs no check.</summary>
    public void Begin(AttemptKind kind, Change change, SessionCall? call = null)
    {
        Attempt = new Attempt(slot, kind, call, change, core.Epoch);
        if (change.Checks == Checks.None)
            Attempt.Phase = AttemptPhase.Allowed;
        else
            core.QueueCheck(Attempt);
    }

    public bool TryContinue() =>
        Attempt switch
        {
            { Phase: AttemptPhase.Allowed } => TryPrepare(Attempt),
            { Phase: AttemptPhase.Preparing, Preparation: not null } => Apply(Attempt),
            _ => false,
        };

    /// <summary>Step 2: loads which users to hide from the client, opens new feeds, and reserves room within the presence limits.</summary>
    private bool TryPrepare(Attempt attempt)
    {
        var next = attempt.Change.Next;
        var newList = Grant?.List is null || next?.List != Grant.Spec.List ? next?.List : null;
        var newMessages = next?.Messages != Grant?.Spec.Messages ? next?.Messages : null;
        // Reading needs the list of users to hide from this client. Require starts to load it, and returns false until it is loaded.
        var reads = newList is not null || newMessages is not null || attempt.Call is RequestCall { Reads: true };
        if (reads && !core.HiddenKeys.Require(attempt.Call))
            return false;
        if (!reads && !attempt.NeedsAdmission)
            return Apply(attempt);

        attempt.Phase = AttemptPhase.Preparing;
        core.Emit(new SessionEffect.Prepare(attempt, newList, newMessages));
        return false;
    }

    /// <summary>Step 3: writes the presence, if it changes. The attempt is authorized in the current epoch, and prepared.</summary>
    private bool Apply(Attempt attempt)
    {
        var change = attempt.Change;
        if (IsClientUpdate(attempt.Call, change))
        {
            Updates!.WasRejected = false;
            if (Updates.MustDefer(core.Now) || (Updates.IsShed && change.Next!.Room is not null))
                return Defer(new(change.Next!.Meta, attempt.Answer, attempt.Epoch) { MetaSetAt = change.Next.MetaSetAt });
        }

        // Look for a ban once more: the node knows of one shortly before it notifies the session, which ends the epoch.
        var ban = attempt switch
        {
            { Call: RequestCall { Topic: var topic } } => core.BanOf(topic, key: null),
            { Preparation: not null } => core.BanOf(change.Next!.Topic, change.Next.Key),
            _ => null,
        };
        if (ban is not null)
        {
            slot.OnFailed(attempt, ban.ToException());
        }
        else if (attempt.Call is RequestCall request)
        {
            // A RequestCall reads once or sends one message, without subscribing, so the grant stays as it is.
            Attempt = null;
            core.Reply(calls.Dequeue(), request.Reads ? attempt.Preparation!.Result : attempt.Answer.Result);
        }
        else if (attempt.NeedsWrite)
        {
            attempt.Phase = AttemptPhase.Writing;
            core.Emit(new SessionEffect.Write(attempt));
        }
        else
        {
            Commit(attempt, change.Next?.Owner is null ? null : Grant?.Ref);
        }

        return true;
    }

    /// <summary>Step 4: installs the new grant. <c>Replace</c> ends the feeds and the presence that it no longer has.</summary>
    /// <param name="ref">The id of the presence's current version; null if there is no presence.</param>
    public void Commit(Attempt attempt, string? @ref)
    {
        var (spec, checks, write) = attempt.Change;
        var list = spec?.List is null ? null : attempt.Preparation?.List ?? Grant?.List;
        var messages = spec?.Messages is null ? null : attempt.Preparation?.Messages ?? Grant?.Messages;
        var next = spec is null ? null : new Grant(spec, attempt.Answer, attempt.Epoch, @ref, list, messages);
        slot.Content.Replace(
            next,
            attempt.Kind == AttemptKind.Call ? calls.Dequeue() : null,
            withGrace: write == PresenceWrite.LeaveWithGrace
        );
        Attempt = null;
        if (attempt.Kind != AttemptKind.Call && attempt.Epoch == core.Epoch)
            slot.OnRechecked();

        // A leave or a join drops a deferred update. A Track without checks, as when a lost connection resumes, keeps it.
        if (write == PresenceWrite.Update)
            Updates?.OnPublished(core.Now);
        else if (spec?.Owner is null || (write == PresenceWrite.Track && checks != Checks.None))
            Updates = null;
    }

    private static bool IsClientUpdate(SessionCall? call, Change change) =>
        change.Write == PresenceWrite.Update && call?.ReplyTo is not null;

    private bool Defer(DeferredUpdate update)
    {
        Attempt = null;
        Updates!.Defer(update);
        Updates.Origin = calls.Peek().ReplyTo;
        slot.Timer.StartIfNeeded(Updates);
        core.Reply(calls.Dequeue(), Grant);
        return true;
    }

    /// <summary>Drops the attempt, unless the tracker is already writing its presence. Its call is repeated later.</summary>
    public void Abandon()
    {
        if (Attempt is not null && !IsWriting)
            EndAttempt();
    }

    public void EndAttempt()
    {
        if (Attempt!.Phase == AttemptPhase.Asking)
            core.OnCheckEnded();
        slot.Content.Discard(Attempt.Preparation);
        Attempt = null;
    }
}
