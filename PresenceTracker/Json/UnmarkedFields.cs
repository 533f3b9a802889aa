using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;

namespace PresenceTracker;

/// <summary>
/// Warns once of each class whose public fields are published with some JSON options, and left out with others. The client for .NET
/// compiles this file too. Thread-safe.
/// </summary>
/// <param name="log">Runs the given action with the logger.</param>
internal sealed partial class UnmarkedFields(JsonSerializerOptions options, Action<Action<ILogger>> log)
{
    private readonly ConcurrentDictionary<Type, bool> _checked = new();

    /// <summary>Checks a type that is being written, and the types within it.</summary>
    public void Check(Type type)
    {
        if (!_checked.ContainsKey(type) && _checked.TryAdd(type, true) && ContractOf(type) is { } contract)
            Check(contract);
    }

    [LoggerMessage(
        1110,
        LogLevel.Warning,
        "The public fields {Fields} of {Type} are {Outcome} with the current JSON options. "
            + "Mark each field [JsonInclude] to publish it to clients, or [JsonIgnore] to keep it private."
    )]
    private static partial void LogUnmarked(ILogger logger, string fields, Type type, string outcome);

    private void Check(JsonTypeInfo contract)
    {
        if (FieldContracts.AmbiguousFields(contract) is { Count: > 0 } fields)
        {
            var isPublished = contract.Properties.Any(member => fields.Exists(field => field.Equals(member.AttributeProvider)));
            var names = string.Join(", ", fields.Select(field => field.Name));
            log(logger => LogUnmarked(logger, names, contract.Type, isPublished ? "published" : "left out"));
        }

        foreach (var member in contract.Properties.Where(member => member is { Get: not null, CustomConverter: null }))
            Check(member.PropertyType);
        foreach (var derived in contract.PolymorphismOptions?.DerivedTypes ?? [])
            Check(derived.DerivedType);
        if (contract.ElementType is { } element)
            Check(element);
    }

    private JsonTypeInfo? ContractOf(Type type)
    {
        try
        {
            return options.GetTypeInfo(type);
        }
        catch (Exception)
        {
            // If the serializer needs this contract, it reports the error itself.
            return null;
        }
    }
}
