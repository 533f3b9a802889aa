using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace PresenceTracker.SignalR.Client;

/// <summary>A message sent to a topic.</summary>
/// <param name="Name">The kind of message, such as <c>typing</c>.</param>
/// <param name="Payload">Any JSON value.</param>
/// <param name="Sender">The sender's key; null if the message has none, for example because a backend sent it.</param>
public sealed record RoomMessage(string Name, JsonElement Payload, string? Sender)
{
    internal JsonSerializerOptions Options { get; init; } = ClientJson.DefaultOptions;

    /// <summary>Deserializes the payload.</summary>
    /// <exception cref="JsonException">The payload cannot be deserialized as <typeparamref name="T"/>.</exception>
    public T? As<T>() => ClientJson.Read<T>(Payload, Options);

    /// <summary>Deserializes the payload if possible. Prefer it to <see cref="As"/>, because other clients can send any JSON.</summary>
    /// <returns>False if the payload is null or does not match <typeparamref name="T"/>.</returns>
    public bool TryAs<T>([NotNullWhen(true)] out T? payload) => ClientJson.TryRead(Payload, Options, out payload);
}
