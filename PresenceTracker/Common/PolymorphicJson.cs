using System.Collections.Concurrent;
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
    public static byte[] Serialize<T>(T value, JsonSerializerOptions options) =>
        value is not null && Declared<T>.ContractOf(value.GetType(), options) is { } contract
            ? JsonSerializer.SerializeToUtf8Bytes(value, contract, options)
            : JsonSerializer.SerializeToUtf8Bytes(value, options);

    private static Type? FindContract(Type declared, Type actual, JsonSerializerOptions options)
    {
        List<Type> classes = [];
        for (var type = declared; type is not null; type = type.BaseType)
            classes.Add(type);
        var polymorphic = classes
            .Concat(declared.GetInterfaces())
            .FirstOrDefault(ancestor => HasDiscriminatorFor(ancestor, actual, options));

        // A base type without members is no selection of members, and would always be written as {}.
        var isEmptyBase =
            declared != actual
            && options.GetTypeInfo(declared) is { Kind: JsonTypeInfoKind.Object, Properties.Count: 0, PolymorphismOptions: null };
        return polymorphic ?? (isEmptyBase ? actual : null);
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
