using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// The one rule that we add to System.Text.Json: a struct without settable properties, or a class that has only fields, includes its
/// public fields. Vectors and tuples would otherwise be empty objects.
/// </summary>
internal static class PublicFields
{
    private const BindingFlags PublicInstance = BindingFlags.Instance | BindingFlags.Public;

    public static void AddTo(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || !KeepsDataInFields(type))
            return;

        // A vector's normalized vector has one too, without end.
        foreach (var endless in type.Properties.Where(property => type.Type.IsValueType && property.PropertyType == type.Type))
            endless.ShouldSerialize = (_, _) => false;

        foreach (var field in type.Type.GetFields(PublicInstance).Where(IsData))
            Add(field, type);
    }

    // With [JsonInclude] on any member, the application has chosen the members itself.
    private static bool KeepsDataInFields(JsonTypeInfo type) =>
        (type.Type.IsValueType || !ApplicationJson.HasMembers(type))
        && !type.Type.GetProperties(PublicInstance).Any(property => property.GetSetMethod()?.GetParameters().Length == 1)
        && !type.Type.GetMembers(PublicInstance | BindingFlags.NonPublic).Any(member => member.IsDefined(typeof(JsonIncludeAttribute)));

    // System.Text.Json throws for pointers, delegates and types.
    private static bool IsData(FieldInfo field) =>
        ConditionOf(field) != JsonIgnoreCondition.Always
        && !field.IsDefined(typeof(NonSerializedAttribute))
        && !field.IsDefined(typeof(IgnoreDataMemberAttribute))
        && (field.IsDefined(typeof(DataMemberAttribute)) || !field.DeclaringType!.IsDefined(typeof(DataContractAttribute)))
        && !ContractChecks.IsOmittedByNewtonsoft(field)
        && field.FieldType != typeof(IntPtr)
        && !typeof(Delegate).IsAssignableFrom(field.FieldType)
        && !typeof(MemberInfo).IsAssignableFrom(field.FieldType);

    private static void Add(FieldInfo field, JsonTypeInfo type)
    {
        if (field.IsInitOnly && type.Options.IgnoreReadOnlyFields)
            return;

        // A property that differs only in case, such as Level beside level, exposes the same value.
        var name = field.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
            ?? type.Options.PropertyNamingPolicy?.ConvertName(field.Name)
            ?? field.Name;
        var property = type.Properties.FirstOrDefault(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (property is not { Get: not null })
        {
            if (property is not null)
                type.Properties.Remove(property);
            property = CreateProperty(field, name, type);
            type.Properties.Add(property);
        }

        // A struct is created without its constructor, so its read-only fields would stay zero.
        var isSettable = (type.Type.IsValueType || !field.IsInitOnly) && ConditionOf(field) != JsonIgnoreCondition.WhenReading;
        if (isSettable && property.PropertyType == field.FieldType)
            property.Set ??= field.SetValue;
    }

    private static JsonPropertyInfo CreateProperty(FieldInfo field, string name, JsonTypeInfo type)
    {
        var property = type.CreateJsonPropertyInfo(field.FieldType, name);
        property.AttributeProvider = field;
        property.CustomConverter = ConverterOf(field);
        property.NumberHandling = field.GetCustomAttribute<JsonNumberHandlingAttribute>()?.Handling;
        property.IsRequired = field.IsDefined(typeof(JsonRequiredAttribute));
        property.Get = field.GetValue;
        property.ShouldSerialize = ConditionOf(field) switch
        {
            JsonIgnoreCondition.WhenWriting => (_, _) => false,
            JsonIgnoreCondition.WhenWritingNull => (_, value) => value is not null,
            JsonIgnoreCondition.WhenWritingDefault => (_, value) => value is not null && !value.Equals(DefaultOf(field.FieldType)),
            _ => null,
        };
        return property;
    }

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
