using Google.Protobuf;
using PresenceTracker.Wire;
using Schema = PresenceTracker.Wire.Schema;

namespace PresenceTracker.Messages;

/// <summary>Encodes and decodes topic and channel messages. The sender encodes a message once for all recipients.</summary>
internal static class MessageCodec
{
    /// <param name="id">A random number that identifies the message on every node.</param>
    public static byte[] Encode(TopicMessage message, ulong id)
    {
        var encoded = new Schema.Message
        {
            Topic = message.Topic,
            Name = message.Name,
            Payload = UnsafeByteOperations.UnsafeWrap(message.Payload),
            Id = id,
        };
        if (message.Sender is { } sender)
            encoded.Sender = sender;

        return encoded.ToByteArray();
    }

    public static byte[] Encode(string channel, ReadOnlyMemory<byte> content) =>
        new Schema.Message { Channel = channel, Payload = UnsafeByteOperations.UnsafeWrap(content) }.ToByteArray();

    /// <returns>Either a topic message and its ID, or a channel name and its content.</returns>
    /// <exception cref="WireFormatException">The bytes are not a valid message.</exception>
    public static (TopicMessage? Message, ulong Id, string Channel, ReadOnlyMemory<byte> Content) Decode(ReadOnlyMemory<byte> encoded)
    {
        var fields = new FieldIndex(encoded.Span);
        var topic = fields.Text(Schema.Message.TopicFieldNumber, WireLimits.TopicBytesMax, "a topic");
        var name = fields.Text(Schema.Message.NameFieldNumber, WireLimits.MessageNameBytesMax, "the name of a message");
        var sender = fields.OptionalText(Schema.Message.SenderFieldNumber, WireLimits.MessageNameBytesMax, "the sender of a message");
        var channel = fields.Text(Schema.Message.ChannelFieldNumber, WireLimits.MessageNameBytesMax, "a channel");
        var id = fields.Fixed64(Schema.Message.IdFieldNumber);

        // Slice the input instead of copying the payload.
        var bytes = fields.Bytes(Schema.Message.PayloadFieldNumber);
        var payload = encoded.Span.Overlaps(bytes, out var at) ? encoded.Slice(at, bytes.Length) : default;
        return (topic.Length, channel.Length) switch
        {
            (> 0, 0) when name.Length > 0 => (new TopicMessage(topic, name, payload, sender), id, "", default),
            (0, > 0) => (null, 0, channel, payload),
            _ => throw new WireFormatException("a message without a valid topic or channel"),
        };
    }
}
