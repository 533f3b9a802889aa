using PresenceTracker.Messages;
using PresenceTracker.SignalR.Phoenix;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>An event for any number of clients. Each wire format is encoded once. Thread-safe.</summary>
internal sealed class FeedMessage : SharedPayload
{
    private const string StateName = "presence_state";

    private readonly Func<MetaExtras, bool, PresencePayload>? _encode;
    private readonly bool _needsEscaping;
    private readonly EncodingCache _encodings = new((int)FeedFormat.Count, isWeak: false);
    private bool _isReserved;

    // Counts twice the payload's size, because both the payload and its wire encoding stay in memory.
    private FeedMessage(string name, string? topic, PresencePayload payload)
        : base(2L * payload.Utf8.Length) => (Name, Topic, Payload) = (name, topic, payload);

    /// <param name="encode">
    /// Encodes the presences with the given extras. Its flag enables the key escaping of <see cref="PrototypeNames"/>.
    /// </param>
    /// <param name="needsEscaping">Whether any key must be escaped for Phoenix clients.</param>
    private FeedMessage(string name, string topic, Func<MetaExtras, bool, PresencePayload> encode, bool needsEscaping)
        : this(name, topic, encode(MetaExtras.None, false)) => (_encode, _needsEscaping) = (encode, needsEscaping);

    private FeedMessage(string viewId, string? topic, PresencePayload payload, Func<MetaExtras, bool, PresencePayload>? encode)
        : this("presence_view", topic, payload) => (ViewId, _encode) = (viewId, encode);

    public string Name { get; }

    /// <summary>Null if the event does not belong to a topic.</summary>
    public string? Topic { get; }

    /// <summary>The client's name for the view that this message changes; null for other messages.</summary>
    public string? ViewId { get; }

    public PresencePayload Payload { get; }

    /// <summary>The topic snapshot in a state message; null for other messages.</summary>
    public TopicView? View { get; private init; }

    /// <summary>Encodes a <see cref="ChunkedState"/>; null for other messages.</summary>
    public Func<MetaExtras, IEnumerable<ReadOnlyMemory<byte>>>? Chunks { get; private init; }

    /// <summary>The payload with its keys escaped for Phoenix clients.</summary>
    public PresencePayload EscapedPayload => _needsEscaping ? _encode!(MetaExtras.None, true) : Payload;

    /// <summary>Whether it is a state, a diff or a view's change, to which <see cref="MetaExtras"/> apply.</summary>
    public bool HasPresences => _encode is not null;

    public override long QueuedBytes => Payload.Utf8.Length;

    public bool IsState => Name == StateName;

    /// <param name="fields">The enricher's fields, by key.</param>
    public static FeedMessage State(TopicView view, IReadOnlyDictionary<string, Meta> fields) =>
        new(
            StateName,
            view.Topic,
            (extras, escapeKeys) => PresencePayload.State(view, fields, extras, escapeKeys),
            view.Keys.Any(PrototypeNames.NeedsEscaping)
        )
        {
            View = view,
        };

    /// <summary>A state that is encoded as each client reads it. Its <see cref="Payload"/> is empty.</summary>
    public static FeedMessage ChunkedState(TopicView view, IReadOnlyDictionary<string, Meta> fields) =>
        new(StateName, view.Topic, PresencePayload.Empty) { View = view, Chunks = extras => PhoenixJson.StateChunks(view, extras, fields) };

    /// <param name="fields">The enricher's fields, by key.</param>
    /// <returns>Null if the changes cancel out.</returns>
    public static FeedMessage? Diff(TopicView after, IReadOnlyList<PresenceEvent> changes, IReadOnlyDictionary<string, Meta> fields)
    {
        var diff = new PhoenixDiff(changes);
        return diff.IsEmpty
            ? null
            : new FeedMessage(
                "presence_diff",
                after.Topic,
                (extras, escapeKeys) => PresencePayload.Diff(diff, fields, extras, escapeKeys),
                diff.HasKey(PrototypeNames.NeedsEscaping)
            );
    }

    public static FeedMessage ViewChange(string id, string? topic, Func<MetaExtras, PresencePayload> encode) =>
        new(id, topic, encode(MetaExtras.None), (extras, _) => encode(extras));

    public static FeedMessage Count(string topic, TopicCount count) => new("presence_count", topic, PresencePayload.Count(count));

    /// <summary><c>presence_message(topic, {name, payload, sender})</c>.</summary>
    public static FeedMessage Message(TopicMessage message, ulong id) =>
        new("presence_message", message.Topic, PresencePayload.Message(message, id));

    public static FeedMessage KeysState(IEnumerable<string> online) => new("keys_state", null, PresencePayload.Keys(online));

    public static FeedMessage KeysRejected(IReadOnlyDictionary<string, Refusal> reasons) =>
        new("presence_keys_rejected", null, PresencePayload.Notices(reasons));

    public static FeedMessage KeysDiff(KeyDiff diff) => new("keys_diff", null, PresencePayload.Keys(diff));

    /// <summary>Returns a view's change for a client that has named the view differently. The payload is shared.</summary>
    public FeedMessage WithViewId(string id) => new(id, Topic, Payload, _encode);

    public PresencePayload PayloadWith(MetaExtras extras) =>
        extras == MetaExtras.None || _encode is null ? Payload : _encode(extras, false);

    /// <summary>Returns the message in a wire format, which the first client that needs it encodes.</summary>
    public T Encoded<T>(FeedFormat format, Func<FeedMessage, FeedFormat, T> encode)
        where T : class =>
        _encodings.GetOrAdd((int)format, (Message: this, format, encode), static source => source.encode(source.Message, source.format));

    /// <returns>
    /// True for the first caller only. That caller counts the encoding against the node's memory limit for all recipients.
    /// </returns>
    public bool TryMarkMemoryReserved() => !Interlocked.Exchange(ref _isReserved, true);
}

internal enum FeedFormat
{
    Hub,
    HubWithSince,
    SocketV1,
    SocketV2,

    /// <summary>Add the stream's <see cref="MetaExtras"/>: each combination is a format.</summary>
    EventStream,

    /// <summary>The number of formats.</summary>
    Count = EventStream + (int)(MetaExtras.Node | MetaExtras.Since) + 1,
}
