using System.IO.Hashing;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// A hash of the presences that one node has in a room. It ignores metas, which can change all the time. Part of the wire format.
/// </summary>
internal static class MembersDigest
{
    public static ulong Of(TopicView room, NodeId node)
    {
        var sum = 0UL;
        foreach (var presence in room)
        {
            if (presence.Node.Incarnation.ProcessId == node.Incarnation.ProcessId)
                sum = unchecked(sum + StableHash.Of(StableHash.Of(presence.Key), XxHash3.HashToUInt64(presence.OwnerUtf8.Span)));
        }

        return sum;
    }
}
