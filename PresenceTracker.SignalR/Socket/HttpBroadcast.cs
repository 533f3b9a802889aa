using System.Runtime.InteropServices;
using System.Text.Json;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.SignalR.Socket;

/// <summary>A broadcast that a Supabase client sends over HTTP.</summary>
/// <param name="Room">The channel's topic in the tracker.</param>
internal sealed record HttpBroadcast(string Room, string Event, ReadOnlyMemory<byte> Payload)
{
    /// <summary>The limit of a socket's frame, because <c>send()</c> uses HTTP whenever it has no socket.</summary>
    public static readonly BodyLimit Limit = new("broadcast", SocketConnection.FrameBytesMax, "none");

    public static readonly BodyLimit BatchLimit = new("batch of broadcasts", 1024 * 1024, "none");

    private const int BatchCountMax = 100;

    private static readonly JsonDocumentOptions Options = new() { AllowDuplicateProperties = false };

    /// <summary>Reads the request of <c>httpSend</c>, whose path ends with <c>{topic}/events/{event}</c>.</summary>
    /// <exception cref="PresenceException">The request is invalid.</exception>
    public static HttpBroadcast ReadOne(HttpContext context, byte[] body)
    {
        var query = context.Request.Query;
        if (query["persist"] is [not "false", ..] || query.ContainsKey("persist[ttl]"))
            throw Invalid(SocketFrame.PersistUnsupported);

        var room = SocketJoin.RoomOf(NameInPath(context, "topic", ^3), QueryParameters.IsSet(query["private"], "private"));
        return new(room, NameInPath(context, "event", ^1), body);
    }

    /// <summary>Reads the body of <c>send()</c>: <c>{"messages": [{"topic", "event", "payload", "private"}]}</c>.</summary>
    /// <exception cref="PresenceException">The body or one of its messages is invalid.</exception>
    public static HttpBroadcast[] ReadBatch(byte[] body)
    {
        if (SocketFrame.Member(Parse(body), "messages") is not { ValueKind: JsonValueKind.Array } messages)
            throw Invalid("The body must be a JSON object with a 'messages' array.");

        SessionLimits.CheckCount("broadcasts in a request", messages.GetArrayLength(), BatchCountMax, "none");
        return [.. messages.EnumerateArray().Select(ReadMessage)];
    }

    private static HttpBroadcast ReadMessage(JsonElement message)
    {
        if (SocketJoin.TextIn(message, "topic") is not { Length: > 0 } channel || SocketJoin.TextIn(message, "event") is not { } name)
            throw Invalid("Each message must have a 'topic' and an 'event', which are strings.");
        if (SocketFrame.AsksToPersist(message))
            throw Invalid(SocketFrame.PersistUnsupported);

        var payload = SocketFrame.Member(message, "payload") is { } json ? JsonMarshal.GetRawUtf8Value(json) : "{}"u8;
        return payload.Length <= Limit.BytesMax
            ? new(SocketJoin.RoomOf(channel, SocketJoin.IsSet(message, "private")), name, payload.ToArray())
            : throw Limit.Exceeded($"{payload.Length} bytes");
    }

    private static JsonElement Parse(byte[] body)
    {
        try
        {
            return JsonElement.Parse(body, Options);
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            // The duplicate check throws InvalidOperationException for a property name with an unpaired surrogate.
            throw Invalid($"The body is not valid JSON: {Excerpt.Of(malformed.Message)}");
        }
    }

    private static string NameInPath(HttpContext context, string parameter, Index position)
    {
        // Routing cannot tell %2F from %252F, so prefer the segment that the client sent, unless the application has rewritten the path.
        var routed = RawPath.WithSlashes($"{context.Request.RouteValues[parameter]}");
        var segment = RawPath.Split(RawPath.Of(context).TrimEnd('/')).ElementAtOrDefault(position);
        return RawPath.Decode(segment ?? "") is { } sent && RawPath.WithSlashes(sent) == routed ? sent : routed;
    }

    private static PresenceRefusedException Invalid(string reason) => Refusal.Invalid(reason).ToException();
}
