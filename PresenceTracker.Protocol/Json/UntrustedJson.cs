using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>Deserializes JSON that any client may have written.</summary>
internal static class UntrustedJson
{
    /// <returns>False if the JSON is null or does not match the type.</returns>
    public static bool TryRead<T>(ReadOnlySpan<byte> utf8, JsonSerializerOptions options, out T? value)
    {
        // Outside the try block: a type with conflicting attributes is a bug in the application, and not bad input.
        var type = (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
        try
        {
            value = JsonSerializer.Deserialize(utf8, type);
            return value is not null;
        }
        catch (Exception error) when (error is not ContractException)
        {
            // Constructors, setters and converters can reject a value with any exception.
            value = default;
            return false;
        }
    }
}
