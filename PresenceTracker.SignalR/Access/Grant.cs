namespace PresenceTracker.SignalR.Access;

/// <summary>
/// A subscription or presence that a client was allowed to have, with the rights that it requires. The client's session checks it again
/// after a new token or a ban, and revokes it if the check fails.
/// </summary>
/// <param name="RevokeAsync">Ends the subscription, and reports the reason to the client.</param>
internal sealed record Grant(Func<Refusal, Task> RevokeAsync)
{
    /// <summary>Null for a friends list.</summary>
    public string? Topic { get; init; }

    /// <summary>The key under which the client must be allowed to join the topic; null if it only reads.</summary>
    public string? Key { get; init; }

    /// <summary>Whether a client with a <see cref="Key"/> must also be allowed to list the topic. A reader always must.</summary>
    public bool NeedsList { get; init; }

    /// <inheritdoc cref="PresenceCaller.IsServerTracking"/>
    public bool IsServerTracking { get; init; }

    /// <summary>The keys of a friends list.</summary>
    public IReadOnlyCollection<string>? Keys { get; init; }

    /// <summary>Replaces the usual check for a grant that can be partly revoked. If it throws, the whole grant is revoked.</summary>
    public Func<CancellationToken, Task>? RecheckAsync { get; init; }

    /// <summary>
    /// For a presence, asks the authorizer again whether it is invisible, and applies the answer. It runs after each recheck that the
    /// grant passes. If it throws, the grant is revoked.
    /// </summary>
    public Func<CancellationToken, Task>? UpdateVisibilityAsync { get; init; }
}
