using System.Text;

namespace PresenceTracker.Protocol.Removals;

/// <summary>
/// A record in the log of commands. Each node applies it to those of its own presences or connections that began earlier.
/// </summary>
/// <param name="Filter">For a command that concerns a user's connections, the key is the user.</param>
/// <param name="Reason">The reason of a removal, or the ID of the sign-in that has ended.</param>
internal sealed record RemovalCall(RemovalFilter Filter, RemovalAction Action, string Reason, LeaseStamp Began)
{
    // Field tags, lengths, flags, the stamp and the names that the wire adds, rounded up.
    private const int EncodedOverheadBytes = 56;

    /// <summary>Whether the caller was waiting for the receiver when this copy was sent.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>Whether the connections that own the presences close too.</summary>
    public bool Disconnects => Action == RemovalAction.Disconnect;

    /// <summary>False for a command that only concerns a user's connections.</summary>
    public bool EndsPresences => Action is not (RemovalAction.Reauthorize or RemovalAction.SignOut);

    /// <summary>The user whose other connections close too, including those without a presence.</summary>
    public string? KickedUser => Disconnects && Filter is { Topic: null, Owner: null } ? Filter.Key : null;

    public int EncodedBytesMax =>
        EncodedOverheadBytes + BytesOf(Filter.Topic) + BytesOf(Filter.Key) + BytesOf(Filter.Owner) + BytesOf(Reason);

    private static int BytesOf(string? text) => Encoding.UTF8.GetByteCount(text ?? "");
}

/// <summary>The numbers above <see cref="Disconnect"/> are part of the wire format.</summary>
internal enum RemovalAction
{
    Remove = 0,
    Disconnect = 1,

    /// <summary>The owner's end of a lease, which a holder has missed.</summary>
    EndLease = 2,

    Reauthorize = 3,
    SignOut = 4,
}

/// <summary>Selects presences. Null matches any value, but at least one value is required.</summary>
/// <param name="Topic">Null matches all topics except the tracker's own, in which a removal would stop a handler.</param>
internal readonly record struct RemovalFilter(string? Topic, string? Key, string? Owner)
{
    public bool NamesOnePresence => this is { Topic: not null, Key: not null, Owner: not null };

    public static RemovalFilter Of(PresenceId id) => new(id.Topic, id.Key, id.Owner);

    public static bool IsReserved(string topic) => topic is ReservedTopics.Bans or ReservedTopics.Handlers;

    public bool Matches(Presence presence) => (Owner is null || presence.IsOwnedBy(Owner)) && Matches(presence.Topic, presence.Key);

    public bool Matches(PresenceId id) => (Owner is null || id.Owner == Owner) && Matches(id.Topic, id.Key);

    private bool Matches(string topic, string key) => (Key is null || key == Key) && (Topic is null ? !IsReserved(topic) : topic == Topic);
}
