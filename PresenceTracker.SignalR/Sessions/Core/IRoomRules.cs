using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>What a room of an application's hub adds to a join. The state machine never calls it; its effects do.</summary>
internal interface IRoomRules
{
    /// <summary>Checks a meta that the authorizer has allowed and completed.</summary>
    /// <exception cref="PresenceException">The room could not list a member with this meta.</exception>
    void CheckMeta(Meta meta);

    /// <returns>Null for the configured leave grace.</returns>
    TimeSpan? LeaveGraceOf(ClientSession session, SubscriptionSpec spec);

    /// <summary>Runs the room's admission rule for an attempt that tracks a presence, or makes it visible.</summary>
    /// <param name="opened">The list feed that the attempt has opened, if any.</param>
    /// <returns>Keeps other newcomers waiting until it is disposed; null if the room has no rule.</returns>
    /// <exception cref="PresenceException">The rule has rejected the attempt.</exception>
    ValueTask<IDisposable?> AdmitAsync(ClientSession session, Attempt attempt, ITopicFollower? opened, CancellationToken token);

    /// <summary>Called just before the attempt's presence is tracked or updated.</summary>
    /// <returns>The place to write with it.</returns>
    RoomPlace OnWriting(Attempt attempt);

    /// <summary>Notifies the application that the server has ended the connection's membership.</summary>
    Task ReportRemovedAsync(ClientSession session, string topic, Refusal reason);
}
