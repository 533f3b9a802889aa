using System.Buffers.Binary;
using System.Buffers.Text;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// Identifies, in 12 bytes, a join or leave that was sent to a webhook or handler. A stopping node publishes its latest fingerprints, so
/// that the other sending nodes (reporters) can find the events that they have missed. The hashes are part of the wire contract.
/// </summary>
/// <param name="Key">The hash of the topic in the upper half, and that of the key in the lower half.</param>
/// <param name="Event">The hash of the presence's ref (version id), followed by the three flag bits that are declared below.</param>
internal readonly record struct ReportFingerprint(ulong Key, uint Event)
{
    private const int Bytes = sizeof(ulong) + sizeof(uint);
    private const uint PredatesBit = 4;
    private const uint LeaveBit = 2;
    private const uint OfflineBit = 1;

    public uint Topic => (uint)(Key >> 32);

    /// <summary>False if the event was the key's last leave from the topic, as its reporter saw it.</summary>
    public bool IsOnline => (Event & OfflineBit) == 0;

    /// <summary>Whether the newest reporter may rightly lack the event: it joined afterwards, or the presence's node has ended.</summary>
    public bool MayPredateReporter
    {
        get => (Event & PredatesBit) != 0;
        init => Event = value ? Event | PredatesBit : Event & ~PredatesBit;
    }

    public static uint HashOf(string text) => (uint)StableHash.Of(text);

    public static ulong KeyOf(Presence presence) => ((ulong)HashOf(presence.Topic) << 32) | HashOf(presence.Key);

    public static ReportFingerprint Of(KeyEvent report)
    {
        var flags = report.IsLeave ? LeaveBit | (report.ChangesKey ? OfflineBit : 0) : 0;
        return new ReportFingerprint(KeyOf(report.Presence), (HashOf(report.Presence.Ref) << 3) | flags);
    }

    public static string Encode(IReadOnlyList<ReportFingerprint> reports)
    {
        var bytes = new byte[reports.Count * Bytes];
        for (var index = 0; index < reports.Count; index++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(index * Bytes), reports[index].Key);
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan((index * Bytes) + sizeof(ulong)), reports[index].Event);
        }

        return Base64Url.EncodeToString(bytes);
    }

    /// <returns>No fingerprints if the text is missing or malformed.</returns>
    public static IEnumerable<ReportFingerprint> Decode(string? text)
    {
        if (!Base64Url.IsValid(text, out var length) || length % Bytes != 0)
            return [];

        return from bytes in Base64Url.DecodeFromChars(text).Chunk(Bytes)
            select new ReportFingerprint(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(sizeof(ulong)))
            );
    }
}
