using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>
/// Converts between JSON and MessagePack maps, for incoming metas and outgoing presence payloads. Other arguments pass through unchanged.
/// </summary>
/// <param name="inner">SignalR's MessagePack protocol.</param>
internal sealed class MessagePackProtocol(IHubProtocol inner) : HubProtocolDecorator(inner)
{
    public const string ProtocolName = "messagepack";

    // System.Text.Json's default of 64 levels, and one for the envelope.
    private const int DepthMax = 65;

    // Avoids six-byte escapes for non-ASCII letters, because the meta is stored and replicated exactly as serialized here.
    private static readonly JsonSerializerOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        if (!Inner.TryParseMessage(ref input, new MapBinder(binder), out message))
        {
            return false;
        }

        if (message is HubMethodInvocationMessage call)
        {
            try
            {
                ConvertArgumentsToJson(call.Arguments, binder.GetParameterTypes(call.Target));
            }
            catch (Exception unreadable) when (unreadable is JsonException or ArgumentException or NotSupportedException)
            {
                // The serializer reports excessive depth as a JsonException, and other values that JSON cannot hold as the other two.
                var failure = unreadable is JsonException ? LimitReportingProtocol.TooDeep.ToHubException() : unreadable;
                message = new InvocationBindingFailureMessage(call.InvocationId, call.Target, ExceptionDispatchInfo.Capture(failure));
            }
        }

        return true;
    }

    private static bool IsJson(Type type) => type == typeof(JsonElement) || type == typeof(JsonElement?);

    /// <summary>Converts the arguments that the hub method declares as <see cref="JsonElement"/>.</summary>
    private static void ConvertArgumentsToJson(object?[] arguments, IReadOnlyList<Type> types)
    {
        for (var i = 0; i < arguments.Length; i++)
        {
            // For a non-nullable JsonElement parameter, null becomes the JSON value null.
            if (types[i] == typeof(JsonElement) || (IsJson(types[i]) && arguments[i] is not null))
            {
                arguments[i] = JsonSerializer.SerializeToElement(arguments[i], JsonOptions);
            }
        }
    }

    protected override HubMessage BeforeWrite(HubMessage message)
    {
        if (message is CompletionMessage { Result: PresencePayload result } reply)
            return new CompletionMessage(reply.InvocationId!, error: null, MapOf(result), hasResult: true) { Headers = reply.Headers };
        if (message is not InvocationMessage call || !call.Arguments.Any(argument => argument is PresencePayload))
            return message;

        object?[] arguments = [.. call.Arguments.Select(argument => argument is PresencePayload payload ? MapOf(payload) : argument)];
        return new InvocationMessage(call.InvocationId, call.Target, arguments, call.StreamIds) { Headers = call.Headers };
    }

    private static object? MapOf(PresencePayload payload) => MapOf(JsonElement.Parse(payload.Utf8, new() { MaxDepth = DepthMax }));

    private static object? MapOf(JsonElement json) =>
        json.ValueKind switch
        {
            // If a property name is duplicated, the last value wins, as it does for JSON clients.
            JsonValueKind.Object => json.EnumerateObject()
                .GroupBy(field => field.Name, StringComparer.Ordinal)
                .ToDictionary(fields => fields.Key, fields => MapOf(fields.Last().Value), StringComparer.Ordinal),
            JsonValueKind.Array => json.EnumerateArray().Select(MapOf).ToArray(),
            JsonValueKind.String => json.GetString(),
            JsonValueKind.Number when json.TryGetInt64(out var signed) => signed,
            JsonValueKind.Number when json.TryGetUInt64(out var unsigned) => unsigned,
            JsonValueKind.Number => json.GetDouble(),
            JsonValueKind.True => true,
            JsonValueKind.False => false,
            _ => null,
        };

    /// <summary>Binds <see cref="JsonElement"/> parameters as <c>object</c>, so that they accept any MessagePack value.</summary>
    private sealed class MapBinder(IInvocationBinder inner) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => inner.GetReturnType(invocationId);

        public IReadOnlyList<Type> GetParameterTypes(string methodName)
        {
            var types = inner.GetParameterTypes(methodName);
            return types.Any(IsJson) ? [.. types.Select(type => IsJson(type) ? typeof(object) : type)] : types;
        }

        public Type GetStreamItemType(string streamId) => inner.GetStreamItemType(streamId);
    }
}
