using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Builds the JSON options for an application's metas and payloads. The client for .NET compiles this file too, so that a value has the
/// same JSON on both sides. It needs reflection.
/// </summary>
internal static class ApplicationJson
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = new();

    // For the types that no resolver of the application knows.
    private static readonly DefaultJsonTypeInfoResolver Fallback = new() { Modifiers = { type => Modify(type, addsFields: () => true) } };

    /// <summary>The options of an application that sets none.</summary>
    public static JsonSerializerOptions Options { get; } = Create(new JsonSerializerOptions(JsonSerializerDefaults.Web));

    /// <summary>Returns a read-only copy that supports fields and Newtonsoft's tokens, and uses reflection for unknown types.</summary>
    public static JsonSerializerOptions Create(JsonSerializerOptions options)
    {
        var resolvers = options.TypeInfoResolverChain.Select(Extend).Append(Fallback);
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
    public static JsonSerializerOptions? ForCall(JsonSerializerOptions? options)
    {
        if (options is null)
            return null;

        // As the serializer does at the first use. The cached copy would ignore a later change.
        options.MakeReadOnly(populateMissingResolver: true);

        // Equal options share their contracts, which refer to the first instance. So options that are created for each call share one copy.
        return Extended.GetValue(options.GetTypeInfo(typeof(object)).Options, Create);
    }

    public static bool HasMembers(JsonTypeInfo? type) => type?.Properties.Any(member => member.Get is not null) == true;

    public static List<Type> AncestorsOf(Type type)
    {
        var ancestors = type.GetInterfaces().ToList();
        for (var ancestor = type.BaseType; ancestor is not null; ancestor = ancestor.BaseType)
            ancestors.Add(ancestor);
        return ancestors;
    }

    // Options have a resolver even if the application has set none, once they have been used.
    private static IJsonTypeInfoResolver Extend(IJsonTypeInfoResolver resolver)
    {
        if (resolver.GetType() != typeof(DefaultJsonTypeInfoResolver))
        {
            // A custom resolver may have chosen the members, so it gets fields only where it would write {}.
            return resolver.WithAddedModifier(type =>
                Modify(type, addsFields: () =>
                    !type.Options.IncludeFields && (resolver is JsonSerializerContext ? NeedsFields(type) : type.Properties.Count == 0)
                )
            );
        }

        // The application's modifiers run last, so that they can rename or remove the fields.
        var reflection = new DefaultJsonTypeInfoResolver
        {
            Modifiers = { type => Modify(type, addsFields: () => NeedsFields(type) && !HasChosenMembers(resolver, type)) },
        };
        foreach (var modifier in ((DefaultJsonTypeInfoResolver)resolver).Modifiers)
            reflection.Modifiers.Add(modifier);
        return reflection;
    }

    // A class that is written with any member may keep private data in its fields.
    private static bool NeedsFields(JsonTypeInfo type) => type.Type.IsValueType || !HasMembers(type);

    private static bool HasChosenMembers(IJsonTypeInfoResolver resolver, JsonTypeInfo type)
    {
        try
        {
            return !NeedsFields(resolver.GetTypeInfo(type.Type, type.Options)!);
        }
        catch (Exception)
        {
            // A modifier that renames or removes a field may expect it to be there.
            return false;
        }
    }

    private static void Modify(JsonTypeInfo type, Func<bool> addsFields)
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
        foreach (
            var ancestor in AncestorsOf(type.Type).Where(ancestor => ancestor.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false))
        )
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
