namespace PresenceTracker.SignalR.Access;

/// <summary>
/// The exception that rejects a client's request. Throw it from <see cref="IPresenceAuthorizer.StampMetaAsync"/> to reject the metadata
/// that the client sent.
/// </summary>
public sealed class PresenceRefusedException : PresenceException
{
    /// <summary>Rejects the request with the code <see cref="PresenceErrorCode.Forbidden"/>.</summary>
    /// <param name="reason">The message that the client receives.</param>
    public PresenceRefusedException(string reason)
        : this(reason, PresenceErrorCode.Forbidden) { }

    /// <summary>Rejects the request with a specific code.</summary>
    /// <param name="reason">The message that the client receives.</param>
    /// <param name="code">The code that the client receives. It also determines the HTTP status.</param>
    public PresenceRefusedException(string reason, PresenceErrorCode code)
        : base(reason) => Code = code;

    /// <inheritdoc cref="Refusal.Limit"/>
    internal LimitExceededException? Limit { get; init; }
}
