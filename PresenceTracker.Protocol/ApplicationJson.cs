using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Builds the JSON options for an application's metas and payloads. The tracker and the client for .NET compile this file too, so that a
/// value has the same JSON on both sides. It needs reflection.
/// </summary>
internal static class ApplicationJson
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = new();

    /// <summary>The options of an application that sets none.</summary>
    public static JsonSerializerOptions Options { get; } = Create(new JsonSerializerOptions(JsonSerializerDefaults.Web));

    /// <summary>Returns a read-only copy that supports fields and Newtonsoft's tokens, and uses reflection for unknown types.</summary>
    public static JsonSerializerOptions Create(JsonSerializerOptions options)
    {
        var resolvers = options.TypeInfoResolverChain.Append(new DefaultJsonTypeInfoResolver()).Select(Extend);
        var copy = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = JsonTypeInfoResolver.Combine([new NewtonsoftTokenResolver(), .. resolvers]),

            // Other clients, and code that merges metas, need not put "$type" first.
            AllowOutOfOrderMetadataProperties = true,
        };
        copy.MakeReadOnly();
        return copy;
    }

    /// <summary>Like <see cref="Create"/>, but cached, for the options that are passed to a single call. Returns null for null.</summary>
    public static JsonSerializerOptions? ForCall(JsonSerializerOptions? options) =>
        options is null ? null : Extended.GetValue(options, Freeze);

    // As the serializer does at the first use. The cached copy would ignore a later change.
    private static JsonSerializerOptions Freeze(JsonSerializerOptions options)
    {
        options.MakeReadOnly(populateMissingResolver: true);
        return Create(options);
    }

    // Options have a resolver even if the application has set none, once they have been used.
    private static IJsonTypeInfoResolver Extend(IJsonTypeInfoResolver resolver)
    {
        if (resolver.GetType() != typeof(DefaultJsonTypeInfoResolver))
        {
            // A custom resolver may have chosen the members, so it gets fields only where it would write {}.
            return resolver.WithAddedModifier(type =>
                Modify(type, addsFields: !type.Options.IncludeFields && (resolver is JsonSerializerContext || type.Properties.Count == 0))
            );
        }

        // The application's modifiers run last, so that they can rename or remove the fields.
        var reflection = new DefaultJsonTypeInfoResolver { Modifiers = { type => Modify(type, addsFields: true) } };
        foreach (var modifier in ((DefaultJsonTypeInfoResolver)resolver).Modifiers)
            reflection.Modifiers.Add(modifier);
        return reflection;
    }

    private static void Modify(JsonTypeInfo type, bool addsFields)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
            return;

        FieldContracts.Modify(type, addsFields);
        if ((type.UnmappedMemberHandling ?? type.Options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Disallow)
            IgnoreDiscriminators(type);
    }

    // A derived type is written with the discriminator of its base. Strict options would reject that when it is read as itself.
    private static void IgnoreDiscriminators(JsonTypeInfo type)
    {
        var ancestors = type.Type.GetInterfaces().ToList();
        for (var ancestor = type.Type.BaseType; ancestor is not null; ancestor = ancestor.BaseType)
            ancestors.Add(ancestor);

        foreach (var ancestor in ancestors.Where(ancestor => ancestor.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false)))
        {
            var name = ancestor.GetCustomAttribute<JsonPolymorphicAttribute>()?.TypeDiscriminatorPropertyName ?? "$type";
            if (type.Properties.Any(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))
                continue;

            var ignored = new JsonPropertyInfoValues<object>
            {
                DeclaringType = type.Type,
                PropertyName = name,
                JsonPropertyName = name,
                IgnoreCondition = JsonIgnoreCondition.Always,
            };
            type.Properties.Add(JsonMetadataServices.CreatePropertyInfo(type.Options, ignored));
        }
    }
}
