namespace PresenceTracker;

/// <summary>
/// Encodes commands for all connections of a user on a node (reauthorize, sign out) as placeholder presences, whose key is the
/// user id and whose owner id names the command. They are never tracked: they travel in the request that asks a node to disconnect a list
/// of presences, so they need no message of their own.
/// </summary>
internal static class UserConnections
{
    // These cannot collide with a real owner id, which always contains a colon.
    private const string ReauthorizeOwner = "rights";
    private const string SignOutPrefix = "out-";

    /// <summary>Returns the placeholder that asks the node to authorize the user's subscriptions again.</summary>
    public static Presence ToReauthorize(NodeId node, string userId) => Placeholder(node, userId, ReauthorizeOwner);

    /// <summary>Returns the placeholder that asks the node to close the connections of one sign-in of the user.</summary>
    /// <param name="signInId">At most 32 ASCII characters, without a colon.</param>
    public static Presence ToSignOut(NodeId node, string userId, string signInId) => Placeholder(node, userId, SignOutPrefix + signInId);

    /// <returns>Null if this is not a request to sign out.</returns>
    public static string? SignInIdOf(PresenceId id) =>
        id.Owner.StartsWith(SignOutPrefix, StringComparison.Ordinal) && !id.Owner.Contains(':') ? id.Owner[SignOutPrefix.Length..] : null;

    public static bool IsReauthorize(PresenceId id) => id.Owner == ReauthorizeOwner;

    // Only the node, the key and the owner matter. The topic, the restart count (epoch) and the sequence number (dot) are filler.
    private static Presence Placeholder(NodeId node, string userId, string owner)
    {
        var id = new PresenceId(ReservedTopics.Bans, userId, owner);
        return new Presence(new ReplicaId(node, Shard: 0, Epoch: 0), dot: 0, id, @ref: "", Meta.Empty, TimeSpan.Zero);
    }
}
