using System.Text;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>Estimates an upper bound on the wire size of a replication message. Flow control needs only the order of magnitude.</summary>
internal static class ChangesSize
{
    // The envelope, the range, the incarnation and the message's own number.
    private const int HeaderBytes = 96;

    public static int Of(ReplicaChanges changes)
    {
        var bytes = HeaderBytes + Encoding.UTF8.GetByteCount(changes.Replica.Node.Address);
        foreach (var entry in changes.Entries)
        {
            bytes += entry.EncodedBytesMax;
        }

        foreach (var removal in changes.IsDelta ? changes.Removals : [])
        {
            bytes += removal.EncodedBytes;
        }

        return bytes;
    }
}
