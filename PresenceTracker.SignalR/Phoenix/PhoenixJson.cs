using System.Collections.ObjectModel;
using System.Text.Json;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// The JSON that Phoenix's presence clients read: <c>presence_state</c> and <c>presence_diff</c>. Written on one line. Thread-safe.
/// </summary>
internal static class PhoenixJson
{
    /// <summary>Event streams encode a larger state in chunks, as the client reads it.</summary>
    public const int BufferedStateBytesMax = 128 * 1024;

    // The key, the ref and the punctuation of a typical presence.
    private const int PresenceOverheadBytes = 64;

    // A chunk ends with the presence that exceeds this size, and then usually fits into a pooled array of 16 KB.
    private const int ChunkBytes = 15 * 1024;

    // Taken while it is in use, so that a write that throws leaves no text behind.
    [ThreadStatic]
    private static SegmentBuffer? _cached;

    /// <summary>Writer options that escape only what JSON requires.</summary>
    public static JsonWriterOptions WriterOptions { get; } = new() { Encoder = new PlainJsonEncoder() };

    /// <summary>Encodes all presences of a topic: <c>{key: {"metas": [meta]}}</c>.</summary>
    public static byte[] State(TopicView view, ListFormat format)
    {
        var buffer = RentBuffer();
        var writer = new PresenceWriter(buffer, format);
        foreach (var presence in view)
            writer.Add(presence);
        writer.End();
        return TakeAndReturn(buffer);
    }

    /// <summary>Encodes a state piece by piece, so that a slow reader holds one piece. Each is valid until the next is requested.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> StateChunks(TopicView view, ListFormat format)
    {
        var buffer = new SegmentBuffer(ChunkBytes + (ChunkBytes / 2));
        var writer = new PresenceWriter(buffer, format);
        foreach (var presence in view)
        {
            writer.Add(presence);
            if (buffer.Length >= ChunkBytes)
                yield return buffer.Drain();
        }

        writer.End();
        yield return buffer.Drain();
    }

    /// <summary>The approximate size of these presences as JSON, without enrichment.</summary>
    public static long EstimateBytes(IEnumerable<Presence> presences) => presences.Sum(EstimateBytes);

    /// <summary>Whether the approximate size of a topic exceeds a limit. It reads only as many presences as it needs.</summary>
    public static bool IsLarger(TopicView view, long bytes)
    {
        foreach (var presence in view)
        {
            if ((bytes -= EstimateBytes(presence)) < 0)
                return true;
        }

        return false;
    }

    /// <summary>What changed: <c>{"joins": state, "leaves": state}</c>, both always present.</summary>
    public static byte[] Diff(PhoenixDiff diff, ListFormat format)
    {
        var buffer = RentBuffer();
        var writer = new PresenceWriter(buffer, format);
        WriteList("{\"joins\":"u8, diff.Joins);
        WriteList(",\"leaves\":"u8, diff.Leaves);
        buffer.Append("}"u8);
        return TakeAndReturn(buffer);

        void WriteList(ReadOnlySpan<byte> start, PhoenixMeta[] metas)
        {
            buffer.Append(start);
            foreach (var (presence, previous) in metas)
                writer.Add(presence, previous);
            writer.End();
        }
    }

    /// <summary>Writes one member of a state: <c>key: {"metas": [meta]}</c>.</summary>
    /// <param name="fields">The fields to write next to the metas.</param>
    /// <param name="index">The key's position in the sorted topic, for <c>phx_index</c>.</param>
    public static void WriteEntry(Utf8JsonWriter json, string key, KeyPresences presences, MetaExtras extras, Meta? fields, int? index)
    {
        var buffer = RentBuffer();
        new PresenceWriter(buffer, new(ReadOnlyDictionary<string, Meta>.Empty, extras)).WriteEntry(presences, fields, index);
        json.WritePropertyName(key);
        json.WriteRawValue(buffer.Drain().Span, skipInputValidation: true);
        _cached = buffer;
    }

    private static long EstimateBytes(Presence presence) => presence.MetaUtf8.Length + PresenceOverheadBytes;

    private static SegmentBuffer RentBuffer() => Interlocked.Exchange(ref _cached, null) ?? new();

    private static byte[] TakeAndReturn(SegmentBuffer buffer)
    {
        var text = buffer.Take();
        _cached = buffer;
        return text;
    }
}

/// <summary>How a state or a diff is written for a client.</summary>
/// <param name="Fields">The enricher's fields, which are written next to each key's metas.</param>
/// <param name="EscapesKeys">Whether keys are escaped for Phoenix clients: see <see cref="PrototypeNames.Escape"/>.</param>
internal readonly record struct ListFormat(IReadOnlyDictionary<string, Meta> Fields, MetaExtras Extras, bool EscapesKeys = false)
{
    public Meta? FieldsOf(string key) => Fields.Count == 0 ? null : Fields.GetValueOrDefault(key);
}

/// <summary>Optional fields that a client can request next to the <c>phx_ref</c> of each meta.</summary>
[Flags]
internal enum MetaExtras
{
    None = 0,

    /// <summary><c>phx_node</c>: the address of the node that tracks the presence, for diagnostics.</summary>
    Node = 1,

    /// <summary><c>phx_since</c>: when the presence was first listed, in Unix seconds.</summary>
    Since = 2,
}
