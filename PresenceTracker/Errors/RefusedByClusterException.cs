namespace PresenceTracker.Errors;

/// <summary>
/// Thrown when a node rejects a request from a <see cref="PresenceClient"/>, for example because the node has lower limits than the client,
/// the key is banned, or the token is wrong. Nothing was changed.
/// </summary>
public sealed class RefusedByClusterException(string reason) : PresenceException($"The cluster rejected the call: {reason}")
{
    /// <summary>The gateway's answer to a missing or wrong cluster token. Clients compare it, so it must not change.</summary>
    internal const string TokenRequired =
        "The gateway requires the cluster's token. Set PresenceClientOptions.Token to the nodes' presence.token.";

    /// <summary>The error message from the node that rejected the request.</summary>
    public string Reason { get; } = reason;

    // The gateway's protocol has no error codes, so the code is derived from the node's text.
    private protected override PresenceErrorCode DefaultCode =>
        Reason == TokenRequired ? PresenceErrorCode.Unauthenticated
        : Reason.StartsWith("banned ", StringComparison.Ordinal) ? PresenceErrorCode.Banned
        : PresenceErrorCode.LimitExceeded;
}
