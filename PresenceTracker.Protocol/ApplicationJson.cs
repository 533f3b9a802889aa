using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Serializes an application's types with the web defaults. If a type has no settable property, as is common in games, its public fields
/// are included. Other types keep their fields out, as usual in System.Text.Json. The tracker and the client for .NET compile this file
/// too.
/// </summary>
internal static class ApplicationJson
{
    public static JsonSerializerOptions Options { get; } = CreateOptions();

    /// <summary>
    /// Whether a read-only property returns its own value type, so that serializing it would never end. A vector's normalized vector is an
    /// example.
    /// </summary>
    public static bool IsEndless(JsonTypeInfo type, JsonPropertyInfo property) =>
        property.PropertyType == type.Type && type.Type.IsValueType && property.Set is null;

    private static JsonSerializerOptions CreateOptions()
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { IncludeFields } },
        };
        options.MakeReadOnly();
        return options;
    }

    private static void IncludeFields(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
            return;

        foreach (var endless in type.Properties.Where(property => IsEndless(type, property)))
            endless.ShouldSerialize = (_, _) => false;

        const BindingFlags publicInstance = BindingFlags.Instance | BindingFlags.Public;
        var properties = type.Type.GetProperties(publicInstance);
        if (properties.Any(property => property.GetSetMethod() is not null && property.GetIndexParameters().Length == 0))
            return;

        foreach (var field in type.Type.GetFields(publicInstance).Where(IsSerializable))
        {
            // The type may already have a JSON property with the field's name.
            var name = field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
                ?? type.Options.PropertyNamingPolicy?.ConvertName(field.Name)
                ?? field.Name;
            var same = type.Properties.FirstOrDefault(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (same is { Get: null, Set: null })
                type.Properties.Remove(same);
            else if (same is not null)
                continue;

            var property = type.CreateJsonPropertyInfo(field.FieldType, name);
            property.AttributeProvider = field;
            property.CustomConverter = ConverterOf(field);
            property.NumberHandling = field.GetCustomAttribute<JsonNumberHandlingAttribute>()?.Handling;
            property.IsRequired = field.IsDefined(typeof(JsonRequiredAttribute));
            property.Get = field.GetValue;
            if (!field.IsInitOnly && ConditionOf(field) != JsonIgnoreCondition.WhenReading)
                property.Set = field.SetValue;
            property.ShouldSerialize = ConditionOf(field) switch
            {
                JsonIgnoreCondition.WhenWriting => (_, _) => false,
                JsonIgnoreCondition.WhenWritingNull => (_, value) => value is not null,
                JsonIgnoreCondition.WhenWritingDefault => (_, value) => value is not null && !value.Equals(DefaultOf(field.FieldType)),
                _ => null,
            };
            type.Properties.Add(property);
        }
    }

    // System.Text.Json throws for these field types.
    private static bool IsSerializable(FieldInfo field) =>
        ConditionOf(field) != JsonIgnoreCondition.Always
        && field.FieldType != typeof(IntPtr)
        && !typeof(Delegate).IsAssignableFrom(field.FieldType)
        && !typeof(MemberInfo).IsAssignableFrom(field.FieldType);

    private static JsonConverter? ConverterOf(FieldInfo field)
    {
        if (field.GetCustomAttribute<JsonConverterAttribute>() is not { } attribute)
            return null;
        var converter = attribute.CreateConverter(field.FieldType) ?? (JsonConverter)Activator.CreateInstance(attribute.ConverterType!)!;

        // Going through the options lets an enum's converter serve a nullable field too.
        return new JsonSerializerOptions(JsonSerializerOptions.Web) { Converters = { converter } }.GetConverter(field.FieldType);
    }

    private static JsonIgnoreCondition? ConditionOf(FieldInfo field) => field.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;

    private static object? DefaultOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;
}
