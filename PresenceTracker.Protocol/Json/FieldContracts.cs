using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Adapts JSON contracts to types that keep their data in fields, as is common in games. If a type has no settable property, its public
/// fields can be included. Other types keep their fields out, as usual in System.Text.Json.
/// </summary>
internal static class FieldContracts
{
    private const BindingFlags PublicInstance = BindingFlags.Instance | BindingFlags.Public;

    /// <summary>
    /// Whether a read-only property returns its own value type, so that serializing it would never end. A vector's normalized vector is an
    /// example.
    /// </summary>
    public static bool IsEndless(JsonTypeInfo type, JsonPropertyInfo property) =>
        property.PropertyType == type.Type && type.Type.IsValueType && property.Set is null;

    /// <param name="addsFields">Returns false if the contract already has the members that the application wants.</param>
    public static void Modify(JsonTypeInfo type, Func<bool> addsFields)
    {
        foreach (var endless in type.Properties.Where(property => IsEndless(type, property)))
            endless.ShouldSerialize = (_, _) => false;

        if (HasSettableProperty(type.Type))
            return;

        if (UnmarkedFieldsOf(type.Type).Any() && addsFields())
            AddFields(type);
        if (type.CreateObject is not null)
            AddSetters(type);
    }

    /// <summary>
    /// Returns the fields that are written only if the application's options have no resolver for the type: the unmarked fields of a class
    /// that has other members too.
    /// </summary>
    public static List<FieldInfo> AmbiguousFields(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || type.Type.IsValueType || type.Options.IncludeFields || HasSettableProperty(type.Type))
            return [];

        var fields = UnmarkedFieldsOf(type.Type).Where(field => ConditionOf(field) != JsonIgnoreCondition.WhenWriting).ToList();
        var others = type
            .Properties.Where(member => member.Get is not null && !fields.Exists(field => field.Equals(member.AttributeProvider)))
            .Select(member => member.Name)
            .ToList();
        return others.Count == 0
            ? []
            : fields.FindAll(field => !others.Contains(NameOf(field, type.Options), StringComparer.OrdinalIgnoreCase));
    }

    private static bool HasSettableProperty(Type type) =>
        type.GetProperties(PublicInstance)
            .Any(property => property.GetSetMethod() is not null && property.GetIndexParameters().Length == 0);

    // If a field with [JsonInclude] is missing from a contract, the application has removed it.
    private static IEnumerable<FieldInfo> UnmarkedFieldsOf(Type type) =>
        type.GetFields(PublicInstance).Where(field => IsSerializable(field) && !field.IsDefined(typeof(JsonIncludeAttribute)));

    private static string NameOf(FieldInfo field, JsonSerializerOptions options) =>
        field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? options.PropertyNamingPolicy?.ConvertName(field.Name) ?? field.Name;

    // System.Text.Json creates a struct without its constructor, and would leave the members that it cannot set at zero.
    private static void AddSetters(JsonTypeInfo type)
    {
        var fields = type.Type.GetFields(PublicInstance | BindingFlags.NonPublic);
        var parameters = type.Type.IsValueType ? type.Type.GetConstructors().SelectMany(created => created.GetParameters()).ToList() : [];
        foreach (var property in type.Properties)
        {
            if (property is not { Get: not null, Set: null, AttributeProvider: MemberInfo member } || !IsReadFromJson(member))
                continue;

            // A setter would make the serializer write a member that the options leave out.
            if (member is FieldInfo ? type.Options.IgnoreReadOnlyFields : type.Options.IgnoreReadOnlyProperties)
                continue;

            // Only data that any caller could set, through the field or a constructor.
            var isParameter = parameters.Exists(parameter =>
                parameter.ParameterType == property.PropertyType
                && (fields.Length == 1 || member.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase))
            );
            var storage = fields.FirstOrDefault(field => field.FieldType == property.PropertyType && Stores(field, member.Name));
            if (storage is not null && IsReadFromJson(storage) && (isParameter || storage is { IsPublic: true, IsInitOnly: false }))
                property.Set = storage.SetValue;
        }
    }

    // The usual names of a member's field, and those that the compiler gives to auto-properties and primary constructor parameters.
    private static bool Stores(FieldInfo field, string member) =>
        new[] { member, $"_{member}", $"m_{member}", $"<{member}>k__BackingField", $"<{member}>P" }.Any(name =>
            name.Equals(field.Name, StringComparison.OrdinalIgnoreCase)
        );

    private static bool IsReadFromJson(MemberInfo member) =>
        ConditionOf(member) is not (JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading);

    private static void AddFields(JsonTypeInfo type)
    {
        foreach (var field in UnmarkedFieldsOf(type.Type))
        {
            // The type may already have a JSON property with the field's name.
            var name = NameOf(field, type.Options);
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
            if (!field.IsInitOnly && IsReadFromJson(field))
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

    private static JsonIgnoreCondition? ConditionOf(MemberInfo member) => member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;

    private static object? DefaultOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;
}
