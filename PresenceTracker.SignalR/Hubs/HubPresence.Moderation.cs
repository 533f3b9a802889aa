namespace PresenceTracker.SignalR.Hubs;

// Moderation works through any node, for clients of any node and any endpoint. A reason that arrives through a hub can be null.
public sealed partial class HubPresence
{
    /// <summary>
    /// Ends all presences of a key and closes the connections that own them. Also closes every other connection and event stream of the
    /// user whose id is that key, on every node. Clients receive the reason. They can reconnect; use <see cref="BanAsync"/> to prevent
    /// that.
    /// </summary>
    /// <remarks>Prefer <see cref="Tracker.DisconnectAsync"/>, which does the same.</remarks>
    /// <param name="reason">At most 256 bytes.</param>
    /// <returns>The number of presences that ended. Connections without a presence are closed but not counted.</returns>
    /// <exception cref="LimitExceededException">
    /// The key or the reason is too long, or too many calls are waiting for other nodes.
    /// </exception>
    public Task<HoldersResult> DisconnectAsync(string key, string reason = "", CancellationToken cancellationToken = default) =>
        _tracker.DisconnectAsync(key, reason ?? "", cancellationToken);

    /// <summary>
    /// Bans a key from one topic or all topics, on every node, and closes the connections that are present under it. The user whose id is
    /// that key also loses their subscriptions to the banned topics, and cannot read or send in them. A SignalR client with automatic
    /// reconnect reconnects if the ban covers one topic, but not if it covers all topics.
    /// </summary>
    /// <remarks>
    /// Without a <see cref="PresenceTrackerOptions.Store"/>, bans are held in memory and are lost if every node stops. A ban
    /// applies to a key, so it is only effective if your <see cref="IPresenceAuthorizer"/> ties keys to authenticated users, as the default
    /// does. Prefer <see cref="Tracker.BanAsync"/>, which has the same effect.
    /// </remarks>
    /// <param name="time">The duration; greater than zero.</param>
    /// <param name="reason">At most 256 bytes.</param>
    /// <param name="topic">The topic to ban the key from; null for all topics.</param>
    /// <exception cref="LimitExceededException">
    /// The duration is invalid, the reason or the key (at most 249 bytes) is too long, or too many calls are waiting for other nodes.
    /// </exception>
    /// <exception cref="NotStoredException">The ban is in force, but the store has not confirmed it.</exception>
    public Task<HoldersResult> BanAsync(
        string key,
        TimeSpan time,
        string reason = "",
        string? topic = null,
        CancellationToken cancellationToken = default
    ) => _tracker.BanAsync(key, time, reason ?? "", topic, cancellationToken);

    /// <summary>Lifts a ban early.</summary>
    /// <remarks>Prefer <see cref="Tracker.UnbanAsync"/>, which does the same.</remarks>
    /// <param name="topic">The topic that was passed to <see cref="BanAsync"/>.</param>
    /// <exception cref="NotStoredException">The ban is lifted, but the store has not confirmed that.</exception>
    public Task UnbanAsync(string key, string? topic = null, CancellationToken cancellationToken = default) =>
        _tracker.UnbanAsync(key, topic, cancellationToken);

    /// <inheritdoc cref="Tracker.ReauthorizeAsync"/>
    /// <remarks>Prefer <see cref="Tracker.ReauthorizeAsync"/>, which does the same.</remarks>
    public Task<HoldersResult> ReauthorizeAsync(string userId, CancellationToken cancellationToken = default) =>
        _tracker.ReauthorizeAsync(userId, cancellationToken);
}
