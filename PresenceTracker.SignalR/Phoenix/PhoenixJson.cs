using System.Buffers;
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
    private const string RefName = "phx_ref";
    private const string PreviousRefName = "phx_ref_prev";
    private const string NodeName = "phx_node";
    private const string SinceName = "phx_since";
    private const string IndexName = "phx_index";

    // Room for the property names phx_ref and phx_ref_prev, with their punctuation.
    private const int RefNamesBytesMax = 40;

    // The key, the ref and the punctuation of a typical presence.
    private const int PresenceOverheadBytes = 64;

    private const int ChunkBytes = 16 * 1024;

    private static readonly SearchValues<byte> WhiteSpace = SearchValues.Create(" \t\r\n"u8);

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
    public static long EstimateBytes(IEnumerable<Presence> presences) =>
        presences.Sum(presence => (long)presence.MetaUtf8.Length + PresenceOverheadBytes);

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
        json.WriteStartArray(MetasName);
        foreach (var presence in presences)
            WriteMeta(json, presence, previous: null, extras);
        EndKey(json, fields);
    }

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
                EndKey(json, format.Fields.GetValueOrDefault(key));
            key = presence.Key;
            json.WriteStartObject(format.EscapesKeys ? PrototypeNames.Escape(key) : key);
            json.WriteStartArray(MetasName);
        }

        WriteMeta(json, presence, previous, format.Extras);
    }

    private static void EndKeys(Utf8JsonWriter json, string? openKey, ListFormat format)
    {
        if (openKey is not null)
            EndKey(json, format.Fields.GetValueOrDefault(openKey));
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

    private static void WriteMeta(Utf8JsonWriter json, Presence presence, Presence? previous, MetaExtras extras)
    {
        var needsOnlyPlainRefs = extras == MetaExtras.None && HasPlainRef(presence) && (previous is null || HasPlainRef(previous));
        if (needsOnlyPlainRefs && IsCompact(presence.MetaUtf8.Span))
        {
            WriteVerbatim(json, presence, previous);
            return;
        }

        json.WriteStartObject();
        using (var meta = JsonDocument.Parse(presence.MetaUtf8))
        {
            foreach (var member in meta.RootElement.EnumerateObject())
            {
                // If the meta has its own phx_node or phx_since, the server's value replaces it.
                var isReplaced =
                    (extras.HasFlag(MetaExtras.Node) && member.NameEquals(NodeName))
                    || (extras.HasFlag(MetaExtras.Since) && member.NameEquals(SinceName));
                if (!isReplaced)
                    member.WriteTo(json);
            }
        }

        json.WriteString(RefName, presence.Ref);
        if (previous is not null)
        {
            json.WriteString(PreviousRefName, previous.Ref);
        }

        if (extras.HasFlag(MetaExtras.Node))
        {
            json.WriteString(NodeName, presence.Node.Address);
        }

        if (extras.HasFlag(MetaExtras.Since) && presence.SinceUnixSeconds > 0)
        {
            json.WriteNumber(SinceName, presence.SinceUnixSeconds);
        }

        json.WriteEndObject();
    }

    /// <summary>Copies the meta's bytes and appends the refs. Parsing each meta would dominate the encoding of a large topic.</summary>
    private static void WriteVerbatim(Utf8JsonWriter json, Presence presence, Presence? previous)
    {
        var members = presence.MetaUtf8.Span[..^1];
        var comma = members.Length == 1 ? [] : ","u8;
        var @ref = presence.RefUtf8.Span;
        var text = ArrayPool<byte>.Shared.Rent(members.Length + @ref.Length + (previous?.RefUtf8.Length ?? 0) + RefNamesBytesMax);
        int length;
        if (previous is null)
            Utf8.TryWrite(text, $"{members}{comma}\"phx_ref\":\"{@ref}\"}}", out length);
        else
            Utf8.TryWrite(text, $"{members}{comma}\"phx_ref\":\"{@ref}\",\"phx_ref_prev\":\"{previous.RefUtf8.Span}\"}}", out length);
        json.WriteRawValue(text.AsSpan(0, length), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(text);
    }

    private static bool HasPlainRef(Presence presence) => WriterOptions.Encoder!.FindFirstCharacterToEncodeUtf8(presence.RefUtf8.Span) < 0;

    /// <summary>Whether the JSON has no escapes and no whitespace between tokens, so that rewriting it would change nothing.</summary>
    private static bool IsCompact(ReadOnlySpan<byte> json)
    {
        if (json.Contains((byte)'\\'))
            return false;

        for (var isInString = false; !json.IsEmpty; isInString = !isInString)
        {
            var end = json.IndexOf((byte)'"');
            if (!isInString && (end < 0 ? json : json[..end]).ContainsAny(WhiteSpace))
                return false;
            json = end < 0 ? [] : json[(end + 1)..];
        }

        return true;
    }
}

/// <summary>How a state or a diff is written for a client.</summary>
/// <param name="Fields">The enricher's fields, which are written next to each key's metas.</param>
/// <param name="EscapesKeys">Whether keys are escaped for Phoenix clients: see <see cref="PrototypeNames.Escape"/>.</param>
internal readonly record struct ListFormat(IReadOnlyDictionary<string, Meta> Fields, MetaExtras Extras, bool EscapesKeys = false);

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
