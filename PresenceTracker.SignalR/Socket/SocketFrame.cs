using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// A frame from a Phoenix or Supabase client: a JSON object (version 1), a JSON array (version 2), or binary. Parsing has four outcomes.
/// A valid frame is handled. One with an <see cref="Error"/> is rejected, but has enough for an error reply. One that is
/// <see cref="IsUnreadable"/> cannot be answered, and is ignored. For null, which only <see cref="Parse"/> returns, the connection closes.
/// Refs are ids that the client chooses. They are kept as raw JSON, because some clients send numbers and expect numbers in the reply.
/// </summary>
/// <param name="JoinRef">The ref of the join that the frame belongs to; null means the current join.</param>
/// <param name="Ref">Correlates the reply with this frame; null if the client sent none.</param>
internal readonly record struct SocketFrame(string? JoinRef, string? Ref, string Topic, string Event, JsonElement Payload)
{
    // The first byte of a binary frame.
    private const byte PhoenixPush = 0;
    private const byte SupabaseBroadcast = 3;

    public const string PersistUnsupported = "persist is not supported: this server does not store messages. Remove it from the broadcast.";

    // The 32 levels of a meta, plus up to three levels of envelope.
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 35, AllowDuplicateProperties = false };

    private static readonly JsonDocumentOptions AnyDepth = new() { MaxDepth = SocketConnection.FrameBytesMax };

    private static readonly SearchValues<byte> LiteralEnds = SearchValues.Create(" \t\r\n,:[]{}\""u8);

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static SocketFrame Unreadable => new() { IsUnreadable = true };

    private static Refusal TooLong =>
        new(PresenceErrorCode.TooLarge, $"The frame exceeds the limit of {SocketConnection.FrameBytesMax} bytes.");

    private static Refusal InvalidPayload =>
        Refusal.Invalid("The payload has a duplicate JSON property, or a meta nested more than 32 levels deep.");

    public bool IsUnreadable { get; private init; }

    public Refusal? Error { get; private init; }

    /// <summary>Whether <see cref="Error"/> names a Supabase feature that this server does not support.</summary>
    public bool IsUnsupported { get; private init; }

    /// <summary>Whether it is a message or an update. Supabase's <c>presence</c> is neither: pages track after each rejoin.</summary>
    public bool IsUserSend =>
        !IsUnreadable
        && (
            Event == "presence_update"
            || !(ChannelMessages.IsReserved(Event) || Event.ToLowerInvariant() is "heartbeat" or "access_token" or "presence")
        );

    /// <returns>Null if it is not a frame of this version.</returns>
    public static SocketFrame? Parse(ReadOnlySpan<byte> utf8, SocketVersion version)
    {
        // The parser accepts invalid UTF-8, and would only fail later when a string is read.
        if (!Utf8.IsValid(utf8) || HasInvalidLiteral(utf8))
        {
            return null;
        }

        try
        {
            return From(JsonElement.Parse(utf8, Options), version);
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            // The duplicate check throws InvalidOperationException for a property name with an unpaired surrogate.
            return WithoutPayload(utf8, version);
        }
    }

    /// <summary>Rejects a Supabase JSON broadcast with <c>persist</c> beside its payload, which asks the server to store it.</summary>
    public SocketFrame WithErrorIfPersistRequested() =>
        Event == "broadcast" && Member(Payload, "payload") is not null && AsksToPersist(Payload) ? AsUnsupported(PersistUnsupported) : this;

    /// <summary>
    /// Reads the refs, topic and event from the beginning of an oversized frame, for the error reply. A version 1 frame has its ref after
    /// the payload, so it counts as unreadable.
    /// </summary>
    public static SocketFrame FromTruncated(ReadOnlySpan<byte> utf8)
    {
        if (HasInvalidLiteral(utf8))
            return Unreadable;

        var json = new Utf8JsonReader(utf8, isFinalBlock: false, state: default);
        try
        {
            if (!json.Read() || json.TokenType != JsonTokenType.StartArray)
                return Unreadable;

            var (joinRef, @ref) = (ReadRef(ref json), ReadRef(ref json));
            return json.Read() && json.GetString() is { } topic && json.Read() && json.GetString() is { } name
                ? new SocketFrame(joinRef, @ref, topic, name, Payload: default) { Error = TooLong }
                : Unreadable;
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            return Unreadable;
        }
    }

    /// <summary>
    /// Parses a Supabase broadcast, or a Phoenix push with a binary payload. Such a push is not supported, so its result has only the refs
    /// and topic that an error reply needs.
    /// </summary>
    /// <param name="isTruncated">Whether this is only the beginning of an oversized frame.</param>
    public static SocketFrame FromBinary(ReadOnlySpan<byte> frame, bool isTruncated)
    {
        // Header bytes: the kind, then the lengths of join_ref, ref, topic and event. Supabase adds metadata length and payload encoding.
        var start = frame switch
        {
            [PhoenixPush, ..] => 5,
            [SupabaseBroadcast, ..] => 7,
            _ => int.MaxValue,
        };
        if (start > frame.Length || frame.Length - start < frame[1] + frame[2] + frame[3])
        {
            return Unreadable;
        }

        var rest = frame[start..];
        try
        {
            var joinRef = RefOf(Take(ref rest, frame[1]));
            var @ref = RefOf(Take(ref rest, frame[2]));
            var topic = StrictUtf8.GetString(Take(ref rest, frame[3]));
            var read = new SocketFrame(joinRef, @ref, topic, frame[0] == PhoenixPush ? "" : "broadcast", Payload: default);
            if (isTruncated)
                return read with { Error = TooLong };

            return frame[0] == PhoenixPush ? read : read.WithBroadcast(frame, rest);
        }
        catch (Exception unreadable) when (unreadable is DecoderFallbackException or JsonException or InvalidOperationException)
        {
            return Unreadable;
        }
    }

    /// <returns>Null if the member is missing, or the value is not an object.</returns>
    public static JsonElement? Member(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) ? value : null;

    /// <summary>Converts a binary broadcast to the JSON that older clients send: <c>{"event", "payload"}</c>.</summary>
    /// <param name="rest">The event name, the metadata and the payload.</param>
    /// <exception cref="JsonException">The broadcast is malformed.</exception>
    private SocketFrame WithBroadcast(ReadOnlySpan<byte> header, ReadOnlySpan<byte> rest)
    {
        const byte Json = 1;
        if (rest.Length < header[4] + header[5])
            throw new JsonException("The frame is truncated.");
        if (header[6] != Json)
            return AsUnsupported("Binary payloads are not supported. Send JSON instead, for example with the bytes in Base64.");

        var name = Take(ref rest, header[4]);
        var metadata = Take(ref rest, header[5]);
        if (metadata.StartsWith("{"u8) && AsksToPersist(JsonElement.Parse(metadata)))
            return AsUnsupported(PersistUnsupported);

        var start = Encoding.UTF8.GetBytes($"{{\"event\":\"{JsonEncodedText.Encode(StrictUtf8.GetString(name))}\",\"payload\":");
        if (!Utf8.IsValid(rest) || HasInvalidLiteral(rest))
            throw new JsonException("not JSON");

        var payload = JsonElement.Parse([.. start, .. rest, (byte)'}'], Options);
        return this with { Payload = payload };
    }

    private SocketFrame AsUnsupported(string reason) => this with { Error = Refusal.Invalid(reason), IsUnsupported = true };

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> rest, int length)
    {
        var taken = rest[..length];
        rest = rest[length..];
        return taken;
    }

    public static bool AsksToPersist(JsonElement json) =>
        Member(json, "persist") is { ValueKind: not (JsonValueKind.False or JsonValueKind.Null) };

    /// <summary>
    /// Whether the text has an unquoted token that is not valid JSON. The parser detects this too, but copies the remaining text into its
    /// exception several times, which allocates 500 KB for a 64 KB frame.
    /// </summary>
    private static bool HasInvalidLiteral(ReadOnlySpan<byte> utf8)
    {
        while (!utf8.IsEmpty)
        {
            var length = utf8.IndexOfAny(LiteralEnds);
            if (IsInvalidLiteral(length < 0 ? utf8 : utf8[..length], isTruncated: length < 0))
                return true;
            if (length < 0)
                return false;
            utf8 = utf8[length] == '"' ? SkipString(utf8[(length + 1)..]) : utf8[(length + 1)..];
        }

        return false;
    }

    /// <param name="isTruncated">Whether the input ends here, so that the literal may be incomplete.</param>
    private static bool IsInvalidLiteral(ReadOnlySpan<byte> literal, bool isTruncated)
    {
        if (literal.IsEmpty || literal[0] is (byte)'-' or (>= (byte)'0' and <= (byte)'9'))
            return false;
        return isTruncated
            ? !"true"u8.StartsWith(literal) && !"false"u8.StartsWith(literal) && !"null"u8.StartsWith(literal)
            : !literal.SequenceEqual("true"u8) && !literal.SequenceEqual("false"u8) && !literal.SequenceEqual("null"u8);
    }

    private static ReadOnlySpan<byte> SkipString(ReadOnlySpan<byte> utf8)
    {
        int end;
        while ((end = utf8.IndexOfAny((byte)'"', (byte)'\\')) >= 0 && utf8[end] == '\\')
        {
            utf8 = utf8[Math.Min(end + 2, utf8.Length)..];
        }

        return end < 0 ? [] : utf8[(end + 1)..];
    }

    /// <summary>
    /// Parses the envelope of a frame whose payload is too deep or has duplicate properties, for an error reply. If the connection were
    /// closed instead, phoenix.js would reconnect and resend the frame.
    /// </summary>
    private static SocketFrame? WithoutPayload(ReadOnlySpan<byte> utf8, SocketVersion version)
    {
        try
        {
            var envelope = From(JsonElement.Parse(utf8, AnyDepth), version);
            return envelope is { IsUnreadable: false } frame ? frame with { Payload = default, Error = InvalidPayload } : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static SocketFrame? From(JsonElement json, SocketVersion version)
    {
        try
        {
            return version == SocketVersion.V2 ? FromArray(json) : FromObject(json);
        }
        catch (InvalidOperationException)
        {
            // A topic that the client truncated in the middle of an emoji ends in an unpaired surrogate, which a reply cannot echo.
            return Unreadable;
        }
    }

    // Elements after the payload are ignored, as in Phoenix.
    private static SocketFrame? FromArray(JsonElement json) =>
        json.ValueKind == JsonValueKind.Array && json.GetArrayLength() >= 5 ? From(json[0], json[1], json[2], json[3], json[4]) : null;

    private static SocketFrame? FromObject(JsonElement json) =>
        Member(json, "topic") is { } topic && Member(json, "event") is { } name && Member(json, "payload") is { } payload
            ? From(Member(json, "join_ref") ?? default, Member(json, "ref") ?? default, topic, name, payload)
            : null;

    private static SocketFrame? From(JsonElement joinRef, JsonElement @ref, JsonElement topic, JsonElement name, JsonElement payload) =>
        IsRefOrNull(joinRef) && IsRefOrNull(@ref) && topic.ValueKind == JsonValueKind.String && name.ValueKind == JsonValueKind.String
            ? new SocketFrame(RefOf(joinRef), RefOf(@ref), topic.GetString()!, name.GetString()!, payload)
            : null;

    private static bool IsRefOrNull(JsonElement json) =>
        json.ValueKind is JsonValueKind.String or JsonValueKind.Number or JsonValueKind.Null or JsonValueKind.Undefined;

    private static string? RefOf(JsonElement json) =>
        json.ValueKind is JsonValueKind.String or JsonValueKind.Number ? json.GetRawText() : null;

    private static string? ReadRef(ref Utf8JsonReader json) =>
        (json.Read() ? json.TokenType : JsonTokenType.None) switch
        {
            JsonTokenType.String => $"\"{Encoding.UTF8.GetString(json.ValueSpan)}\"",
            JsonTokenType.Number => Encoding.UTF8.GetString(json.ValueSpan),
            _ => null,
        };

    private static string? RefOf(ReadOnlySpan<byte> utf8) =>
        utf8.IsEmpty ? null : $"\"{JsonEncodedText.Encode(StrictUtf8.GetString(utf8))}\"";
}
