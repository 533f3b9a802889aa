using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Keeps the type discriminator of a value that is passed as its own type, so that readers can read it as its base. System.Text.Json
/// writes it only for a value that is declared as the base or as <c>object</c>, which an inferred type argument rarely is.
/// </summary>
internal static class Discriminators
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonTypeInfo> WrittenAs = new();

    public static byte[] Serialize<T>(T value, JsonSerializerOptions options)
    {
        if (value is null || value.GetType() != typeof(T))
            return JsonSerializer.SerializeToUtf8Bytes(value, options);

        var contract = WrittenAs.GetValue(options.GetTypeInfo(typeof(T)), static own =>
            FindListingBase(own) is { } polymorphic ? own.Options.GetTypeInfo(polymorphic.Type) : own
        );
        return contract is JsonTypeInfo<T> typed
            ? JsonSerializer.SerializeToUtf8Bytes(value, typed)
            : JsonSerializer.SerializeToUtf8Bytes(value, contract);
    }

    /// <summary>Options that disallow unmapped members would reject the discriminator when the value is read as its own type.</summary>
    public static void AllowInStrictType(JsonTypeInfo type)
    {
        var isStrict = (type.UnmappedMemberHandling ?? type.Options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Disallow;
        if (!isStrict || type.Kind != JsonTypeInfoKind.Object || FindListingBase(type) is not { } polymorphic)
            return;

        var name = polymorphic.PolymorphismOptions!.TypeDiscriminatorPropertyName;
        if (type.Properties.Any(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
            return;

        var ignored = new JsonPropertyInfoValues<object>
        {
            DeclaringType = type.Type,
            PropertyName = name,
            JsonPropertyName = name,
            IgnoreCondition = JsonIgnoreCondition.Always,
        };
        type.Properties.Add(JsonMetadataServices.CreatePropertyInfo(type.Options, ignored));
    }

    // The contracts know every way to list a subtype: attributes, closed hierarchies, open generic types and the application's resolvers.
    private static JsonTypeInfo? FindListingBase(JsonTypeInfo type)
    {
        // A converter is responsible for its JSON.
        if (type.Kind == JsonTypeInfoKind.None)
            return null;

        var ancestors = ApplicationJson.AncestorsOf(type.Type).OrderBy(ancestor => ancestor.IsInterface);
        return ancestors.Select(ancestor => TryResolve(ancestor, type.Options)).FirstOrDefault(ListsType);

        bool ListsType(JsonTypeInfo? ancestor) =>
            ancestor?.PolymorphismOptions?.DerivedTypes.Any(each => each.DerivedType == type.Type && each.TypeDiscriminator is not null)
            == true;
    }

    // The options would also resolve the ancestor's subtypes, of which one may be in progress.
    private static JsonTypeInfo? TryResolve(Type ancestor, JsonSerializerOptions options)
    {
        try
        {
            return options.TypeInfoResolver?.GetTypeInfo(ancestor, options);
        }
        catch (Exception invalid) when (invalid is InvalidOperationException or NotSupportedException or ArgumentException)
        {
            // The value does not need an ancestor that cannot be serialized.
            return null;
        }
    }
}
