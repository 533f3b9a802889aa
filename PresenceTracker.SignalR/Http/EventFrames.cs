using System.Globalization;
using System.Text;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http;

/// <summary>Encodes server-sent events.</summary>
internal static class EventFrames
{
    public static ReadOnlyMemory<byte> KeepAlive { get; } = ": keep-alive\n\n"u8.ToArray();

    /// <summary>Returns the pieces of a state or diff event. Streams with the same extras share an event that has one piece.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Presence(FeedMessage message, MetaExtras extras) =>
        message.Chunks is { } chunks
            ? chunks(extras).Prepend(HeadOf(message)).Append("\n\n"u8.ToArray())
            : [message.Encoded(FeedFormat.EventStream + (int)extras, Encode)];

    /// <summary>
    /// Encodes a message event. It has no id: a client that reconnects receives the current presences, but no missed messages.
    /// </summary>
    public static byte[] Message(TopicMessage message) =>
        [.. "event: message\ndata: "u8, .. PresencePayload.Message(message).Utf8, .. "\n\n"u8];

    /// <summary>The last event of a stream that the server ends for a reason.</summary>
    public static byte[] Closed(Refusal reason) => [.. "event: closed\ndata: "u8, .. PresencePayload.Notice(reason).Utf8, .. "\n\n"u8];

    private static byte[] Encode(FeedMessage message, FeedFormat format) =>
        [.. HeadOf(message), .. message.PayloadWith((MetaExtras)(format - FeedFormat.EventStream)).Utf8, .. "\n\n"u8];

    private static byte[] HeadOf(FeedMessage message)
    {
        var retry = message.IsState ? "retry: 1000\n" : "";
        return Encoding.UTF8.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"{retry}event: {message.Name}\nid: {message.Version}\ndata: ")
        );
    }
}
