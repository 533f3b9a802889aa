using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Errors;

/// <summary>Converts a shard's failures to public exceptions.</summary>
internal static class RequestFaults
{
    /// <summary>
    /// The exception for the caller. Null if the node has stopped, because the node then fails the calls itself, with the reason.
    /// </summary>
    public static PresenceException? ToException(this RequestFault fault) =>
        fault switch
        {
            RequestFault.Crashed(var shard, var cause) => new ShardUnavailableException(shard, cause),
            RequestFault.StaysDown(var shard) => new ShardUnavailableException(shard, cause: null),
            RequestFault.QueueFull(var max) => TooManyWaiting(max, "a restarting shard"),
            _ => null,
        };

    public static LimitExceededException TooManyWaiting(int max, string awaited) =>
        new("waiting-writes", $"more than {max} at one time", $"at most {max} waiting for {awaited}", LimitExceededException.CallLater)
        {
            IsTemporary = true,
        };
}
