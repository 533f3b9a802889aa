using System.Text;
using System.Text.Json;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Encodes frames for clients. A server push has two parts: a prefix that identifies the join, and a remainder shared by all recipients.
/// Phoenix broadcasts without a join ref, so a diff sent before a client left and rejoined is mistaken for a diff of the new join, and the
/// users in it stay listed forever. Thread-safe.
/// </summary>
internal static class SocketFrames
{
    public static ReadOnlyMemory<byte> Ok(SocketVersion version, SocketFrame request, Action<Utf8JsonWriter>? writeMembers = null) =>
        Reply(version, request, "ok", writeMembers);

    public static ReadOnlyMemory<byte> Error(SocketVersion version, SocketFrame request, Refusal refusal) =>
        Reply(version, request, "error", refusal.WriteTo);

    /// <summary>The last frame that the server sends for a join.</summary>
    /// <param name="reason">Why the join ended, if the client did not end it itself.</param>
    public static ReadOnlyMemory<byte> Closed(SocketVersion version, string? joinRef, string topic, Refusal? reason = null) =>
        Encode(version, joinRef, joinRef, topic, "phx_close", json =>
        {
            json.WriteStartObject();
            reason?.WriteTo(json);
            json.WriteEndObject();
        });

    /// <summary>Encodes <c>phx_error</c>, which ends the join and makes the client rejoin.</summary>
    public static ReadOnlyMemory<byte> ChannelError(SocketVersion version, string? joinRef, string topic, Refusal reason) =>
        Encode(version, joinRef, joinRef, topic, "phx_error", json =>
        {
            json.WriteStartObject();
            reason.WriteTo(json);
            json.WriteEndObject();
        });

    public static ReadOnlyMemory<byte> UpdateRejected(SocketVersion version, string? joinRef, string topic, Refusal reason) =>
        Encode(version, joinRef, @ref: null, topic, "presence_update_rejected", json =>
        {
            json.WriteStartObject();
            reason.WriteTo(json);
            json.WriteEndObject();
        });

    /// <summary>Supabase's event for an error that is not the reply to a push.</summary>
    public static ReadOnlyMemory<byte> SystemError(SocketVersion version, string? joinRef, string topic, Refusal reason) =>
        Encode(version, joinRef, @ref: null, topic, "system", json =>
        {
            json.WriteStartObject();
            json.WriteString("extension", "system");
            json.WriteString("channel", topic[SocketJoin.RealtimePrefix.Length..]);
            json.WriteString("status", "error");
            json.WriteString("message", reason.Message);
            json.WriteString("code", reason.Code.ToString());
            json.WriteEndObject();
        });

    /// <param name="joinRef">The client's join ref as raw JSON; null if it sent none.</param>
    public static byte[] PushPrefix(SocketVersion version, string? joinRef, string topic)
    {
        var name = PhoenixJson.WriterOptions.Encoder!.Encode(topic);
        return Encoding.UTF8.GetBytes(version == SocketVersion.V2 ? $"[{joinRef ?? "null"},null,\"{name}\"," : $"{{\"topic\":\"{name}\",");
    }

    /// <param name="payload">The payload as UTF-8 JSON.</param>
    public static byte[] PushSuffix(SocketVersion version, string name, ReadOnlySpan<byte> payload)
    {
        var text = PhoenixJson.WriterOptions.Encoder!.Encode(name);
        var (before, after) =
            version == SocketVersion.V2 ? ($"\"{text}\",", "]") : ($"\"event\":\"{text}\",\"payload\":", ",\"ref\":null}");
        var rest = new byte[Encoding.UTF8.GetByteCount(before) + payload.Length + after.Length];
        payload.CopyTo(rest.AsSpan(Encoding.UTF8.GetBytes(before, rest)));
        Encoding.UTF8.GetBytes(after, rest.AsSpan(^after.Length));
        return rest;
    }

    private static byte[] Reply(SocketVersion version, SocketFrame request, string status, Action<Utf8JsonWriter>? writeMembers) =>
        Encode(version, request.JoinRef, request.Ref, request.Topic, "phx_reply", json =>
        {
            json.WriteStartObject();
            json.WriteString("status", status);
            json.WriteStartObject("response");
            writeMembers?.Invoke(json);
            json.WriteEndObject();
            json.WriteEndObject();
        });

    /// <param name="joinRef">The client's join ref as raw JSON; null if it sent none.</param>
    /// <param name="ref">The ref of the client's frame as raw JSON; null if there is none.</param>
    private static byte[] Encode(
        SocketVersion version,
        string? joinRef,
        string? @ref,
        string topic,
        string name,
        Action<Utf8JsonWriter> writePayload
    ) =>
        JsonText.Of(json =>
        {
            if (version == SocketVersion.V2)
            {
                json.WriteStartArray();
                json.WriteRawValue(joinRef ?? "null", skipInputValidation: true);
                json.WriteRawValue(@ref ?? "null", skipInputValidation: true);
                json.WriteStringValue(topic);
                json.WriteStringValue(name);
                writePayload(json);
                json.WriteEndArray();
            }
            else
            {
                json.WriteStartObject();
                json.WriteString("topic", topic);
                json.WriteString("event", name);
                json.WritePropertyName("payload");
                writePayload(json);
                json.WritePropertyName("ref");
                json.WriteRawValue(@ref ?? "null", skipInputValidation: true);
                json.WriteEndObject();
            }
        });
}
