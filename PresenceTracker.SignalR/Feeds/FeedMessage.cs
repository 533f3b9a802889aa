using System.Collections.Immutable;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Phoenix;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>An event for any number of clients. Each wire format is encoded once. Thread-safe.</summary>
/// <remarks>A state is a topic's full list of presences, and a diff is a change to it. A view is a client's live query.</remarks>
internal sealed class FeedMessage : SharedPayload
{
    private const string StateName = "presence_state";

    private readonly PresenceEncoder? _encode;
    private readonly EncodingCache _encodings = new((int)FeedFormat.Count, isWeak: false);
    private bool _isReserved;

    // Counts twice the payload's size, because both the payload and its wire encoding stay in memory.
    private FeedMessage(string name, string? topic, PresencePayload payload, PresenceEncoder? encode = null)
        : base(2L * payload.Utf8.Length) => (Name, Topic, Payload, _encode) = (name, topic, payload, encode);

    private FeedMessage(string name, string? topic, PresenceEncoder encode)
        : this(name, topic, Encode(encode, MetaExtras.None), encode) { }

    /// <summary>Encodes presences with the optional fields (extras) that a client has requested. See <see cref="ListFormat"/>.</summary>
    public delegate byte[] PresenceEncoder(MetaExtras extras, bool escapesKeys);

    public string Name { get; }

    /// <summary>Null if the event does not belong to a topic.</summary>
    public string? Topic { get; }

    /// <summary>The client's name for the view that this message changes; null for other messages.</summary>
    public string? ViewId { get; private init; }

    public PresencePayload Payload { get; }

    /// <summary>The topic snapshot in a state message; null for other messages.</summary>
    public TopicView? View { get; private init; }

    /// <summary>Encodes a <see cref="ChunkedState"/>; null for other messages.</summary>
    public Func<MetaExtras, IEnumerable<ReadOnlyMemory<byte>>>? Chunks { get; private init; }

    /// <summary>The payload for Phoenix clients. Keys such as <c>constructor</c> are escaped, because they break old phoenix.js.</summary>
    public PresencePayload EscapedPayload => NeedsEscaping ? Encode(_encode!, MetaExtras.None, escapesKeys: true) : Payload;

    /// <summary>Whether it is a state, a diff or a view's change, to which <see cref="MetaExtras"/> apply.</summary>
    public bool HasPresences => _encode is not null;

    public override long QueuedBytes => Payload.Utf8.Length;

    public bool IsState => Name == StateName;

    private bool NeedsEscaping { get; init; }

    /// <param name="fields">Extra data that the application has looked up for each key (user), such as a display name.</param>
    public static FeedMessage State(TopicView view, IReadOnlyDictionary<string, Meta> fields) =>
        new(StateName, view.Topic, (extras, escapesKeys) => PhoenixJson.State(view, new(fields, extras, escapesKeys)))
        {
            View = view,
            NeedsEscaping = view.Keys.Any(PrototypeNames.NeedsEscaping),
        };

    /// <summary>A large state that is encoded piece by piece as each client reads it. Its <see cref="Payload"/> is empty.</summary>
    public static FeedMessage ChunkedState(TopicView view, IReadOnlyDictionary<string, Meta> fields) =>
        new(StateName, view.Topic, PresencePayload.Empty)
        {
            View = view,
            Chunks = extras => PhoenixJson.StateChunks(view, new(fields, extras)),
        };

    /// <returns>Null if the changes cancel out.</returns>
    public static FeedMessage? Diff(TopicView after, ImmutableArray<PresenceEvent> changes, IReadOnlyDictionary<string, Meta> fields)
    {
        var diff = new PhoenixDiff(changes);
        if (diff.IsEmpty)
            return null;

        PresenceEncoder encode = (extras, escapesKeys) => PhoenixJson.Diff(diff, new(fields, extras, escapesKeys));
        return new("presence_diff", after.Topic, encode) { NeedsEscaping = diff.NeedsEscaping };
    }

    public static FeedMessage ViewChange(string id, string? topic, PresenceEncoder encode) =>
        new("presence_view", topic, encode) { ViewId = id };

    public static FeedMessage Count(string topic, TopicCount count) => new("presence_count", topic, PresencePayload.Count(count));

    /// <summary><c>presence_message(topic, {name, payload, sender, id})</c>.</summary>
    public static FeedMessage Message(TopicMessage message, ulong id) =>
        new("presence_message", message.Topic, PresencePayload.Message(message, id));

    public static FeedMessage KeysState(IEnumerable<string> online) => new("keys_state", null, PresencePayload.Keys(online));

    public static FeedMessage KeysRejected(IReadOnlyDictionary<string, Refusal> reasons) =>
        new("presence_keys_rejected", null, PresencePayload.Notices(reasons));

    public static FeedMessage KeysDiff(KeyDiff diff) => new("keys_diff", null, PresencePayload.Keys(diff));

    /// <summary>Returns a view's change for a client that has named the view differently. The payload is shared.</summary>
    public FeedMessage WithViewId(string id) => new(Name, Topic, Payload, _encode) { ViewId = id };

    public PresencePayload PayloadWith(MetaExtras extras) =>
        extras == MetaExtras.None || _encode is null ? Payload : Encode(_encode, extras);

    /// <summary>Returns the message in a wire format, which the first client that needs it encodes.</summary>
    public T Encoded<T>(FeedFormat format, Func<FeedMessage, FeedFormat, T> encode)
        where T : class =>
        _encodings.GetOrAdd((int)format, (Message: this, format, encode), static source => source.encode(source.Message, source.format));

    /// <returns>True only for the first caller, which counts the encoding against the node's memory limit for all recipients.</returns>
    public bool TryMarkMemoryReserved() => !Interlocked.Exchange(ref _isReserved, true);

    private static PresencePayload Encode(PresenceEncoder encode, MetaExtras extras, bool escapesKeys = false) =>
        new(encode(extras, escapesKeys));
}

internal enum FeedFormat
{
    SocketV1,
    SocketV2,

    /// <summary>Add the client's <see cref="MetaExtras"/>: each combination is a format.</summary>
    Hub,

    /// <inheritdoc cref="Hub"/>
    EventStream = Hub + (int)(MetaExtras.Node | MetaExtras.Since) + 1,

    /// <summary>The number of formats.</summary>
    Count = EventStream + (int)(MetaExtras.Node | MetaExtras.Since) + 1,
}
