using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace PresenceTracker.SignalR.Hubs.Protocols;

/// <summary>
/// Names the limit when a hub call is too large or too deeply nested. By itself SignalR closes the connection with a generic error.
/// </summary>
/// <param name="bytesMax">The hub's <see cref="HubOptions.MaximumReceiveMessageSize"/>.</param>
internal sealed class LimitReportingProtocol(IHubProtocol inner, long? bytesMax) : HubProtocolDecorator(inner)
{
    // The fixed limit of SignalR's JSON protocol.
    private const int DepthMax = 64;

    private const byte RecordSeparator = 0x1e;

    public static readonly Refusal TooDeep = new(
        PresenceErrorCode.TooLarge,
        $"The call is nested too deeply. Allowed: at most {DepthMax} levels of JSON, of which SignalR's envelope uses 2."
    );

    public override bool TryParseMessage(
        ref ReadOnlySequence<byte> input,
        IInvocationBinder binder,
        [NotNullWhen(true)] out HubMessage? message
    )
    {
        var all = input;
        try
        {
            if (Inner.TryParseMessage(ref input, binder, out message))
                return true;
        }
        catch (InvalidDataException) when (TransferFormat == TransferFormat.Text && all.PositionOf(RecordSeparator) is { } end)
        {
            message = FailureIfTooDeep(all.Slice(0, end));
            if (message is null)
                throw;

            input = all.Slice(all.GetPosition(1, end));
            return true;
        }

        // SignalR passes at most the limit, and cannot skip the rest of a message. It sends this text as it closes the connection.
        return all.Length >= bytesMax
            ? throw new Refusal(
                PresenceErrorCode.TooLarge,
                $"The call exceeds the limit of {bytesMax} bytes (option: MaximumReceiveMessageSize)."
            ).ToHubException()
            : false;
    }

    /// <returns>Null if the record is invalid for another reason.</returns>
    private static InvocationBindingFailureMessage? FailureIfTooDeep(ReadOnlySequence<byte> record)
    {
        var json = new Utf8JsonReader(record, new JsonReaderOptions { MaxDepth = int.MaxValue });
        var (isTooDeep, id, target) = (false, (string?)null, (string?)null);
        try
        {
            while (json.Read())
            {
                isTooDeep |= json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray && json.CurrentDepth >= DepthMax;
                if (json.TokenType != JsonTokenType.PropertyName || json.CurrentDepth != 1)
                    continue;

                if (json.ValueTextEquals("invocationId"u8) && json.Read())
                    id = json.GetString();
                else if (json.ValueTextEquals("target"u8) && json.Read())
                    target = json.GetString();
            }
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            return null;
        }

        return isTooDeep && target is not null ? new(id, target, ExceptionDispatchInfo.Capture(TooDeep.ToHubException())) : null;
    }
}
