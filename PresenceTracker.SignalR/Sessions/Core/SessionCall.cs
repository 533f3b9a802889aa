namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// An operation on one subscription of a client (a <see cref="Slot"/>), which runs its calls in order. A <c>SubscriptionSpec</c> describes
/// a subscription, which includes a presence if <c>Owner</c> is set. <c>slot.Grant</c> holds the one in effect. A call only plans a
/// <c>Change</c>: the next spec, what to ask the application's authorizer, and what to write to the tracker. A plan of just the current
/// spec does nothing. An answer of the authorizer is valid for one <c>Epoch</c>, which a new token, a ban or a reauthorization ends.
/// </summary>
internal closed record SessionCall
{
    /// <summary>Identifies the caller that awaits the reply; null for a call that the session makes itself.</summary>
    public object? ReplyTo { get; set; }

    /// <summary>Describes the change. Called again for each attempt, with the slot's state at that time.</summary>
    /// <exception cref="PresenceException">The call is not valid in this state.</exception>
    public abstract Change Plan(Slot slot);

    /// <summary>Sums a measure over the session's other slots. A slot that is changing counts with the larger of its two states.</summary>
    protected static long SumOfOthers(Slot slot, Func<SubscriptionSpec?, long> measure) =>
        slot.Core.Slots.Values.Sum(other => other == slot ? 0 : Math.Max(measure(other.Grant?.Spec), measure(other.Attempt?.Change.Next)));
}

internal record SubscribeCall(SubscriptionSpec Spec) : SessionCall
{
    /// <summary>The epoch in which another slot was granted the same rights, which saves asking twice.</summary>
    public int? AuthorizedIn { get; init; }

    public override Change Plan(Slot slot)
    {
        // Route the key's bans and kicks to this session. The tracker itself kicks only connections with a presence, which this may lack.
        if (Spec.Key is not null)
            slot.Core.Register(Spec.Key);
        return new(
            Spec,
            AuthorizedIn == slot.Core.Epoch ? Checks.None : Spec.Rights | (Spec.Owner is null ? Checks.None : Checks.Meta),
            Spec.Owner is null ? PresenceWrite.None : PresenceWrite.Track
        );
    }
}

/// <summary>Empties the slot. It is never rate-limited, because each subscription was counted when it began.</summary>
internal sealed record UnsubscribeCall(bool WithGrace = false) : SessionCall
{
    public override Change Plan(Slot slot) => new(Next: null, Write: WithGrace ? PresenceWrite.LeaveWithGrace : PresenceWrite.None);
}

/// <summary>A one-off read or message, which is authorized but leaves the slot as it is. Both functions can run more than once.</summary>
/// <param name="Authorize">Receives the slot's subscription, and returns the result, or throws to reject the request.</param>
/// <param name="Reads">Whether it reads presences, and so must wait for the users who appear offline to the client (hidden keys).</param>
/// <param name="Read">Runs when the hidden keys are current, and replaces the result.</param>
internal sealed record RequestCall(
    string? Topic,
    Func<Grant?, CancellationToken, Task<object?>> Authorize,
    bool Reads = false,
    Func<CancellationToken, Task<object?>>? Read = null
) : SessionCall
{
    public override Change Plan(Slot slot) => new(slot.Grant?.Spec, Checks.Request);
}

/// <summary>Publishes the latest meta update that was held back because it came too soon after the previous one.</summary>
/// <param name="Origin">The reply handle of the client's last update. The authorizer runs in that call's execution context.</param>
internal sealed record DeferredUpdateCall(object? Origin) : SessionCall
{
    public override Change Plan(Slot slot) =>
        slot.DeferredUpdate is var (meta, answer, epoch)
            ? new(
                slot.Grant!.Spec with
                {
                    Meta = meta,
                    MetaSetAt = slot.DeferredUpdate.MetaSetAt,
                },
                epoch == slot.Core.Epoch ? Checks.None : Checks.Meta,
                PresenceWrite.Update
            )
            {
                AuthorizedMeta = answer?.Meta,
            }
            : new(slot.Grant?.Spec);
}

/// <summary>Tracks the presence again, as after SignalR has resumed a lost connection, even if it has timed out meanwhile.</summary>
internal sealed record ResumeCall : SessionCall
{
    public override Change Plan(Slot slot) =>
        slot.Grant?.Spec is { Owner: not null, IsUntracked: false } spec ? new(spec, Write: PresenceWrite.Track) : new(slot.Grant?.Spec);
}

/// <summary>Records that other code has untracked the presence. The event may concern an earlier join, so the tracker is read.</summary>
/// <param name="IsRemoval">Whether a moderator has ended it. A revocation with the reason then follows.</param>
internal sealed record NoteUntrackedCall(bool IsRemoval = false) : SessionCall
{
    public override Change Plan(Slot slot) =>
        slot.Grant?.Spec switch
        {
            // A room's callbacks and group are only for its members.
            { Room: not null } spec => new(IsRemoval || slot.Core.Rules.IsListed(spec) ? spec : null),
            { Owner: not null } spec => new(spec with { IsUntracked = !slot.Core.Rules.IsListed(spec) }),
            var other => new(other),
        };
}
