using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.SignalR.Client;

/// <summary>Serializes the application's metas and payloads. It uses reflection only if the application has not turned that off.</summary>
internal sealed class ClientJson
{
    // The server rejects deeper metas.
    private const int MetaDepthMax = 32;

    private static readonly JsonElement EmptyObject = JsonElement.Parse("{}");

    private readonly JsonSerializerOptions _metaOptions;
    private readonly JsonSerializerOptions _payloadOptions;

    /// <param name="configured">The options that the application set on the client.</param>
    /// <param name="protocol">The options of the connection's JSON protocol.</param>
    public ClientJson(JsonSerializerOptions? configured, JsonSerializerOptions? protocol)
    {
        var chosen = configured ?? (JsonSerializer.IsReflectionEnabledByDefault ? null : protocol);
        Options = chosen is null ? DefaultOptions : WithResolver(chosen);
        _metaOptions = new JsonSerializerOptions(Options) { MaxDepth = MetaDepthMax };
        _metaOptions.MakeReadOnly();

        // Without options of its own, the client writes payloads like the other arguments of its connection.
        _payloadOptions = chosen is null && protocol is not null ? WithResolver(protocol) : Options;
    }

    public static JsonSerializerOptions DefaultOptions { get; } = WithResolver(new JsonSerializerOptions(JsonSerializerDefaults.Web));

    public JsonSerializerOptions Options { get; }

    public static bool IsEmptyObject(JsonElement json) => json.ValueKind == JsonValueKind.Object && json.GetPropertyCount() == 0;

    public static T? Read<T>(JsonElement json, JsonSerializerOptions options) => json.Deserialize(TypeInfoOf<T>(options));

    public static bool TryRead<T>(JsonElement json, JsonSerializerOptions options, out T? value)
    {
        // Outside the try block: a type that is missing from the application's context is a bug, and not bad input.
        var type = TypeInfoOf<T>(options);
        try
        {
            value = json.Deserialize(type);
            return value is not null;
        }
        catch (Exception error) when (error is not ContractException)
        {
            // Constructors, setters and converters can reject another client's JSON with any exception.
            value = default;
            return false;
        }
    }

    public static HubException NotSerializable(Exception error) =>
        new HubException($"The arguments cannot be serialized: {error.Message}", error).WithCode(PresenceErrorCodes.InvalidRequest);

    public static JsonElement WithoutMembers(JsonElement json, Func<string, bool> isRemoved)
    {
        var members = new Dictionary<string, JsonElement>();
        foreach (var member in json.EnumerateObject().Where(member => !isRemoved(member.Name)))
            members[member.Name] = member.Value;
        return WireValues.ToJson(members);
    }

    public JsonElement WriteMeta(object? meta)
    {
        if (MistakenValues.FaultOf(meta) is { } fault)
            throw new HubException($"Invalid meta: {fault}.").WithCode(PresenceErrorCodes.InvalidMeta);

        var json = meta is null ? EmptyObject : Write(meta, _metaOptions);

        // A meta that was read from a list has the members that the server adds.
        return json.ValueKind == JsonValueKind.Object && json.TryGetProperty("phx_ref", out _)
            ? WithoutMembers(json, name => name is "phx_ref" or "phx_ref_prev" or "phx_since" or "phx_node")
            : json;
    }

    public JsonElement WritePayload(object? payload)
    {
        if (payload is null)
            return WireValues.ToJson(null);
        if (MistakenValues.FaultOf(payload) is { } fault)
            throw new HubException($"Invalid message payload: {fault}.").WithCode(PresenceErrorCodes.InvalidRequest);

        return Write(payload, _payloadOptions);
    }

    private static JsonTypeInfo<T> TypeInfoOf<T>(JsonSerializerOptions options) => (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));

    private static JsonElement Write(object value, JsonSerializerOptions options)
    {
        try
        {
            return Serialize(value, options);
        }
        catch (Exception error) when (error is NotSupportedException or JsonException)
        {
            throw NotSerializable(error);
        }
    }

    // Serializing as object writes the type discriminator of a polymorphic base type.
    private static JsonElement Serialize(object value, JsonSerializerOptions options)
    {
        try
        {
            return JsonSerializer.SerializeToElement(value, TypeInfoOf<object>(options));
        }
        catch (Exception error)
            when ((error as JsonException)?.InnerException is InvalidOperationException || error is InvalidOperationException)
        {
            // Parsed JSON may have an unpaired surrogate. This is only the second attempt, because extension data does not support
            // a custom converter for JsonObject.
            return JsonSerializer.SerializeToElement(value, TypeInfoOf<object>(WellFormedText.ForParsedJson(options)));
        }
    }

    private static JsonSerializerOptions WithResolver(JsonSerializerOptions options)
    {
        // The trimmer treats IsReflectionEnabledByDefault as a constant, and removes the branch that needs reflection.
        if (JsonSerializer.IsReflectionEnabledByDefault)
            return ApplicationJson.Create(options);

        var copy = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = JsonTypeInfoResolver.Combine(options.TypeInfoResolver, WireJsonContext.Default),
            AllowOutOfOrderMetadataProperties = true,
        };
        copy.MakeReadOnly();
        return copy;
    }
}
