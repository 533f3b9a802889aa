using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// If a generated context lists only a base of an <c>object</c> value's type, System.Text.Json writes the members of that base. Our
/// fallback to reflection must not publish the others. The client for .NET compiles this file too.
/// </summary>
/// <remarks>A node's own options do not use this. They have always had the fallback, so their readers expect all members.</remarks>
internal sealed class ListedBases(IJsonTypeInfoResolver listed, IJsonTypeInfoResolver fallback) : IJsonTypeInfoResolver
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Preferring = new();

    /// <summary>Returns options that have no contract for such a type.</summary>
    /// <param name="options">A result of <see cref="ApplicationJson.Create"/>, whose last resolver is the fallback.</param>
    public static JsonSerializerOptions Prefer(JsonSerializerOptions options) => Preferring.GetValue(options, Create);

    public static TResult Write<TResult>(JsonSerializerOptions options, Func<JsonSerializerOptions, TResult> write)
    {
        var preferred = Prefer(options);
        try
        {
            return write(preferred);
        }
        catch (NotSupportedException) when (preferred != options)
        {
            // A value that is declared as the unlisted type needs its contract.
            return write(options);
        }
    }

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
        listed.GetTypeInfo(type, options)
        ?? (
            ApplicationJson.AncestorsOf(type).Exists(ancestor => ApplicationJson.HasMembers(listed.GetTypeInfo(ancestor, options)))
                ? null
                : fallback.GetTypeInfo(type, options)
        );

    private static JsonSerializerOptions Create(JsonSerializerOptions options)
    {
        var listed = options.TypeInfoResolverChain.SkipLast(1).ToArray();
        if (listed.All(resolver => resolver is NewtonsoftTokenResolver) || listed.Any(resolver => resolver is DefaultJsonTypeInfoResolver))
            return options;

        var copy = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = new ListedBases(JsonTypeInfoResolver.Combine(listed), options.TypeInfoResolverChain.Last()),
        };
        copy.MakeReadOnly();
        return copy;
    }
}
