using System.Text;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>What a decision needs to know about a presence that replication has yet to deliver.</summary>
internal sealed record RoomPresence(string Key, string Owner, Meta Meta, RoomPlace Place, ClientAttempt Attempt, long SinceUnixSeconds)
{
    // An upper bound of the tags, lengths and fixed fields on the wire.
    private const int OverheadBytes = 96;

    public int EncodedBytes => OverheadBytes + Encoding.UTF8.GetByteCount(Key) + Encoding.UTF8.GetByteCount(Owner) + Meta.Utf8.Length;

    public static RoomPresence Of(Presence presence) =>
        new(presence.Key, presence.Owner, presence.Meta, presence.Place, presence.Attempt, presence.SinceUnixSeconds);

    /// <summary>Whether the room has this presence, or a later version of it.</summary>
    public bool IsListedIn(TopicView room) =>
        room.GetByKey(Key)
            .OwnedBy(Owner)
            .Any(listed => listed.Place.MetaSetAt >= Place.MetaSetAt || listed.MetaSpan.SequenceEqual(Meta.Utf8.Span));

    /// <summary>Lists this presence in place of its owner's, which the editor may have.</summary>
    public void AddTo(TopicEditor editor, string room, NodeId node)
    {
        foreach (var listed in editor.GetByKey(Key).OwnedBy(Owner))
            editor.Remove(listed);

        // The dot only has to differ from the key's others.
        var dot = editor.GetByKey(Key).Aggregate(0UL, (highest, other) => Math.Max(highest, other.Dot)) + 1;
        var presence = new Presence(new ReplicaId(node, 0, 0), dot, new PresenceId(room, Key, Owner), @ref: "", Meta, TimeSpan.Zero)
        {
            Place = Place,
            Attempt = Attempt,
            SinceUnixSeconds = SinceUnixSeconds,
        };
        editor.Add(presence);
    }
}
