using System.Text;
using System.Text.Json;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Socket;

/// <summary>
/// Encodes and sends Phoenix Channels frames: <c>[joinRef, ref, topic, event, payload]</c> in V2, an object in V1. A push is a prefix per
/// join plus a shared suffix. Unlike a Phoenix broadcast, a V2 push has the join ref (the client's id for one join). Without it,
/// a client that rejoins would apply a late diff of its previous join, and list those users forever. Thread-safe.
/// </summary>
internal static class SocketFrames
{
    public static Task SendOkAsync(this SocketConnection connection, SocketFrame request, Action<Utf8JsonWriter>? writeMembers = null) =>
        ReplyAsync(connection, request, "ok", writeMembers);

    public static Task SendErrorAsync(this SocketConnection connection, SocketFrame request, Refusal refusal) =>
        ReplyAsync(connection, request, "error", refusal.WriteTo);

    /// <summary>Sends the last frame of a join.</summary>
    /// <param name="reason">Why the join ended, if the client did not end it itself.</param>
    public static Task SendCloseAsync(this SocketConnection connection, string? joinRef, string topic, Refusal? reason) =>
        SendFrameAsync(connection, joinRef, joinRef, topic, "phx_close", json => reason?.WriteTo(json));

    /// <summary>Ends the join, and makes the client rejoin.</summary>
    public static Task SendChannelErrorAsync(this SocketConnection connection, SocketChannel channel, Refusal reason) =>
        SendFrameAsync(connection, channel.JoinRef, channel.JoinRef, channel.Topic, "phx_error", reason.WriteTo);

    public static Task SendUpdateRejectedAsync(this SocketConnection connection, SocketChannel channel, Refusal reason) =>
        SendFrameAsync(connection, channel.JoinRef, null, channel.Topic, "presence_update_rejected", reason.WriteTo);

    /// <summary>Sends Supabase's event for an error that is not the reply to a client's request.</summary>
    public static Task SendSystemErrorAsync(this SocketConnection connection, SocketChannel channel, Refusal reason) =>
        SendFrameAsync(connection, channel.JoinRef, @ref: null, channel.Topic, "system", json =>
        {
            json.WriteString("extension", "system");
            json.WriteString("channel", channel.Topic[SocketJoin.RealtimePrefix.Length..]);
            json.WriteString("status", "error");
            json.WriteString("message", reason.Message);
            json.WriteString("code", reason.Code.ToString());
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

    private static Task ReplyAsync(SocketConnection connection, SocketFrame request, string status, Action<Utf8JsonWriter>? writeMembers) =>
        SendFrameAsync(connection, request.JoinRef, request.Ref, request.Topic, "phx_reply", json =>
        {
            json.WriteString("status", status);
            json.WriteStartObject("response");
            writeMembers?.Invoke(json);
            json.WriteEndObject();
        });

    /// <summary>Sends a frame whose payload is an object with these members. The refs are raw JSON, or null if there is none.</summary>
    private static Task SendFrameAsync(
        SocketConnection connection,
        string? joinRef,
        string? @ref,
        string topic,
        string name,
        Action<Utf8JsonWriter> members
    )
    {
        var frame = JsonText.Of(json =>
        {
            if (connection.Version == SocketVersion.V2)
            {
                json.WriteStartArray();
                json.WriteRawValue(joinRef ?? "null", skipInputValidation: true);
                json.WriteRawValue(@ref ?? "null", skipInputValidation: true);
                json.WriteStringValue(topic);
                json.WriteStringValue(name);
                json.WriteStartObject();
                members(json);
                json.WriteEndObject();
                json.WriteEndArray();
            }
            else
            {
                json.WriteStartObject();
                json.WriteString("topic", topic);
                json.WriteString("event", name);
                json.WriteStartObject("payload");
                members(json);
                json.WriteEndObject();
                json.WritePropertyName("ref");
                json.WriteRawValue(@ref ?? "null", skipInputValidation: true);
                json.WriteEndObject();
            }
        });
        return connection.SendAsync(frame);
    }
}
