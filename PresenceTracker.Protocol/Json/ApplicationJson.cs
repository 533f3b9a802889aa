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

    /// <summary>The options of an application that sets none.</summary>
    public static JsonSerializerOptions Options { get; } = Create(new JsonSerializerOptions(JsonSerializerDefaults.Web));

    /// <summary>Returns a read-only copy that adds <see cref="PublicFields"/> and <see cref="ContractChecks"/>.</summary>
    public static JsonSerializerOptions Create(JsonSerializerOptions options)
    {
        var own = options.TypeInfoResolverChain.ToArray();
        var resolver = JsonTypeInfoResolver.Combine([.. own.Select(WithFields), WithFields(new UnlistedTypes(own))]);
        var copy = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = resolver.WithAddedModifier(ContractChecks.AddTo).WithAddedModifier(Discriminators.AllowInStrictType),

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

    // Any other resolver or modifier has chosen the members itself, and would not get to see the fields that we add.
    private static IJsonTypeInfoResolver WithFields(IJsonTypeInfoResolver resolver) =>
        resolver is JsonSerializerContext or UnlistedTypes
        || (resolver is DefaultJsonTypeInfoResolver { Modifiers.Count: 0 } && resolver.GetType() == typeof(DefaultJsonTypeInfoResolver))
            ? resolver.WithAddedModifier(PublicFields.AddTo)
            : resolver;

    /// <summary>
    /// Uses reflection for the types that the application's resolvers do not list, such as anonymous types. A type with a listed base is
    /// left to System.Text.Json, which writes only the members of that base.
    /// </summary>
    private sealed class UnlistedTypes(IJsonTypeInfoResolver[] listed) : IJsonTypeInfoResolver
    {
        private readonly DefaultJsonTypeInfoResolver _reflection = new();

        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
            AncestorsOf(type).Exists(ancestor => listed.Any(resolver => HasMembers(resolver.GetTypeInfo(ancestor, options))))
                ? null
                : _reflection.GetTypeInfo(type, options);
    }
}
