using System.Globalization;
using System.Text;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>Encodes server-sent events.</summary>
internal static class EventFrames
{
    public static ReadOnlyMemory<byte> KeepAlive { get; } = ": keep-alive\n\n"u8.ToArray();

    /// <summary>Returns the lines before the data of an event with a topic's full list (a state) or a change to it.</summary>
    /// <param name="id">
    /// Counts the events of one stream. The topic's version would reveal the activity of users who must appear offline to this client.
    /// </param>
    public static string PresenceHead(FeedMessage message, long id) =>
        string.Create(CultureInfo.InvariantCulture, $"{(message.IsState ? "retry: 1000\n" : "")}event: {message.Name}\nid: {id}\ndata: ");

    /// <summary>Returns the data: chunks for a large state, else bytes cached for each combination of optional fields (extras).</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Presence(FeedMessage message, MetaExtras extras) =>
        message.Chunks is { } chunks
            ? chunks(extras).Append("\n\n"u8.ToArray())
            : [message.Encoded(FeedFormat.EventStream + (int)extras, Encode)];

    /// <summary>
    /// Encodes a message event. It has no id: a client that reconnects receives the current presences, but no missed messages.
    /// </summary>
    public static byte[] Message(TopicMessage message) =>
        [.. "event: message\ndata: "u8, .. PresencePayload.Message(message).Utf8, .. "\n\n"u8];

    /// <summary>The last event of a stream that the server ends for a reason.</summary>
    public static byte[] Closed(Refusal reason) => [.. "event: closed\ndata: "u8, .. PresencePayload.Notice(reason).Utf8, .. "\n\n"u8];

    /// <summary>
    /// Escapes the three line breaks that JSON allows in a string, because readers such as Python's <c>iter_lines</c> split there. They
    /// cannot occur outside a string, so this works on any piece of an event that has whole characters.
    /// </summary>
    public static ReadOnlyMemory<byte> EscapeLineBreaks(ReadOnlyMemory<byte> piece)
    {
        var utf8 = piece.Span;
        if (utf8.IndexOf("\u0085"u8) < 0 && utf8.IndexOf("\u2028"u8) < 0 && utf8.IndexOf("\u2029"u8) < 0)
            return piece;

        return Encoding.UTF8.GetBytes(
            Encoding
                .UTF8.GetString(utf8)
                .Replace("\u0085", @"\u0085", StringComparison.Ordinal)
                .Replace("\u2028", @"\u2028", StringComparison.Ordinal)
                .Replace("\u2029", @"\u2029", StringComparison.Ordinal)
        );
    }

    private static byte[] Encode(FeedMessage message, FeedFormat format) =>
        [.. message.PayloadWith((MetaExtras)(format - FeedFormat.EventStream)).Utf8, .. "\n\n"u8];
}
