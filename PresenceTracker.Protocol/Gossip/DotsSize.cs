using System.Text;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Gossip;

/// <summary>Estimates an upper bound on the wire size of a replication message. Flow control needs only the order of magnitude.</summary>
internal static class DotsSize
{
    // The envelope, the range, the incarnation and the message's own number.
    private const int HeaderBytes = 96;

    public static int Of(Dots dots)
    {
        var bytes = HeaderBytes + Encoding.UTF8.GetByteCount(dots.Replica.Node.Address);
        foreach (var entry in dots.Entries)
        {
            bytes += entry.EncodedBytesMax;
        }

        foreach (var removal in dots.IsDelta ? dots.Removals : [])
        {
            bytes += removal.EncodedBytes;
        }

        return bytes;
    }
}
