using System.Text;

namespace PresenceTracker.Protocol.Removals;

/// <summary>A removal by key or owner, or a kick. Each node applies it to those of its own presences that began earlier.</summary>
/// <param name="Disconnects">Whether the connections that own the presences close too.</param>
internal sealed record RemovalCall(RemovalFilter Filter, bool Disconnects, string Reason, LeaseStamp Began)
{
    // Field tags, lengths, flags and the stamp on the wire, rounded up.
    private const int EncodedOverheadBytes = 32;

    /// <summary>Whether the caller was waiting for the receiver when this copy was sent.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>The user whose other connections close too, including those without a presence.</summary>
    public string? KickedUser => Disconnects && Filter is { Topic: null, Owner: null } ? Filter.Key : null;

    /// <summary>The topic of the room that is being closed. No other removal names only a topic.</summary>
    public string? ClosedRoom => Filter is { Key: null, Owner: null } ? Filter.Topic : null;

    public int EncodedBytesMax =>
        EncodedOverheadBytes + BytesOf(Filter.Topic) + BytesOf(Filter.Key) + BytesOf(Filter.Owner) + BytesOf(Reason);

    private static int BytesOf(string? text) => Encoding.UTF8.GetByteCount(text ?? "");
}

/// <summary>Selects presences. Null matches any value, but at least one value is required.</summary>
/// <param name="Topic">Null matches all topics except the tracker's own, in which a removal would lift a ban or stop a handler.</param>
internal readonly record struct RemovalFilter(string? Topic, string? Key, string? Owner)
{
    public static bool IsReserved(string topic) => topic is ReservedTopics.Bans or ReservedTopics.Handlers;

    public bool Matches(Presence presence) => (Owner is null || presence.IsOwnedBy(Owner)) && Matches(presence.Topic, presence.Key);

    public bool Matches(PresenceId id) => (Owner is null || id.Owner == Owner) && Matches(id.Topic, id.Key);

    private bool Matches(string topic, string key) => (Key is null || key == Key) && (Topic is null ? !IsReserved(topic) : topic == Topic);
}
