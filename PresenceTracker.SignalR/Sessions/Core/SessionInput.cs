namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>Everything that can happen to a <see cref="SessionCore"/>.</summary>
internal abstract record SessionInput
{
    public sealed record Called(SlotId Slot, SessionCall Call) : SessionInput;

    /// <summary>The connection has opened, or has a new token. Raises the epoch.</summary>
    public sealed record Identified(string? UserId) : SessionInput;

    /// <summary>A ban or a reauthorization concerns the client. Raises the epoch.</summary>
    public sealed record AccessChanged : SessionInput;

    /// <summary>Requests a reply when every subscription has been checked in the current epoch or, after a disconnect, has ended.</summary>
    public sealed record AwaitSettled(object ReplyTo) : SessionInput;

    public sealed record RecheckRequested(SlotId Slot) : SessionInput;

    /// <summary>Ends the subscriptions that match, for example after an operator has removed their presence.</summary>
    /// <param name="IncludesServerTracking">If false, a presence that the server has tracked only loses its feeds.</param>
    public sealed record Revoked(Func<SubscriptionSpec, bool> Matches, Refusal Reason, bool IncludesServerTracking = false) : SessionInput;

    public sealed record Answered(Attempt Attempt, AuthorizerAnswer Answer) : SessionInput;

    public sealed record Prepared(Attempt Attempt, Preparation Preparation) : SessionInput;

    public sealed record Written(Attempt Attempt, string? Ref) : SessionInput;

    /// <summary>The authorizer has rejected the attempt, or one of its steps has failed.</summary>
    public sealed record Failed(Attempt Attempt, Exception Error) : SessionInput;

    public sealed record HiddenKeysLoaded(int Epoch, HiddenKeys Keys) : SessionInput;

    public sealed record HiddenKeysFailed(int Epoch, Refusal Reason) : SessionInput;

    public sealed record CleanedUp(Slot Slot, Exception? Error) : SessionInput;

    public sealed record TimerFired(Slot Slot) : SessionInput;

    /// <summary>The socket has broken. The connection may resume on another one.</summary>
    public sealed record SocketLost : SessionInput;

    public sealed record SocketReturned : SessionInput;

    /// <summary>The server closes the connection, for example after a kick or when the token expires.</summary>
    public sealed record CloseRequested(Refusal Reason) : SessionInput;

    /// <summary>The connection has ended for good.</summary>
    public sealed record Disconnected : SessionInput;
}
