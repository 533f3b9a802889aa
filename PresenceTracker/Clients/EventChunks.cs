using System.Text;

namespace PresenceTracker.Clients;

/// <summary>Splits a topic's events into parts that each fit in one message.</summary>
internal static class EventChunks
{
    // An upper bound for the node address, replica id, field tags and lengths. See Listed in presence.proto.
    private const int PresenceOverheadBytes = WireLimits.AddressBytesMax + 128;

    private const int PartBytesMax = WireLimits.MessageBytesMax - 256;

    /// <returns>At least one part. A part is empty only if there are no events.</returns>
    public static IEnumerable<(ImmutableArray<PresenceEvent> Events, bool IsLast)> Of(IEnumerable<PresenceEvent> events)
    {
        var part = ImmutableArray.CreateBuilder<PresenceEvent>();
        var bytes = 0;
        foreach (var change in events)
        {
            var size = SizeOf(change.Presence) + (change.Previous is null ? 0 : SizeOf(change.Previous));
            if (bytes + size > PartBytesMax)
            {
                yield return (part.DrainToImmutable(), IsLast: false);
                bytes = 0;
            }

            part.Add(change);
            bytes += size;
        }

        yield return (part.DrainToImmutable(), IsLast: true);
    }

    private static int SizeOf(Presence presence) =>
        PresenceOverheadBytes
        + Encoding.UTF8.GetByteCount(presence.Topic)
        + Encoding.UTF8.GetByteCount(presence.Key)
        + Encoding.UTF8.GetByteCount(presence.Owner)
        + presence.Meta.Utf8.Length;
}
