using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// One try to change a client's subscription (a <see cref="Slot"/>). <see cref="AttemptRunner"/> takes it through the phases of
/// <see cref="AttemptPhase"/>, and commits it as the slot's <see cref="Grant"/>: what the client has, and the answer that allowed it. It is
/// valid for one epoch, which ends when a new token, a ban or a reauthorization outdates the answers of the application's authorizer.
/// </summary>
/// <param name="call">Null unless the kind is <see cref="AttemptKind.Call"/>.</param>
internal sealed class Attempt(Slot slot, AttemptKind kind, SessionCall? call, Change change, int epoch)
{
    public Slot Slot => slot;

    public AttemptKind Kind => kind;

    public SessionCall? Call => call;

    public Change Change => change;

    public int Epoch => epoch;

    public bool IsRecheck => kind == AttemptKind.Recheck;

    public Grant? Before { get; } = slot.Grant;

    public AttemptPhase Phase { get; set; }

    /// <summary>The slot's previous answer, until the authorizer has given a new one.</summary>
    public AuthorizerAnswer Answer { get; set; } = slot.Grant?.Answer ?? AuthorizerAnswer.Empty;

    public Preparation? Preparation { get; set; }

    /// <summary>Set if access was revoked while the tracker call was in progress.</summary>
    public Refusal? Revocation { get; set; }

    public bool ChangesVisibility => Answer.IsInvisible != Before!.Answer.IsInvisible;

    public bool ChangesMeta => !Answer.Meta.Utf8.Span.SequenceEqual(Before!.Answer.Meta.Utf8.Span);

    /// <summary>Whether the presence limits must be checked: for a new presence, or one that a new answer makes visible.</summary>
    public bool NeedsAdmission =>
        change.Write == PresenceWrite.Track || (call is null && NeedsWrite && ChangesVisibility && !Answer.IsInvisible);

    /// <summary>Whether to write to the tracker. Without a call, only if there is a presence and the new answer changes it.</summary>
    public bool NeedsWrite =>
        call is null
            ? change.Next!.Owner is not null && (ChangesVisibility || ChangesMeta)
            : change.Write is PresenceWrite.Track or PresenceWrite.Update;
}

internal enum AttemptKind
{
    Call,

    /// <summary>Asks the authorizer again about a subscription whose answer is outdated.</summary>
    Recheck,

    /// <summary>Asks only about the <see cref="AuthorizerAnswer.Undecided"/> keys of an answer that is still current.</summary>
    Continuation,
}

internal enum AttemptPhase
{
    /// <summary>Waits for other slots, because only a limited number are authorized at once.</summary>
    Queued,
    Asking,

    /// <summary>If the attempt reads, it now waits for the list of users who must appear offline to the client.</summary>
    Allowed,

    /// <summary>Opens its feeds, which send presences or messages to the client, and reserves a place within the presence limits.</summary>
    Preparing,

    /// <summary>Waits for the tracker. This is the only phase that cannot be abandoned.</summary>
    Writing,
}

/// <summary>The plan of an attempt: the subscription to end up with, what to ask the authorizer, and what to tell the tracker.</summary>
/// <param name="Next">Null to leave the slot empty. Its <c>Owner</c> is null if the subscription has no presence.</param>
internal readonly record struct Change(SubscriptionSpec? Next, Checks Checks = Checks.None, PresenceWrite Write = PresenceWrite.None)
{
    /// <summary>The meta to write, if the authorizer has already allowed and completed it.</summary>
    public Meta? AuthorizedMeta { get; init; }
}

internal enum PresenceWrite
{
    None,
    Track,

    /// <summary>Changes the meta or the visibility. Unlike <see cref="Track"/>, it never restores a presence that has ended.</summary>
    Update,

    /// <summary>Ends the previous presence after the leave grace instead of at once.</summary>
    LeaveWithGrace,
}

/// <summary>The result of <see cref="AttemptPhase.Preparing"/>. The session's state machine never calls these handles.</summary>
/// <param name="List">The feed of presences, which is open but sends nothing yet; null if none was requested.</param>
/// <param name="Admission">Reserves the presence's place within the limits until it is tracked.</param>
/// <param name="Result">The data for a call that reads once, without subscribing.</param>
internal sealed record Preparation(ITopicFollower? List, ITopicFollower? Messages, IDisposable? Admission, object? Result = null)
{
    /// <summary>Keeps a room's other newcomers waiting, in the whole cluster, until the presence is tracked.</summary>
    public IDisposable? Seat { get; init; }
}
