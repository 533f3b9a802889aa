namespace PresenceTracker.SignalR.Sessions.Inspection;

/// <summary>One client connection as an operator sees it. It has no token, claim or URL.</summary>
/// <param name="Endpoint">Hub, Socket, LongPoll, EventStream or Blazor.</param>
/// <param name="State">connected, reconnecting or closing.</param>
/// <param name="TokenExpiresAt">Null if the connection does not end with a token.</param>
/// <param name="HiddenKeys">The first of the users who appear offline to this connection.</param>
internal sealed record ConnectionRow(
    string Id,
    string Node,
    string Endpoint,
    string State,
    string? UserId,
    DateTimeOffset? TokenExpiresAt,
    long QueuedBytes,
    int HiddenKeyCount,
    IReadOnlyList<string> HiddenKeys,
    int SubscriptionCount,
    IReadOnlyList<SubscriptionRow> Subscriptions
)
{
    private const int SubscriptionsMax = 100;
    private const int HiddenKeysMax = 20;

    public static ConnectionRow Of(ClientSession session)
    {
        var (subscriptions, hidden) = session.Driver.Read(core =>
            (core.Slots.Values.Select(SubscriptionRow.Of).OfType<SubscriptionRow>().ToList(), core.HiddenKeys.Applied)
        );
        var state =
            session.CloseReason is not null ? "closing"
            : session.HasLostSocket ? "reconnecting"
            : "connected";
        return new(
            session.Id,
            session.Tracker.Self.Address,
            $"{session.Kind}",
            state,
            session.Client.Caller.UserId,
            session.Client.Credentials.ExpiresAt,
            session.Outbox.Bytes,
            hidden.Count,
            [.. hidden.Take(HiddenKeysMax)],
            subscriptions.Count,
            [.. subscriptions.Take(SubscriptionsMax)]
        );
    }
}

/// <summary>One subscription (slot) of a connection. It is listed, invisible or untracked if it has a presence, or else watching.</summary>
/// <param name="Kind">Topic, View, Friends or Reader.</param>
/// <param name="Topic">Null for a friends list, and for a view or stream of several topics.</param>
/// <param name="State">listed, invisible, untracked, watching, or pending until the first call has succeeded.</param>
/// <param name="Receives">Whether the client receives presences or messages.</param>
/// <param name="WaitsForAuthorizer">Whether a check is in progress.</param>
/// <param name="Omitted">The number of requested keys or topics that the client may not see.</param>
internal sealed record SubscriptionRow(
    string Kind,
    string? Topic,
    string? Key,
    string State,
    bool Receives,
    bool WaitsForAuthorizer,
    int Omitted
)
{
    /// <summary>The granted subscription or, until then, the requested one. Null if the slot only runs one-off requests.</summary>
    public static SubscriptionSpec? SpecOf(Slot slot) => slot.Grant?.Spec ?? slot.Attempt?.Change.Next;

    public static SubscriptionRow? Of(Slot slot)
    {
        if (SpecOf(slot) is not { } spec)
            return null;

        var state = slot.Grant switch
        {
            null => "pending",
            { Spec.Owner: null } => "watching",
            _ when !slot.Core.Rules.IsListed(spec) => "untracked",
            { Answer.IsInvisible: true } => "invisible",
            _ => "listed",
        };
        var receives = slot.Grant is { Spec.Reads: true, Answer.ReadRefusal: null };
        var waits = slot.Attempt?.Phase is AttemptPhase.Queued or AttemptPhase.Asking or AttemptPhase.Allowed;
        return new($"{slot.Id.Kind}", spec.Topic, spec.Key, state, receives, waits, slot.Grant?.Answer.Omitted.Count ?? 0);
    }
}
