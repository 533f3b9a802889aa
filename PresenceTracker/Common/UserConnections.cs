namespace PresenceTracker;

/// <summary>
/// Placeholder presences that address all connections of a user on a node, including those that are not listed. They travel in the request
/// to disconnect presences, so they need no message of their own. A node that does not know a placeholder finds nothing to end.
/// </summary>
internal static class UserConnections
{
    // These cannot collide with a real owner id, which always contains a colon.
    private const string DisconnectOwner = "user";
    private const string ReauthorizeOwner = "rights";

    /// <summary>Asks the node to close the user's connections.</summary>
    public static Presence ToDisconnect(NodeId node, string userId) => Placeholder(node, userId, DisconnectOwner);

    /// <summary>Asks the node to authorize the user's subscriptions again.</summary>
    public static Presence ToReauthorize(NodeId node, string userId) => Placeholder(node, userId, ReauthorizeOwner);

    public static bool IsDisconnect(PresenceId id) => id.Owner == DisconnectOwner;

    public static bool IsReauthorize(PresenceId id) => id.Owner == ReauthorizeOwner;

    // Only the node, the key and the owner matter. The topic, the restart count (epoch) and the sequence number (dot) are filler.
    private static Presence Placeholder(NodeId node, string userId, string owner) =>
        new(
            new ReplicaId(node, Shard: 0, Epoch: 0),
            dot: 0,
            new PresenceId(ReservedTopics.Bans, userId, owner),
            @ref: "",
            Meta.Empty,
            TimeSpan.Zero
        );
}
