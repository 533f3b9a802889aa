using System.Text;
using System.Text.Json;

namespace PresenceTracker.Messages;

/// <summary>A message published to a topic. Immutable.</summary>
/// <param name="topic">The topic.</param>
/// <param name="name">The message name, chosen by the sender, such as <c>new_msg</c> or <c>typing</c>.</param>
/// <param name="payload">Any JSON value, as UTF-8. Do not modify the buffer afterwards.</param>
/// <param name="sender">Identifies the sender, for example by its key. Optional.</param>
public sealed class TopicMessage(string topic, string name, ReadOnlyMemory<byte> payload, string? sender = null)
{
    /// <summary>The topic that the message was published to.</summary>
    public string Topic { get; } = topic;

    /// <summary>The message name, such as <c>new_msg</c> or <c>typing</c>.</summary>
    public string Name { get; } = name;

    /// <summary>The content of the message, as UTF-8 encoded JSON.</summary>
    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>The sender, as specified by the publisher; null if none was specified.</summary>
    public string? Sender { get; } = sender;

    /// <summary>
    /// Deserializes the payload as <typeparamref name="T"/> with the System.Text.Json web defaults. To support types that keep their data
    /// in fields, public fields are also deserialized if the type has no settable properties.
    /// </summary>
    /// <exception cref="JsonException">The JSON cannot be deserialized as <typeparamref name="T"/>.</exception>
    public T? As<T>(JsonSerializerOptions? options = null) =>
        JsonSerializer.Deserialize<T>(Payload.Span, options ?? ApplicationJson.Options);

    public override string ToString() => $"{Name} in {Topic}: {Encoding.UTF8.GetString(Payload.Span)}";
}
