using System.IO.Hashing;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// A hash of the presences that one node has in a room. It changes with each entry, including one that only brings a new name. It ignores
/// updates, which can come all the time. Part of the wire format.
/// </summary>
internal static class MembersDigest
{
    public static ulong Of(TopicView room, NodeId node)
    {
        var sum = 0UL;
        foreach (var presence in room)
        {
            if (presence.Node.Incarnation.ProcessId != node.Incarnation.ProcessId)
                continue;

            var entry = XxHash3.HashToUInt64(presence.OwnerUtf8.Span, seed: presence.Place.AdmittedAt);
            sum = unchecked(sum + StableHash.Of(StableHash.Of(presence.Key), entry));
        }

        return sum;
    }
}
