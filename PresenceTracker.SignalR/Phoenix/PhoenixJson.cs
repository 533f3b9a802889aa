using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// The JSON that Phoenix's presence clients read: <c>presence_state</c> and <c>presence_diff</c>. Written on one line. Thread-safe.
/// </summary>
internal static class PhoenixJson
{
    /// <summary>Event streams encode a larger state in chunks, as the client reads it.</summary>
    public const int BufferedStateBytesMax = 128 * 1024;

    private const string MetasName = "metas";
    private const string NodeName = "phx_node";
    private const string SinceName = "phx_since";
    private const string IndexName = "phx_index";

    // Room for the names and punctuation of the members that are added to a meta, and the digits of phx_since.
    private const int AddedBytesMax = 96;

    // The key, the ref and the punctuation of a typical presence.
    private const int PresenceOverheadBytes = 64;

    private const int ChunkBytes = 16 * 1024;

    private static readonly JsonEncodedText Metas = JsonEncodedText.Encode(MetasName);

    /// <summary>Writer options that escape only what JSON requires.</summary>
    public static JsonWriterOptions WriterOptions { get; } = new() { Encoder = new PlainJsonEncoder() };

    /// <summary>Writes all presences of a topic: <c>{key: {"metas": [meta]}}</c>.</summary>
    public static void WriteState(Utf8JsonWriter json, TopicView view, ListFormat format)
    {
        json.WriteStartObject();
        string? key = null;
        foreach (var presence in view)
            WriteNext(json, ref key, new PhoenixMeta(presence), format);
        EndKeys(json, key, format);
    }

