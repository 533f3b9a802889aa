using System.Globalization;
using System.Text;
using System.Text.Json;

namespace PresenceTracker.SignalR.Phoenix;

/// <summary>
/// Writes presences in Phoenix's format, <c>{key: {"metas": [meta]}}</c>. Metas and an enricher's fields are compact JSON already, so it
/// only copies bytes. <see cref="Utf8JsonWriter"/> takes three times as long for that.
/// </summary>
internal struct PresenceWriter(SegmentBuffer output, ListFormat format)
{
    private const int DigitsMax = 20;

    // The key whose object is open.
    private string? _key;

    /// <summary>Adds a presence to the list, which the first call starts. The presences must be grouped by key.</summary>
    /// <param name="previous">The version that an update replaces.</param>
    public void Add(Presence presence, Presence? previous = null)
    {
        if (presence.Key == _key)
            output.Append(","u8);
        else
            StartEntry(presence.Key);
        WriteMeta(presence, previous);
    }

    /// <summary>Ends the list. A further one can follow.</summary>
    public void End()
    {
        if (_key is not null)
            EndEntry(format.FieldsOf(_key));
        output.Append(_key is null ? "{}"u8 : "}"u8);
        _key = null;
    }

    /// <summary>Writes the value of one key alone, <c>{"metas": [meta]}</c>.</summary>
    /// <param name="fields">The fields to write next to the metas.</param>
    /// <param name="index">The key's position in the sorted topic, for <c>phx_index</c>.</param>
    public readonly void WriteEntry(KeyPresences presences, Meta? fields, int? index)
    {
        output.Append("{"u8);
        if (index is { } position)
        {
            output.Append("\"phx_index\":"u8);
            WriteNumber(position);
            output.Append(","u8);
        }

        output.Append("\"metas\":["u8);
        for (var i = 0; i < presences.Count; i++)
        {
            if (i > 0)
                output.Append(","u8);
            WriteMeta(presences[i], previous: null);
        }

        EndEntry(fields);
    }

    private static ReadOnlySpan<byte> Escaped(ReadOnlySpan<byte> text) =>
        text.ContainsAny(PlainJsonEncoder.Escaped)
            ? JsonEncodedText.Encode(text, PhoenixJson.WriterOptions.Encoder).EncodedUtf8Bytes
            : text;

    /// <summary>Returns a compact object without a member that we write ourselves.</summary>
    /// <param name="quotedName">The name in quotes, which compact JSON can spell in only one way.</param>
    private static ReadOnlySpan<byte> Without(ReadOnlySpan<byte> json, ReadOnlySpan<byte> quotedName)
    {
        if (json.IndexOf(quotedName) < 0)
            return json;

        var name = Encoding.UTF8.GetString(quotedName[1..^1]);
        var kept = JsonElement.Parse(json).EnumerateObject().Where(member => !member.NameEquals(name));
        return Encoding.UTF8.GetBytes($"{{{string.Join(',', kept)}}}");
    }

    private void StartEntry(string key)
    {
        if (_key is null)
        {
            output.Append("{\""u8);
        }
        else
        {
            EndEntry(format.FieldsOf(_key));
            output.Append(",\""u8);
        }

        _key = key;
        WriteText(format.EscapesKeys ? PrototypeNames.Escape(key) : key);
        output.Append("\":{\"metas\":["u8);
    }

    private readonly void EndEntry(Meta? fields)
    {
        if (fields is not null && Without(fields.Utf8.Span, "\"metas\""u8) is [_, .. { Length: > 1 } members])
        {
            output.Append("],"u8);
            output.Append(members);
        }
        else
        {
            output.Append("]}"u8);
        }
    }

    private readonly void WriteMeta(Presence presence, Presence? previous)
    {
        var meta = presence.MetaSpan;
        if (format.Extras != MetaExtras.None)
            meta = WithoutExtras(meta);
        output.Append(meta[..^1]);
        if (meta.Length > "{}".Length)
            output.Append(",\"phx_ref\":\""u8);
        else
            output.Append("\"phx_ref\":\""u8);
        output.Append(Escaped(presence.RefSpan));
        if (previous is null && format.Extras == MetaExtras.None)
            output.Append("\"}"u8);
        else
            EndWithExtras(presence, previous);
    }

    private readonly ReadOnlySpan<byte> WithoutExtras(ReadOnlySpan<byte> meta)
    {
        meta = (format.Extras & MetaExtras.Node) != 0 ? Without(meta, "\"phx_node\""u8) : meta;
        return (format.Extras & MetaExtras.Since) != 0 ? Without(meta, "\"phx_since\""u8) : meta;
    }

    /// <summary>Continues after the text of <c>phx_ref</c>.</summary>
    private readonly void EndWithExtras(Presence presence, Presence? previous)
    {
        if (previous is not null)
        {
            output.Append("\",\"phx_ref_prev\":\""u8);
            output.Append(Escaped(previous.RefSpan));
        }

        if ((format.Extras & MetaExtras.Node) != 0)
        {
            output.Append("\",\"phx_node\":\""u8);
            WriteText(presence.Node.Address);
        }

        output.Append("\""u8);
        if ((format.Extras & MetaExtras.Since) != 0 && presence.SinceUnixSeconds > 0)
        {
            output.Append(",\"phx_since\":"u8);
            WriteNumber(presence.SinceUnixSeconds);
        }

        output.Append("}"u8);
    }

    /// <summary>Writes the content of a JSON string.</summary>
    private readonly void WriteText(string text)
    {
        var target = output.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length));
        var utf8 = target[..Encoding.UTF8.GetBytes(text, target)];
        if (utf8.ContainsAny(PlainJsonEncoder.Escaped))
            output.Append(Escaped(utf8));
        else
            output.Advance(utf8.Length);
    }

    private readonly void WriteNumber(long number)
    {
        number.TryFormat(output.GetSpan(DigitsMax), out var length, provider: CultureInfo.InvariantCulture);
        output.Advance(length);
    }
}
