using System.Text.Json;
using System.Text.Unicode;
using PresenceTracker.Configuration;

namespace PresenceTracker.Messages;

/// <summary>Validates a message before it is delivered to any recipient.</summary>
internal static class MessageCheck
{
    // The SignalR .NET client closes its connection if JSON is nested more than 64 levels deep. The hub adds three levels.
    private const int DepthMax = 61;

    public static void Check(TopicMessage message, PresenceSettings settings)
    {
        settings.CheckTopic(message.Topic);
        settings.CheckMessage(message.Name, message.Sender, message.Payload.Length);
        if (FindError(message.Payload.Span) is { } error)
        {
            throw new InvalidPayloadException(Excerpt.Of(message.Payload.Span), error, "payload");
        }
    }

    /// <exception cref="InvalidPayloadException">The value does not serialize to JSON.</exception>
    public static byte[] Serialize<TPayload>(TPayload payload, JsonSerializerOptions options)
    {
        if (MistakenValues.FaultOf(payload) is { } mistake)
        {
            throw new InvalidPayloadException(Excerpt.OfType(payload), mistake, nameof(payload))
            {
                PlainMessage = $"Invalid message payload: {mistake}.",
            };
        }

        // Serialization runs the caller's getters and converters, which can throw any exception.
        try
        {
            return Discriminators.Serialize(payload, options);
        }
        catch (Exception unserializable)
        {
            // The serializer wraps the cause in an exception with a generic message.
            var error = unserializable.GetBaseException().Message;
            throw new InvalidPayloadException(Excerpt.OfType(payload), error, nameof(payload));
        }
    }

    private static string? FindError(ReadOnlySpan<byte> json)
    {
        // Utf8JsonReader does not validate the UTF-8 inside strings.
        if (!Utf8.IsValid(json))
            return "not valid UTF-8";

        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = DepthMax });
        try
        {
            while (reader.Read())
            {
                // Throws for an unpaired surrogate, which would otherwise fail later, when the message is written to a client.
                if (reader.ValueIsEscaped)
                    _ = reader.GetString();
            }

            return null;
        }
        catch (JsonException malformed)
        {
            return Excerpt.Of(malformed.Message);
        }
        catch (InvalidOperationException)
        {
            return "it contains an unpaired surrogate, such as \"\\ud83d\"";
        }
    }
}
