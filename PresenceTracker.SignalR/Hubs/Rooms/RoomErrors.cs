namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Rewords the rejections that a player can cause without doing anything wrong. A player knows no topics or options.</summary>
internal static class RoomErrors
{
    public static Refusal Closed { get; } = SessionRegistry.Kicked("The room has been closed.");

    /// <returns>Null if the original message suits. Otherwise the log has the details.</returns>
    public static PresenceRefusedException? ForPlayer(PresenceException rejected, string room, RoomLog log)
    {
        var refusal = Refusal.Of(rejected);
        if (refusal is { Code: PresenceErrorCode.Unauthenticated, Message: DefaultRules.NeedsUser or DefaultRules.NeedsUserToJoin })
            return new("Sign in to use this room.", refusal.Code);
        if (refusal is not { Code: PresenceErrorCode.LimitExceeded or PresenceErrorCode.RateLimited, Limit: { } limit })
            return null;

        log.LimitReached(room, limit);
        var message = limit.Option switch
        {
            _ when refusal.Code == PresenceErrorCode.RateLimited => "You are using rooms too quickly. Try again in a moment.",
            nameof(PresenceHubOptions.KeysPerTopicMax) => "This room is full.",
            nameof(PresenceHubOptions.TopicsMax) or nameof(PresenceHubOptions.TopicsPerKeyMax) =>
                "You are in too many rooms. Leave one first.",
            nameof(PresenceHubOptions.ConnectionsPerKeyMax) => "You are in rooms on too many devices. Close one first.",
            _ => "The server cannot open more rooms or admit more members at the moment. Try again later.",
        };
        return new(message, refusal.Code);
    }
}