    /// <summary>Encodes a state piece by piece, so that a slow reader holds one piece. Each is valid until the next is requested.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> StateChunks(TopicView view, ListFormat format)
    {
        var buffer = new ArrayBufferWriter<byte>(ChunkBytes + (ChunkBytes / 2));
        using var json = new Utf8JsonWriter(buffer, WriterOptions);
        json.WriteStartObject();
        string? key = null;
        foreach (var presence in view)
        {
            WriteNext(json, ref key, new PhoenixMeta(presence), format);
            if (buffer.WrittenCount + json.BytesPending < ChunkBytes)
                continue;

            json.Flush();
            yield return buffer.WrittenMemory;
            buffer.ResetWrittenCount();
        }

        EndKeys(json, key, format);
        json.Flush();
        yield return buffer.WrittenMemory;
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
    public static void WriteDiff(Utf8JsonWriter json, PhoenixDiff diff, ListFormat format)
    {
        json.WriteStartObject();
        json.WritePropertyName("joins"u8);
        WriteKeys(json, diff.Joins, format);
        json.WritePropertyName("leaves"u8);
        WriteKeys(json, diff.Leaves, format);
        json.WriteEndObject();
    }

    /// <summary>Writes one member of a state: <c>key: {"metas": [meta]}</c>.</summary>
    /// <param name="fields">The fields to write next to the metas.</param>
    /// <param name="index">The key's position in the sorted topic, for <c>phx_index</c>.</param>
    public static void WriteEntry(Utf8JsonWriter json, string key, KeyPresences presences, MetaExtras extras, Meta? fields, int? index)
    {
        json.WriteStartObject(key);
        if (index is { } position)
            json.WriteNumber(IndexName, position);
        json.WriteStartArray(Metas);
        foreach (var presence in presences)
            WriteMeta(json, presence, previous: null, extras);
        EndKey(json, fields);
    }

    private static long EstimateBytes(Presence presence) => presence.MetaUtf8.Length + PresenceOverheadBytes;

    /// <param name="metas">Must be grouped by key.</param>
    private static void WriteKeys(Utf8JsonWriter json, PhoenixMeta[] metas, ListFormat format)
    {
        json.WriteStartObject();
        string? key = null;
        foreach (var meta in metas)
        {
            WriteNext(json, ref key, meta, format);
        }

        EndKeys(json, key, format);
    }

    /// <param name="key">The key whose object is open; null before the first.</param>
    private static void WriteNext(Utf8JsonWriter json, ref string? key, PhoenixMeta meta, ListFormat format)
    {
        var (presence, previous) = meta;
        if (presence.Key != key)
        {
            if (key is not null)
                EndKey(json, format.FieldsOf(key));
            key = presence.Key;
            json.WriteStartObject(format.EscapesKeys ? PrototypeNames.Escape(key) : key);
            json.WriteStartArray(Metas);
        }

        WriteMeta(json, presence, previous, format.Extras);
    }

    private static void EndKeys(Utf8JsonWriter json, string? openKey, ListFormat format)
    {
        if (openKey is not null)
            EndKey(json, format.FieldsOf(openKey));
        json.WriteEndObject();
    }

    private static void EndKey(Utf8JsonWriter json, Meta? fields)
    {
        json.WriteEndArray();
        if (fields is not null)
        {
            using var members = JsonDocument.Parse(fields.Utf8);
            foreach (var member in members.RootElement.EnumerateObject().Where(member => !member.NameEquals(MetasName)))
            {
                member.WriteTo(json);
            }
        }

        json.WriteEndObject();
    }

    /// <summary>Copies the meta, which is compact, and appends our members. Parsing it would dominate the cost of a list.</summary>
    private static void WriteMeta(Utf8JsonWriter json, Presence presence, Presence? previous, MetaExtras extras)
    {
        var members = extras == MetaExtras.None ? presence.MetaUtf8.Span[..^1] : WithoutReplaced(presence.MetaUtf8.Span, extras)[..^1];
        var @ref = Escaped(presence.RefUtf8.Span);
        var previousRef = previous is null ? [] : Escaped(previous.RefUtf8.Span);
        var node = (extras & MetaExtras.Node) == 0 ? [] : Escaped(Encoding.UTF8.GetBytes(presence.Node.Address));
        var buffer = ArrayPool<byte>.Shared.Rent(members.Length + @ref.Length + previousRef.Length + node.Length + AddedBytesMax);
        var text = new Utf8.TryWriteInterpolatedStringHandler(literalLength: 0, formattedCount: 0, buffer, out _);
        text.AppendFormatted(members);
        text.AppendFormatted(members.Length == 1 ? "\"phx_ref\":\""u8 : ",\"phx_ref\":\""u8);
        text.AppendFormatted(@ref);
        if (previous is not null)
        {
            text.AppendLiteral("\",\"phx_ref_prev\":\"");
            text.AppendFormatted(previousRef);
        }

        if (!node.IsEmpty)
        {
            text.AppendLiteral($"\",\"{NodeName}\":\"");
            text.AppendFormatted(node);
        }

        text.AppendLiteral("\"");
        if ((extras & MetaExtras.Since) != 0 && presence.SinceUnixSeconds > 0)
        {
            text.AppendLiteral($",\"{SinceName}\":");
            text.AppendFormatted(presence.SinceUnixSeconds);
        }

        text.AppendLiteral("}");
        Utf8.TryWrite(buffer, ref text, out var length);
        json.WriteRawValue(buffer.AsSpan(0, length), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>If the meta has its own phx_node or phx_since, the server's value replaces it.</summary>
    private static ReadOnlySpan<byte> WithoutReplaced(ReadOnlySpan<byte> meta, MetaExtras extras)
    {
        if (meta.IndexOf("\"phx_"u8) < 0)
            return meta;

        var kept =
            from member in JsonElement.Parse(meta).EnumerateObject()
            where !(extras.HasFlag(MetaExtras.Node) && member.NameEquals(NodeName))
            where !(extras.HasFlag(MetaExtras.Since) && member.NameEquals(SinceName))
            select member;
        return Encoding.UTF8.GetBytes($"{{{string.Join(',', kept)}}}");
    }

    private static ReadOnlySpan<byte> Escaped(ReadOnlySpan<byte> text) =>
        text.ContainsAny(PlainJsonEncoder.Escaped) ? JsonEncodedText.Encode(text, WriterOptions.Encoder).EncodedUtf8Bytes : text;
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
