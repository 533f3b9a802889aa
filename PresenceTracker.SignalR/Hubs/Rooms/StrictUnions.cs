using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>Reads unions with the application's own options, because their cases can differ only in what is required.</summary>
internal sealed class StrictUnions(JsonSerializerOptions strict) : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) =>
        strict.TryGetTypeInfo(typeToConvert, out var contract) && contract.Kind == JsonTypeInfoKind.Union;

    public override JsonConverter? CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter?)Activator.CreateInstance(typeof(Converter<>).MakeGenericType(typeToConvert), strict);

    private sealed class Converter<T>(JsonSerializerOptions strict) : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<T>(ref reader, strict);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, strict);
    }
}
