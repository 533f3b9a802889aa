using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace PresenceTracker;

/// <summary>
/// Serializes Newtonsoft's <c>JToken</c> as the JSON that it holds. System.Text.Json would take it for nested empty arrays. It uses
/// reflection, so that the client does not depend on that package.
/// </summary>
/// <remarks>A converter in the options would turn off the generated writers of the application's context.</remarks>
internal sealed class NewtonsoftTokenResolver : IJsonTypeInfoResolver
{
    private interface IContractSource
    {
        JsonTypeInfo CreateContract(JsonSerializerOptions options);
    }

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var token = type;
        while (token is { FullName: not "Newtonsoft.Json.Linq.JToken" })
            token = token.BaseType;
        if (token is null || options.Converters.Any(converter => converter.CanConvert(type)))
            return null;

        return ((IContractSource)Activator.CreateInstance(typeof(Converter<>).MakeGenericType(type), token)!).CreateContract(options);
    }

    private sealed class Converter<T> : JsonConverter<T>, IContractSource
    {
        private readonly Type _reader;
        private readonly Type _writer;
        private readonly MethodInfo _readFrom;
        private readonly MethodInfo _writeTo;
        private readonly PropertyInfo _dateParsing;
        private readonly Array _noConverters;

        public Converter(Type token)
        {
            (_reader, _writer) = (Find("JsonTextReader"), Find("JsonTextWriter"));
            _noConverters = Array.CreateInstance(Find("JsonConverter"), 0);
            _readFrom = token.GetMethod("ReadFrom", [_reader])!;
            _writeTo = token.GetMethod("WriteTo", [_writer, _noConverters.GetType()])!;
            _dateParsing = _reader.GetProperty("DateParseHandling")!;

            Type Find(string name) => token.Assembly.GetType($"Newtonsoft.Json.{name}", throwOnError: true)!;
        }

        public JsonTypeInfo CreateContract(JsonSerializerOptions options) => JsonMetadataServices.CreateValueInfo<T>(options, this);

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            using var text = new StringReader(JsonElement.ParseValue(ref reader).GetRawText());
            var tokens = Activator.CreateInstance(_reader, text);

            // Otherwise text that looks like a date would be converted to local time.
            _dateParsing.SetValue(tokens, Enum.Parse(_dateParsing.PropertyType, "None"));
            try
            {
                return (T)_readFrom.Invoke(null, [tokens])!;
            }
            catch (Exception error) when (error is InvalidCastException or TargetInvocationException)
            {
                throw new JsonException($"The JSON value could not be converted to {typeToConvert}.", error);
            }
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            using var text = new StringWriter(CultureInfo.InvariantCulture);
            _writeTo.Invoke(value, [Activator.CreateInstance(_writer, text), _noConverters]);
            using var json = JsonDocument.Parse(text.ToString());
            json.WriteTo(writer);
        }
    }
}
