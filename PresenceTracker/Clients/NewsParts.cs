using System.Text;

namespace PresenceTracker.Clients;

/// <summary>Splits a topic's events into parts that each fit in one message.</summary>
internal static class NewsParts
{
    // An address, the numbers of a replica, field tags and lengths, rounded up: see the schema of the wire.
    private const int PresenceOverheadBytes = WireLimits.AddressBytesMax + 128;

    private const int PartBytesMax = WireLimits.MessageBytesMax - 256;

    /// <returns>At least one part, and none without events but where there are none at all.</returns>
    public static IEnumerable<ImmutableArray<PresenceEvent>> Of(IEnumerable<PresenceEvent> events)
    {
        var part = ImmutableArray.CreateBuilder<PresenceEvent>();
        var bytes = 0;
        foreach (var told in events)
        {
            var size = SizeOf(told.Presence) + (told.Previous is null ? 0 : SizeOf(told.Previous));
            if (bytes + size > PartBytesMax)
            {
                yield return part.DrainToImmutable();
                bytes = 0;
            }

            part.Add(told);
            bytes += size;
        }

        yield return part.DrainToImmutable();
    }

    private static int SizeOf(Presence presence) =>
        PresenceOverheadBytes
        + Encoding.UTF8.GetByteCount(presence.Topic)
        + Encoding.UTF8.GetByteCount(presence.Key)
        + Encoding.UTF8.GetByteCount(presence.Owner)
        + presence.Meta.Utf8.Length;
}
