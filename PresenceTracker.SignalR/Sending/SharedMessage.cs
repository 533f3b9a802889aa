using PresenceTracker.Messages;

namespace PresenceTracker.SignalR.Sending;

/// <summary>A topic's message on its way to the clients of this node. Each wire format is encoded once. Thread-safe.</summary>
internal sealed class SharedMessage(TopicMessage message, ulong id = 0) : SharedPayload(message.Payload.Length + MessageOverheadBytes)
{
    // Weak, so that a message that waits for a slow client does not keep the encodings that fast clients have finished with.
    private readonly EncodingCache _encodings = new((int)WireFormat.Count, isWeak: true);

    public TopicMessage Message { get; } = message;

    /// <summary>Whether a slow client needs only the latest message with this topic, name and sender.</summary>
    public bool IsReplaceable { get; init; }

    /// <returns>The same object for as long as a caller keeps it alive.</returns>
    public T Encoded<T>(WireFormat format, Func<TopicMessage, WireFormat, T> encode)
        where T : class =>
        _encodings.GetOrAdd((int)format, (Message, format, encode), static source => source.encode(source.Message, source.format));

    /// <summary>The hub's encoding with the ID by which a client that changes nodes skips duplicates.</summary>
    public T EncodedWithId<T>(Func<TopicMessage, ulong, T> encode)
        where T : class =>
        _encodings.GetOrAdd((int)WireFormat.Hub, (Message, id, encode), static source => source.encode(source.Message, source.id));
}

internal enum WireFormat
{
    Hub,
    EventStream,
    PhoenixV1,
    PhoenixV2,
    SupabaseV1,
    SupabaseV2,

    /// <summary>The number of formats.</summary>
    Count,
}
