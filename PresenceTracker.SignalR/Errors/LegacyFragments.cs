namespace PresenceTracker.SignalR.Errors;

/// <summary>Text that the clients of 0.1 and 0.2 look for in error messages, because they predate error codes. Never change it.</summary>
/// <remarks><c>ErrorCodeTests</c> also pins the text that they look for in the messages of the tracker itself.</remarks>
internal static class LegacyFragments
{
    /// <summary>The connection has no user: the client keeps reconnecting for a new token.</summary>
    public const string NoUser = "'key' is null: give one, or sign in";

    /// <summary>A shard is down: a new token does not help.</summary>
    public const string ShardDown = " of this node stays down";

    /// <summary>The Host's page offers to join again.</summary>
    public const string NotJoined = "has not joined";
}
