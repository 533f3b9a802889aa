using System.Reflection;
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

        if (type.Type.GetFields(PublicInstance).Length == 0)
            return;

        foreach (var member in ContractWithFields(type).Properties)
        {
            if (member is { AttributeProvider: FieldInfo field, Get: not null } && IsData(field))
                Add(field, member, type);
        }
    }

    // System.Text.Json applies the attributes of the fields and of their type. Its members belong to other options, so they are copied.
    private static JsonTypeInfo ContractWithFields(JsonTypeInfo type)
    {
        var options = new JsonSerializerOptions(type.Options)
        {
            IncludeFields = true,
            PropertyNamingPolicy = DeferredNaming.Instance,
            PropertyNameCaseInsensitive = false,
        };
        return new DefaultJsonTypeInfoResolver().GetTypeInfo(type.Type, options);
    }

    // With [JsonInclude] on any member, the application has chosen the members itself.
    private static bool KeepsDataInFields(JsonTypeInfo type) =>
        (type.Type.IsValueType || !ApplicationJson.HasMembers(type))
        && !type.Type.GetProperties(PublicInstance).Any(property => property.GetSetMethod()?.GetParameters().Length == 1)
        && !type.Type.GetMembers(PublicInstance | BindingFlags.NonPublic).Any(member => member.IsDefined(typeof(JsonIncludeAttribute)));

    // System.Text.Json throws for pointers, delegates and types.
    private static bool IsData(FieldInfo field) =>
        !field.IsDefined(typeof(NonSerializedAttribute))
        && !field.IsDefined(typeof(IgnoreDataMemberAttribute))
        && (field.IsDefined(typeof(DataMemberAttribute)) || !field.DeclaringType!.IsDefined(typeof(DataContractAttribute)))
        && !ContractChecks.IsOmittedByNewtonsoft(field)
        && field.FieldType != typeof(IntPtr)
        && !typeof(Delegate).IsAssignableFrom(field.FieldType)
        && !typeof(MemberInfo).IsAssignableFrom(field.FieldType);

    private static void Add(FieldInfo field, JsonPropertyInfo member, JsonTypeInfo type)
    {
        if (field.IsInitOnly && type.Options.IgnoreReadOnlyFields)
            return;

        // A property that differs only in case, such as Level beside level, exposes the same value.
        var name = DeferredNaming.Complete(member.Name, type.Options.PropertyNamingPolicy);
        var property = type.Properties.FirstOrDefault(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (property is not { Get: not null })
        {
            if (property is not null)
                type.Properties.Remove(property);
            property = Copy(member, name, type);
            type.Properties.Add(property);
        }

        // A struct is created without its constructor, so its read-only fields would stay zero.
        var isSettable = (type.Type.IsValueType || !field.IsInitOnly) && !IsIgnoredWhenReading(field);
        if (isSettable && property.PropertyType == field.FieldType)
            property.Set ??= field.SetValue;
    }

    // Unlike CreateJsonPropertyInfo, this keeps the field's own name, by which a constructor parameter is bound to it.
    private static JsonPropertyInfo Create<T>(FieldInfo field, string name, JsonSerializerOptions options) =>
        JsonMetadataServices.CreatePropertyInfo(
            options,
            new JsonPropertyInfoValues<T>
            {
                DeclaringType = field.DeclaringType!,
                PropertyName = field.Name,
                JsonPropertyName = name,
            }
        );

    private static JsonPropertyInfo Copy(JsonPropertyInfo member, string name, JsonTypeInfo type)
    {
        var create = typeof(PublicFields).GetMethod(nameof(Create), BindingFlags.Static | BindingFlags.NonPublic)!;
        var arguments = new object?[] { member.AttributeProvider, name, type.Options };
        var property = (JsonPropertyInfo)create.MakeGenericMethod(member.PropertyType).Invoke(null, arguments)!;
        property.AttributeProvider = member.AttributeProvider;
        property.CustomConverter = member.CustomConverter;
        property.NumberHandling = member.NumberHandling;
        property.ObjectCreationHandling = member.ObjectCreationHandling;
        property.Order = member.Order;
        property.IsRequired = member.IsRequired;
        property.IsExtensionData = member.IsExtensionData;
        property.IsGetNullable = member.IsGetNullable;
        property.IsSetNullable = member.IsSetNullable;
        property.Get = member.Get;
        property.ShouldSerialize = member.ShouldSerialize;
        return property;
    }

    private static bool IsIgnoredWhenReading(FieldInfo field)
    {
        var attribute = field.GetCustomAttribute<JsonIgnoreAttribute>() ?? field.DeclaringType!.GetCustomAttribute<JsonIgnoreAttribute>();
        return attribute?.Condition == JsonIgnoreCondition.WhenReading;
    }

    /// <summary>Marks the names that no attribute has chosen. The application's policy could give a field the name of a property.</summary>
    private sealed class DeferredNaming : JsonNamingPolicy
    {
        private const char Mark = '\0';

        public static DeferredNaming Instance { get; } = new();

        public static string Complete(string name, JsonNamingPolicy? policy)
        {
            if (!name.StartsWith(Mark))
                return name;

            return policy?.ConvertName(name[1..]) ?? name[1..];
        }

        public override string ConvertName(string name) => Mark + name;
    }
}
