using System.Text.Json;
using System.Text.Json.Serialization;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.Wire;

/// <summary>Encodes the messages with which nodes confirm logins. They are rare, and travel as JSON on a node channel.</summary>
internal static partial class LoginCodec
{
    public static byte[] Encode(LoginMessage message) => JsonSerializer.SerializeToUtf8Bytes(message, Json.Default.LoginMessage);

    /// <returns>Null if the message is malformed.</returns>
    public static LoginMessage? Decode(ReadOnlySpan<byte> content)
    {
        try
        {
            var message = JsonSerializer.Deserialize(content, Json.Default.LoginMessage);
            return message?.Key is null || message.Active?.Any(login => login.Age < TimeSpan.Zero) == true ? null : message;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    [JsonSerializable(typeof(LoginMessage))]
    private sealed partial class Json : JsonSerializerContext;
}
