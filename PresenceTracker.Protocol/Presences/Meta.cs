using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.Protocol.Presences;

/// <summary>The metadata of a presence: a small JSON object, stored as compact UTF-8 text. Immutable and thread-safe.</summary>
[JsonConverter(typeof(MetaJsonConverter))]
public sealed class Meta
{
    /// <summary>The start of the error for valid JSON of another kind.</summary>
    internal const string NotAnObject = "a meta must be a JSON object, not";

    // Deep enough for any sensible meta, shallow enough that a hostile one cannot exhaust the stack.
    private const int DepthMax = 32;

    private const int ReasonCharactersMax = 300;

    // Allows a far larger exponent than any number type holds.
    private const int ExponentCharactersMax = 5;

    // The Phoenix wire format adds these members.
    private static readonly string[] Reserved = ["phx_ref", "phx_ref_prev"];

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly JsonDocumentOptions DocumentOptions = new() { MaxDepth = DepthMax, AllowDuplicateProperties = false };

    private Meta(ReadOnlyMemory<byte> utf8, JsonSerializerOptions? jsonOptions = null) => (Utf8, JsonOptions) = (utf8, jsonOptions);

    /// <summary>The text that error messages use to say what a valid meta is.</summary>
    public static string Allowed { get; } =
        $"a JSON object of at most {DepthMax} levels without duplicate members, {string.Join(" or ", Reserved)}";

    /// <summary>The empty object, for presences that need no meta.</summary>
    public static Meta Empty { get; } = new("{}"u8.ToArray());

    /// <summary>The JSON text, without whitespace between tokens or optional escapes. Numbers keep their digits.</summary>
    public ReadOnlyMemory<byte> Utf8 { get; }

    /// <summary>The JSON options of the tracker that the meta came from; null for the defaults.</summary>
    internal JsonSerializerOptions? JsonOptions { get; }

    /// <summary>
    /// Parses a JSON object. Duplicate members and the reserved members <c>phx_ref</c> and <c>phx_ref_prev</c> are rejected. This method
    /// does not check the size limit, which is a setting of the tracker.
    /// </summary>
    /// <returns>The meta, or null if the text is invalid. In that case, <paramref name="error"/> describes the problem.</returns>
    public static Meta? TryParse(ReadOnlySpan<byte> utf8, out string? error)
    {
        try
        {
            error = FindTokenError(utf8, out var isCommonObject);
            if (error is not null)
            {
                return null;
            }

            // Once here, so that each reader can copy the text.
            var bytes = CompactJson.Of(utf8);
            error = isCommonObject ? null : FindNameError(bytes);
            return error is null ? new Meta(bytes) : null;
        }
        catch (JsonException malformed)
        {
            error = $"it is not valid JSON of at most {DepthMax} levels: {ReasonOf(malformed)}";
            return null;
        }
    }

    /// <inheritdoc cref="TryParse(ReadOnlySpan{byte}, out string?)"/>
    public static Meta? TryParse(string json, out string? error)
    {
        try
        {
            return TryParse(StrictUtf8.GetBytes(json), out error);
        }
        catch (EncoderFallbackException)
        {
            error = "it contains an unpaired surrogate";
            return null;
        }
    }

    /// <summary>Returns whether both metas are the same JSON value, ignoring member order and number formatting.</summary>
    public bool StructurallyEquals(Meta other)
    {
        if (ReferenceEquals(this, other) || Utf8.Span.SequenceEqual(other.Utf8.Span))
        {
            return true;
        }

        using var mine = JsonDocument.Parse(Utf8, DocumentOptions);
        using var theirs = JsonDocument.Parse(other.Utf8, DocumentOptions);
        return JsonElement.DeepEquals(mine.RootElement, theirs.RootElement);
    }

    /// <summary>Deserializes the meta as <typeparamref name="T"/>.</summary>
    /// <param name="options">
    /// Default: the JSON options of the tracker that the meta came from, or else the System.Text.Json web defaults.
    /// </param>
    /// <exception cref="JsonException">The JSON cannot be deserialized as <typeparamref name="T"/>.</exception>
    public T? As<T>(JsonSerializerOptions? options = null) =>
        JsonSerializer.Deserialize<T>(Utf8.Span, ApplicationJson.ForCall(options) ?? JsonOptions ?? ApplicationJson.Options);

    /// <summary>Deserializes the meta if possible. Prefer it to <see cref="As"/> for metas from clients, which can send any JSON.</summary>
    /// <returns>False if the meta does not match <typeparamref name="T"/>.</returns>
    public bool TryAs<T>([NotNullWhen(true)] out T? meta) =>
        UntrustedJson.TryRead(Utf8.Span, JsonOptions ?? ApplicationJson.Options, out meta);

    /// <summary>Returns a meta with the same text and these <see cref="JsonOptions"/>.</summary>
    internal Meta WithJsonOptions(JsonSerializerOptions? options) => options == JsonOptions ? this : new Meta(Utf8, options);

    public override string ToString() => Encoding.UTF8.GetString(Utf8.Span);

    /// <summary>Wraps a valid meta that has no whitespace between its tokens.</summary>
    internal static Meta Of(ReadOnlyMemory<byte> utf8, JsonSerializerOptions? jsonOptions = null) => new(utf8, jsonOptions);

    // The parser's message quotes an unknown token in full, however long it is.
    private static string ReasonOf(JsonException malformed) =>
        malformed.Message.Length <= ReasonCharactersMax
            ? malformed.Message
            : $"at byte {malformed.BytePositionInLine} of line {malformed.LineNumber} (zero-based)";

    // Finds errors that the parser accepts, but that would make every later comparison or read of the value throw. The same pass recognizes
    // the common case, a small object with distinct and unreserved names, which needs no slower check by FindNameError.
    private static string? FindTokenError(ReadOnlySpan<byte> utf8, out bool isCommonObject)
    {
        isCommonObject = false;
        if (!System.Text.Unicode.Utf8.IsValid(utf8))
        {
            return "not valid UTF-8";
        }

        var names = new MemberNames(utf8, stackalloc MemberNames.Name[MemberNames.CountMax]);
        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions { MaxDepth = DepthMax });
        while (reader.Read())
        {
            names.Visit(in reader);
            if (reader.ValueIsEscaped && !IsValidString(in reader))
            {
                return "it contains an escaped unpaired surrogate";
            }

            if (
                reader.TokenType == JsonTokenType.Number
                && reader.ValueSpan.IndexOfAny("eE"u8) is >= 0 and var e
                && reader.ValueSpan.Length - e - 1 > ExponentCharactersMax
            )
            {
                return $"the exponent of a number is longer than {ExponentCharactersMax} characters";
            }
        }

        isCommonObject = names.ArePlain;
        return null;
    }

    private static string? FindNameError(byte[] json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, DocumentOptions);
            var root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object)
            {
                return $"{NotAnObject} {root.ValueKind}";
            }

            return Array.Find(Reserved, name => root.TryGetProperty(name, out _)) is { } reserved
                ? $"the member {reserved} is reserved"
                : null;
        }
        catch (JsonException duplicate)
        {
            // The token check has already found every other error.
            return $"it has a duplicate member: {ReasonOf(duplicate)}";
        }
    }

    private static bool IsValidString(in Utf8JsonReader reader)
    {
        // Copies into a pooled buffer, because we only need to know whether the copy succeeds.
        var text = ArrayPool<byte>.Shared.Rent(reader.ValueSpan.Length);
        try
        {
            reader.CopyString(text);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(text);
        }
    }
}
