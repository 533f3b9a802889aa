using System.IO.Hashing;

namespace PresenceTracker.Protocol.Rooms.Decisions;

/// <summary>
/// Brings one node's list of a room up to date with the presences of another, without waiting for replication. A claim lists the hashes of
/// the presences that its sender knows, and the grant has the difference. A large room takes several such pages.
/// </summary>
/// <remarks>
/// The upper half of a hash identifies the presence, and the lower half its version. A page covers a range of upper halves, so an update
/// does not move a presence to another page.
/// </remarks>
internal static class MemberExchange
{
    public const int HashesMax = 1_000;

    /// <summary>Returns the presences that a node has in the room, ordered by hash.</summary>
    public static (ulong Hash, Presence Presence)[] HeldBy(TopicView room, NodeId node)
    {
        List<(ulong Hash, Presence Presence)> held = [];
        foreach (var presence in room)
        {
            if (presence.Node.Incarnation.ProcessId == node.Incarnation.ProcessId)
                held.Add((HashOf(presence), presence));
        }

        held.Sort(static (one, other) => one.Hash.CompareTo(other.Hash));
        return [.. held];
    }

    public static MemberQuery Ask((ulong Hash, Presence Presence)[] known, uint first)
    {
        var hashes = known.Select(each => each.Hash).Where(hash => IdOf(hash) >= first).Take(HashesMax + 1).ToList();
        var last = hashes.Count > HashesMax ? IdOf(hashes[HashesMax]) - 1 : uint.MaxValue;
        return new(first, last, [.. hashes.Where(hash => IdOf(hash) <= last)]);
    }

    /// <param name="bytesMax">The report ends with the first presence that exceeds this size.</param>
    public static MemberReport Answer(MemberQuery query, (ulong Hash, Presence Presence)[] held, int bytesMax)
    {
        var gone = new SortedSet<ulong>(query.Known);
        var added = ImmutableArray.CreateBuilder<RoomPresence>();
        var bytes = query.Known.Length * sizeof(ulong);
        var last = query.Last;
        foreach (var (hash, presence) in held)
        {
            var isInPage = IdOf(hash) >= query.First && IdOf(hash) <= last;
            if (!isInPage || gone.Remove(hash))
                continue;

            added.Add(RoomPresence.Of(presence));
            bytes += added[^1].EncodedBytes;
            if (bytes > bytesMax)
                last = IdOf(hash);
        }

        return new(query.First, last, [.. gone.Where(hash => IdOf(hash) <= last)], added.DrainToImmutable());
    }

    /// <param name="known">What <see cref="Ask"/> was given.</param>
    public static TopicView Apply(TopicView room, NodeId node, (ulong Hash, Presence Presence)[] known, MemberReport report)
    {
        if (report.Gone.IsEmpty && report.Added.IsEmpty)
            return room;

        var editor = new TopicEditor();
        editor.Begin(room);
        var gone = new SortedSet<ulong>(report.Gone);
        foreach (var (hash, presence) in known)
        {
            // An earlier report has replaced the presence if it has moved to another node.
            if (gone.Contains(hash) && editor.GetByKey(presence.Key).OwnedBy(presence.OwnerUtf8).Contains(presence))
                editor.Remove(presence);
        }

        foreach (var added in report.Added)
            added.AddTo(editor, room.Topic, node);
        return editor.Complete(room.Version);
    }

    private static uint IdOf(ulong hash) => (uint)(hash >> 32);

    private static ulong HashOf(Presence presence)
    {
        var id = XxHash3.HashToUInt64(presence.OwnerUtf8.Span, seed: (long)StableHash.Of(presence.Key));
        var version = XxHash3.HashToUInt64(presence.MetaSpan, seed: presence.Place.MetaSetAt);
        return (id & 0xFFFF_FFFF_0000_0000) | (uint)version;
    }
}

/// <summary>The hashes of the receiver's presences that the sender lists, within an inclusive range of their upper halves.</summary>
internal sealed record MemberQuery(uint First, uint Last, ImmutableArray<ulong> Known);

/// <summary>How the sender's presences differ from a <see cref="MemberQuery"/>. Its range can end before that of the query.</summary>
internal sealed record MemberReport(uint First, uint Last, ImmutableArray<ulong> Gone, ImmutableArray<RoomPresence> Added);
