using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Serializes a value with its type discriminator, as the client does. System.Text.Json writes that only if the value is declared as its
/// polymorphic base type, which an inferred type argument rarely is.
/// </summary>
/// <remarks>Serializing everything as <c>object</c> would also publish the members that the caller's declared type leaves out.</remarks>
internal static class PolymorphicJson
{
    public static byte[] Serialize<T>(T value, JsonSerializerOptions options, UnmarkedFields? unmarked)
    {
        if (value is null)
            return JsonSerializer.SerializeToUtf8Bytes(value, options);

        var contract = Declared<T>.ContractOf(value.GetType(), options);
        unmarked?.Check(contract ?? (typeof(T) == typeof(object) ? value.GetType() : typeof(T)));
        return contract is null
            ? JsonSerializer.SerializeToUtf8Bytes(value, options)
            : JsonSerializer.SerializeToUtf8Bytes(value, contract, options);
    }

    /// <returns>Null to write the value as it is declared.</returns>
    private static Type? FindContract(Type declared, Type actual, JsonSerializerOptions options)
    {
        // A converter chooses the members itself.
        var selection = options.GetTypeInfo(declared);
        if (selection.Kind == JsonTypeInfoKind.None)
            return null;

        List<Type> classes = [];
        for (var type = declared; type is not null; type = type.BaseType)
            classes.Add(type);
        var polymorphic = classes
            .Concat(declared.GetInterfaces())
            .FirstOrDefault(ancestor => HasDiscriminatorFor(ancestor, actual, options));

        // A base type without members is no selection of members, and would always be written as {}.
        if (declared != actual && selection is { Kind: JsonTypeInfoKind.Object, Properties.Count: 0, PolymorphismOptions: null })
            return polymorphic ?? actual;

        var publishesMore =
            polymorphic is not null
            && declared != actual
            && ApplicationJson.HasMembers(selection)
            && HasFurtherMembers(options.GetTypeInfo(actual), selection);
        return publishesMore ? null : polymorphic;
    }

    private static bool HasFurtherMembers(JsonTypeInfo derived, JsonTypeInfo selection) =>
        derived.Properties.Any(member =>
            member.Get is not null && !selection.Properties.Any(selected => IsSame(derived.Type, member, selected))
        );

    // Equal names are not enough, because a derived type can hide a member.
    private static bool IsSame(Type actual, JsonPropertyInfo member, JsonPropertyInfo selected) =>
        selected is { Get: not null, AttributeProvider: MemberInfo inherited }
        && member.AttributeProvider is MemberInfo own
        && DefinitionOf(own, actual).HasSameMetadataDefinitionAs(DefinitionOf(inherited, actual));

    // An override or an implementation has the value of the property that it stands for.
    private static MemberInfo DefinitionOf(MemberInfo member, Type actual)
    {
        if (member is not PropertyInfo { GetMethod: { } getter })
            return member;
        if (!getter.DeclaringType!.IsInterface)
            return getter.GetBaseDefinition();

        var map = actual.GetInterfaceMap(getter.DeclaringType);
        return Array.IndexOf(map.InterfaceMethods, getter) is >= 0 and var index ? map.TargetMethods[index].GetBaseDefinition() : getter;
    }

    private static bool HasDiscriminatorFor(Type ancestor, Type actual, JsonSerializerOptions options)
    {
        try
        {
            var derivedTypes = options.GetTypeInfo(ancestor).PolymorphismOptions?.DerivedTypes ?? [];
            return derivedTypes.Any(derived => derived.DerivedType == actual && derived.TypeDiscriminator is not null);
        }
        catch (Exception)
        {
            // The application's converter factories and modifiers need not support a type that it never serializes.
            return false;
        }
    }

    private static class Declared<T>
    {
        private static readonly ConditionalWeakTable<JsonSerializerOptions, ConcurrentDictionary<Type, Type?>> Contracts = [];

        public static Type? ContractOf(Type actual, JsonSerializerOptions options) =>
            Contracts
                .GetOrCreateValue(options)
                .GetOrAdd(actual, static (actual, options) => FindContract(typeof(T), actual, options), options);
    }
}
