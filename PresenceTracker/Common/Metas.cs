using System.Collections;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace PresenceTracker;

/// <summary>Creates a <c>Meta</c>, the JSON object attached to a presence, from a .NET object or from JSON text.</summary>
public static class Metas
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> OptionsWritingAllFields = [];
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> OptionsEscapingLess = [];

    /// <summary>
    /// Serializes a value to a meta with <paramref name="options"/>, or else with the System.Text.Json web defaults. A struct without
    /// settable properties, or a class that has only fields, includes its public fields.
    /// </summary>
    /// <remarks>If your tracker has JSON options, call <c>Tracker.CreateMeta</c> instead, which applies them.</remarks>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public static Meta From<TMeta>(TMeta value, JsonSerializerOptions? options = null) =>
        From(value, ApplicationJson.ForCall(options), nameof(value));

    /// <summary>Parses JSON text as a meta.</summary>
    /// <exception cref="InvalidMetaException">The text is not a JSON object that is a valid meta.</exception>
    public static Meta Parse(string json) =>
        Meta.TryParse(json, out var fault) ?? throw new InvalidMetaException(Excerpt.Of(json), fault!, nameof(json));

    /// <inheritdoc cref="Parse(string)"/>
    public static Meta Parse(ReadOnlySpan<byte> utf8) => Parse(utf8, "meta");

    /// <summary>
    /// Returns a copy of the meta with the fields of an object added, for example <c>meta.With(new { role = "host" })</c>. Existing fields
    /// with the same names, ignoring case, are replaced. The JSON options of the tracker that the meta came from apply, except that
    /// null, default and read-only values are always written.
    /// </summary>
    /// <exception cref="InvalidMetaException">
    /// The value does not serialize to a JSON object, or the merged result is not a valid meta.
    /// </exception>
    public static Meta With<TFields>(this Meta meta, TFields fields)
    {
        var options = meta.JsonOptions is null ? null : OptionsWritingAllFields.GetValue(meta.JsonOptions, CopyWritingAllFields);
        using var kept = JsonDocument.Parse(meta.Utf8);
        using var added = JsonDocument.Parse(From(fields, options, nameof(fields)).Utf8);

        // Readers that ignore case, as System.Text.Json does on the web, could otherwise pick a client's "NAME" over the server's "name".
        var names = added.RootElement.EnumerateObject().Select(member => member.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        OrderedDictionary<string, JsonProperty> all = [];
        foreach (var member in kept.RootElement.EnumerateObject())
        {
            if (!names.Contains(member.Name) || added.RootElement.TryGetProperty(member.Name, out _))
                all[member.Name] = member;
        }

        foreach (var member in added.RootElement.EnumerateObject())
            all[member.Name] = member;

        // The members are copied as they are written, because a JSON writer would escape their text and can make it six times as large.
        return Parse(Encoding.UTF8.GetBytes($"{{{string.Join(',', all.Values)}}}"), nameof(fields)).WithJsonOptions(meta.JsonOptions);
    }

    /// <summary>
    /// Returns the presences whose metas match <typeparamref name="TMeta"/>, and skips the others. Use it for metas from clients, so that
    /// one invalid meta cannot fail the whole list. The metas are deserialized during enumeration.
    /// </summary>
    public static IEnumerable<Presence<TMeta>> OfMeta<TMeta>(this IEnumerable<Presence> presences)
    {
        foreach (var presence in presences)
        {
            if (presence.Meta.TryAs<TMeta>(out var meta))
                yield return new Presence<TMeta>(presence, meta);
        }
    }

    /// <param name="parameter">The name of the public method's parameter that received the value, for the error message.</param>
    internal static Meta From<TMeta>(TMeta value, JsonSerializerOptions? options, string parameter)
    {
        if (value is Meta meta)
            return meta;
        if (MistakenValues.FaultOf(value) is { } mistake)
            throw new InvalidMetaException(Excerpt.OfType(value), mistake, parameter) { PlainMessage = $"Invalid meta: {mistake}." };

        var utf8 = Serialize(value, options ?? ApplicationJson.Options, parameter);
        if (Meta.TryParse(utf8, out var fault) is { } parsed)
            return parsed;

        var (shown, advice) = (Excerpt.Of(utf8), InvalidMetaException.IsNotAnObject(fault!) ? AdviceFor(value) : null);
        throw new InvalidMetaException(shown, fault!, parameter)
        {
            PlainMessage = advice is null ? null : $"Invalid meta {shown}: {fault}. {advice}.",
        };
    }

    /// <returns>Null for parsed JSON, which comes from a client.</returns>
    private static string? AdviceFor(object? value) =>
        value switch
        {
            JsonElement or JsonNode => null,
            TimeSpan => "To set the leave grace, pass it by name, as in leaveGrace: time",
            string text when text.TrimStart().StartsWith('{') => "To use JSON text, call Metas.Parse(text)",
            IEnumerable and not string => "Pass an object, such as new { items = list }",
            _ => """Pass an object, such as new { status = "away" }""",
        };

    // If the options omitted the authorizer's "isAdmin = false", a client's "isAdmin": true would stay in the meta.
    private static JsonSerializerOptions CopyWritingAllFields(JsonSerializerOptions options) =>
        new(options)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.Never,
            IgnoreReadOnlyProperties = false,
            IgnoreReadOnlyFields = false,
        };

    // A meta keeps no optional escapes, and adding and removing them would take most of the time for text that is not ASCII.
    private static JsonSerializerOptions CopyEscapingLess(JsonSerializerOptions options)
    {
        var copy = new JsonSerializerOptions(options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        copy.MakeReadOnly();
        return copy;
    }

    private static Meta Parse(ReadOnlySpan<byte> utf8, string parameter) =>
        Meta.TryParse(utf8, out var fault) ?? throw new InvalidMetaException(Excerpt.Of(utf8), fault!, parameter);

    private static byte[] Serialize<TMeta>(TMeta value, JsonSerializerOptions options, string parameter)
    {
        try
        {
            return Discriminators.Serialize(value, OptionsEscapingLess.GetValue(options, CopyEscapingLess));
        }
        catch (Exception unserializable) when (unserializable is JsonException or NotSupportedException or ArgumentException)
        {
            throw new InvalidMetaException(Excerpt.OfType(value), unserializable.Message, parameter);
        }
    }
}
