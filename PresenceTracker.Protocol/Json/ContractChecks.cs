using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Rejects the values that System.Text.Json would silently empty, or publish against the application's intent. Newtonsoft.Json is
/// referred to by name, so that no package depends on it.
/// </summary>
internal static class ContractChecks
{
    private const BindingFlags DeclaredInstance =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private const int NewtonsoftOptIn = 1;

    public static void AddTo(JsonTypeInfo type)
    {
        // A converter is responsible for its JSON.
        if (type.Kind == JsonTypeInfoKind.None)
            return;

        if (ApplicationJson.AncestorsOf(type.Type).Append(type.Type).Any(ancestor => ancestor.FullName == "Newtonsoft.Json.Linq.JToken"))
        {
            type.OnSerializing += _ =>
                throw new ContractException(
                    $"System.Text.Json cannot serialize {type.Type}. Pass JsonNode.Parse(token.ToString()), or add a converter"
                );
        }
        else if (type.Kind == JsonTypeInfoKind.Object && !ApplicationJson.HasMembers(type))
        {
            type.OnSerializing += value => RejectIfHasData(value.GetType(), type);
        }
        else if (type.Properties.Where(IsPrivateOnlyInNewtonsoft).FirstOrDefault()?.AttributeProvider is MemberInfo member)
        {
            type.OnSerializing += _ =>
                throw new ContractException(
                    $"Newtonsoft.Json omits {type.Type}.{member.Name}, but System.Text.Json would publish it. "
                        + "Mark it [System.Text.Json.Serialization.JsonIgnore] or [JsonInclude]"
                );
        }

        if (IsReadAsZeros(type))
        {
            type.OnDeserializing += _ =>
                throw new ContractException(
                    $"Reading {type.Type} would lose all its members, because none can be set. Mark its constructor [JsonConstructor]"
                );
        }
    }

    public static bool IsOmittedByNewtonsoft(MemberInfo member) =>
        Has(member, "Newtonsoft.Json.JsonIgnoreAttribute")
        || (
            ApplicationJson.AncestorsOf(member.DeclaringType!).Append(member.DeclaringType!).Any(type => type.CustomAttributes.Any(IsOptIn))
            && !Has(member, "Newtonsoft.Json.JsonPropertyAttribute")
        );

    private static bool IsPrivateOnlyInNewtonsoft(JsonPropertyInfo property) =>
        property is { Get: not null, AttributeProvider: MemberInfo member }
        && IsOmittedByNewtonsoft(member)
        && !member.IsDefined(typeof(JsonIncludeAttribute))
        && member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition != JsonIgnoreCondition.WhenWriting;

    private static bool Has(MemberInfo member, string attribute) =>
        Attribute.GetCustomAttributes(member, inherit: true).Any(applied => applied.GetType().FullName == attribute);

    private static bool IsOptIn(CustomAttributeData attribute) =>
        attribute.AttributeType.FullName == "Newtonsoft.Json.JsonObjectAttribute"
        && attribute
            .ConstructorArguments.Concat(attribute.NamedArguments.Select(named => named.TypedValue))
            .Any(argument => argument is { ArgumentType.FullName: "Newtonsoft.Json.MemberSerialization", Value: NewtonsoftOptIn });

    private static void RejectIfHasData(Type actual, JsonTypeInfo declared)
    {
        // A contract that lists ignored members is empty on purpose, as far as those members go.
        var isUnlisted = declared.Properties.Count == 0;
        if (!FieldsOf(actual).Any(field => field.IsPublic ? !field.IsDefined(typeof(JsonIgnoreAttribute)) : isUnlisted))
            return;

        var advice =
            actual == declared.Type
                ? "Add public properties, mark members [JsonInclude], or set IncludeFields"
                : $"Declare it as its own type instead of {declared.Type}, or list it there in [JsonDerivedType]";
        throw new ContractException($"A value of {actual} would lose all its members. {advice}");
    }

    // System.Text.Json calls a struct's constructor only if that is marked.
    private static bool IsReadAsZeros(JsonTypeInfo type) =>
        type is { Kind: JsonTypeInfoKind.Object, Type.IsValueType: true, CreateObject: not null }
        && ApplicationJson.HasMembers(type)
        && type.Properties.All(property => property.Set is null)
        && FieldsOf(type.Type).Any();

    private static IEnumerable<FieldInfo> FieldsOf(Type type) =>
        ApplicationJson.AncestorsOf(type).Append(type).SelectMany(declaring => declaring.GetFields(DeclaredInstance));
}
