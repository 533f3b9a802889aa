using System.Reflection;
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
    public static byte[] Serialize<T>(T value, JsonSerializerOptions options) =>
        ListingBase<T>.Type is { } polymorphic
        && value?.GetType() == typeof(T)
        && options.GetTypeInfo(typeof(T)).Kind != JsonTypeInfoKind.None
            ? JsonSerializer.SerializeToUtf8Bytes(value, polymorphic, options)
            : JsonSerializer.SerializeToUtf8Bytes(value, options);

    /// <summary>Options that disallow unmapped members would reject the discriminator when the value is read as its own type.</summary>
    public static void AllowInStrictType(JsonTypeInfo type)
    {
        var isStrict = (type.UnmappedMemberHandling ?? type.Options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Disallow;
        if (!isStrict || type.Kind != JsonTypeInfoKind.Object || FindListingBase(type.Type) is not { } polymorphic)
            return;

        var name = polymorphic.GetCustomAttribute<JsonPolymorphicAttribute>()?.TypeDiscriminatorPropertyName ?? "$type";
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

    private static Type? FindListingBase(Type type) =>
        ApplicationJson
            .AncestorsOf(type)
            .OrderBy(ancestor => ancestor.IsInterface)
            .FirstOrDefault(ancestor =>
                ancestor
                    .GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false)
                    .Any(derived => derived.DerivedType == type && derived.TypeDiscriminator is not null)
            );

    private static class ListingBase<T>
    {
        public static Type? Type { get; } = FindListingBase(typeof(T));
    }
}
