using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Converts the metas or the states of a hub's rooms to JSON and back, with the application's options. Thread-safe.</summary>
/// <param name="what">What error messages call a value.</param>
internal sealed class RoomSerializer<T>(Tracker tracker, string what)
{
    // During a deployment, the servers write different versions of the type.
    private JsonSerializerOptions LenientOptions =>
        field ??= CreateLenient(tracker.WithJsonOptions(Meta.Empty).JsonOptions ?? ApplicationJson.Options);

    public bool TryRead(Meta json, [NotNullWhen(true)] out T? value) => tracker.WithJsonOptions(json).TryAs(out value);

    /// <exception cref="PresenceException">The value is not a JSON object, or other servers would read another value.</exception>
    public Meta Serialize(T value)
    {
        var json = tracker.CreateMeta(value);
        if (!json.TryAs<T>(out var copy))
            throw Unreadable();

        var copied = tracker.CreateMeta(copy);
        return json.StructurallyEquals(copied)
            ? json
            : throw new PresenceRefusedException(
                $"The property '{FindDifference(json, copied)}' of the {what} {typeof(T).Name} changes when it is read back from JSON. "
                    + "Give it a public setter or an init accessor, make it a constructor parameter, or mark it [JsonIgnore].",
                PresenceErrorCode.InvalidMeta
            );
    }

    public PresenceRefusedException Unreadable() =>
        new(
            $"The {what} cannot be deserialized as {typeof(T).Name}. Check that System.Text.Json can construct that type, "
                + "and that any fields which the authorizer adds match its properties.",
            PresenceErrorCode.InvalidMeta
        );

    /// <summary>
    /// Reads a value that any version of the application has written. A missing property has its default, even if required.
    /// </summary>
    /// <exception cref="JsonException">A property has another type. A constructor or a converter can throw any exception.</exception>
    public T ReadAnyVersion(Meta json) => JsonSerializer.Deserialize<T>(json.Utf8.Span, LenientOptions)!;

    private static JsonSerializerOptions CreateLenient(JsonSerializerOptions options) =>
        new(options)
        {
            Converters = { new StrictUnions(options) },
            RespectRequiredConstructorParameters = false,
            RespectNullableAnnotations = false,
            TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(static type =>
            {
                if (type.Kind != JsonTypeInfoKind.Object)
                    return;

                type.UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip;
                foreach (var property in type.Properties.Where(property => property.IsRequired))
                    property.IsRequired = false;
            }),
        };

    private static string FindDifference(Meta one, Meta other)
    {
        using var first = JsonDocument.Parse(one.Utf8);
        using var second = JsonDocument.Parse(other.Utf8);
        return first
            .RootElement.EnumerateObject()
            .Concat(second.RootElement.EnumerateObject())
            .First(property => !Has(first, property) || !Has(second, property))
            .Name;

        static bool Has(JsonDocument json, JsonProperty property) =>
            json.RootElement.TryGetProperty(property.Name, out var value) && JsonElement.DeepEquals(value, property.Value);
    }
}
