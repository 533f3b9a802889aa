namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>What a room of an application's hub adds to a join. The state machine never calls it; its effects do.</summary>
internal interface IRoomRules
{
    /// <summary>Checks a meta that the authorizer has allowed and completed.</summary>
    /// <exception cref="PresenceException">The room could not list a member with this meta.</exception>
    void CheckMeta(Meta meta);

    /// <returns>Null for the configured leave grace.</returns>
    TimeSpan? LeaveGraceOf(SubscriptionSpec spec);

    /// <summary>Called just before the attempt's presence is tracked or updated.</summary>
    /// <returns>The meta to write.</returns>
    Meta OnWriting(Attempt attempt);
}
