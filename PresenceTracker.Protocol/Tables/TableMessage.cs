using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.LastSeen;
using PresenceTracker.Protocol.Rooms;

namespace PresenceTracker.Protocol.Tables;

/// <summary>
/// A message between the copies of a replicated table on two nodes. Each subtype is part of the wire format.
/// </summary>
internal closed record TableMessage
{
    private TableMessage() { }

    public sealed record BanPage(TablePage<BanKey, BanValue> Page) : TableMessage;

    public sealed record LastSeenPage(TablePage<string, LastSeenValue> Page) : TableMessage;

    internal sealed record RoomPage(TablePage<string, RoomValue> Page) : TableMessage
    {
        /// <summary>Whether the rows must be sent in the form of <see cref="PreviousRelease"/>.</summary>
        public bool IsForPreviousRelease { get; init; }
    }

    /// <summary>The receiver has merged the page with this number.</summary>
    public sealed record PageAck(ulong Number) : TableMessage;
}

/// <summary>Rows of a table that have changed since the last page to the same peer.</summary>
/// <param name="To">The process id of the receiver. Another process at the same address ignores the page.</param>
/// <param name="Number">Identifies the page in its acknowledgement.</param>
/// <param name="IsLast">Whether the receiver now has everything that the sender had when it built the page.</param>
internal sealed record TablePage<TKey, TValue>(ulong To, ulong Number, ImmutableArray<KeyValuePair<TKey, TValue>> Rows, bool IsLast);

/// <summary>The input for a message that has arrived from another node.</summary>
internal sealed record TableMessageReceived(NodeId From, TableMessage Message) : IPartMessage;

/// <summary>The effect that sends a message to another node's copy of the table. The message may be lost.</summary>
internal sealed record SendTableMessage(NodeId To, TableMessage Message);

/// <summary>The limits of a page.</summary>
internal sealed record PageLimits
{
    /// <summary>The most rows in a page that any node accepts.</summary>
    public const int RowsMaxOfProtocol = 1_000;

    /// <summary>The size of a page with several rows. It leaves room for the envelope in a message of 64 KiB.</summary>
    public const int BytesMax = 48 * 1024;

    public int RowsMax { get; init; } = RowsMaxOfProtocol;
}
