using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace PresenceTracker.Messages;

/// <summary>A message published to a topic. Immutable.</summary>
/// <param name="topic">The topic.</param>
/// <param name="name">The message name, chosen by the sender, such as <c>new_msg</c> or <c>typing</c>.</param>
/// <param name="payload">Any JSON value, as UTF-8. Do not modify the buffer afterwards.</param>
/// <param name="sender">Identifies the sender, for example by its key. Optional.</param>
public sealed class TopicMessage(string topic, string name, ReadOnlyMemory<byte> payload, string? sender = null)
{
    // The options of the tracker that delivered the message; null until then.
    private JsonSerializerOptions? _jsonOptions;

    /// <summary>The topic that the message was published to.</summary>
    public string Topic { get; } = topic;

    /// <summary>The message name, such as <c>new_msg</c> or <c>typing</c>.</summary>
    public string Name { get; } = name;

    /// <summary>The content of the message, as UTF-8 encoded JSON.</summary>
    [JsonConverter(typeof(PayloadJsonConverter))]
    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>The sender, as specified by the publisher; null if none was specified.</summary>
    public string? Sender { get; } = sender;

    /// <summary>Deserializes the payload as <typeparamref name="T"/>.</summary>
    /// <param name="options">
    /// Default: the JSON options of the tracker that delivered the message, or else the System.Text.Json web defaults. If the type has no
    /// settable properties, its public fields are set.
    /// </param>
    /// <exception cref="JsonException">The JSON cannot be deserialized as <typeparamref name="T"/>.</exception>
    public T? As<T>(JsonSerializerOptions? options = null) =>
        JsonSerializer.Deserialize<T>(Payload.Span, ApplicationJson.ForCall(options) ?? _jsonOptions ?? ApplicationJson.Options);

    /// <summary>Deserializes the payload if possible. Prefer it to <see cref="As"/> for clients' messages, which can be any JSON.</summary>
    /// <returns>False if the payload is null or does not match <typeparamref name="T"/>.</returns>
    public bool TryAs<T>([NotNullWhen(true)] out T? payload) =>
        UntrustedJson.TryRead(Payload.Span, _jsonOptions ?? ApplicationJson.Options, out payload);

    /// <summary>Returns a message with the same topic, name and sender, and another payload.</summary>
    /// <param name="payload">Serialized with the JSON options that <see cref="As"/> uses by default.</param>
    /// <exception cref="InvalidPayloadException">The value does not serialize to JSON.</exception>
    public TopicMessage WithPayload<TPayload>(TPayload payload) =>
        new(Topic, Name, MessageCheck.Serialize(payload, _jsonOptions ?? ApplicationJson.Options), Sender) { _jsonOptions = _jsonOptions };

    public override string ToString() => $"{Name} in {Topic}: {Encoding.UTF8.GetString(Payload.Span)}";

    /// <returns>This instance, or a copy if a tracker with other options has already delivered it.</returns>
    internal TopicMessage WithJsonOptions(JsonSerializerOptions options)
    {
        Interlocked.CompareExchange(ref _jsonOptions, options, null);
        return _jsonOptions == options ? this : new TopicMessage(Topic, Name, Payload, Sender) { _jsonOptions = options };
    }
}
