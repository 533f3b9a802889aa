using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// Reports the groups of which a node has members, so that peers send it messages only for those groups. The report travels in the same
/// ordered stream as the messages.
/// </summary>
/// <param name="Version">Rises with each change. The receiver returns it as an acknowledgement.</param>
/// <param name="Groups">The hashes of the groups.</param>
internal readonly record struct GroupUpdate(GroupUpdateKind Kind, ulong Version, IReadOnlyCollection<ulong> Groups)
{
    private const int HeaderBytes = 1 + sizeof(ulong);

    /// <returns>Null if the content is malformed.</returns>
    public static GroupUpdate? Read(ReadOnlySpan<byte> content)
    {
        if (content.Length < HeaderBytes || (content.Length - HeaderBytes) % sizeof(ulong) != 0 || content[0] > (byte)GroupUpdateKind.Left)
            return null;

        var groups = new ulong[(content.Length - HeaderBytes) / sizeof(ulong)];
        for (var i = 0; i < groups.Length; i++)
        {
            groups[i] = BinaryPrimitives.ReadUInt64LittleEndian(content[(HeaderBytes + (i * sizeof(ulong)))..]);
        }

        return new GroupUpdate((GroupUpdateKind)content[0], BinaryPrimitives.ReadUInt64LittleEndian(content[1..]), groups);
    }

    public byte[] Write()
    {
        var content = new byte[HeaderBytes + (Groups.Count * sizeof(ulong))];
        content[0] = (byte)Kind;
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(1), Version);
        var at = HeaderBytes;
        foreach (var group in Groups)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(at), group);
            at += sizeof(ulong);
        }

        return content;
    }
}

/// <summary>How a group update changes the receiver's list of groups.</summary>
internal enum GroupUpdateKind : byte
{
    /// <summary>The list contains all groups of the node.</summary>
    All = 0,

    /// <summary>The node has joined these groups.</summary>
    Joined = 1,

    /// <summary>The node has left these groups.</summary>
    Left = 2,
}

/// <summary>The groups of which this node has members, and the callers that wait until all peers know of a join.</summary>
internal sealed class OwnGroups
{
    private readonly SortedSet<ulong> _groups = [];
    private readonly SortedDictionary<ulong, (ulong Version, MonotonicTime Until)> _waiting = [];
    private ulong _version;

    public bool IsWaiting => _waiting.Count > 0;

    public GroupUpdate All => new(GroupUpdateKind.All, _version, _groups);

    /// <summary>An empty update, which makes the peer acknowledge the version.</summary>
    public GroupUpdate EmptyUpdate => new(GroupUpdateKind.Joined, _version, []);

    /// <param name="number">The number of the waiting caller.</param>
    /// <param name="until">When the caller stops waiting for a peer that does not answer.</param>
    public GroupUpdate Join(ulong number, ulong group, MonotonicTime until)
    {
        _groups.Add(group);
        _waiting.Add(number, (++_version, until));
        return new GroupUpdate(GroupUpdateKind.Joined, _version, [group]);
    }

    public GroupUpdate Leave(ulong group)
    {
        _groups.Remove(group);
        return new GroupUpdate(GroupUpdateKind.Left, ++_version, [group]);
    }

    /// <param name="known">The version that all peers know.</param>
    public void CompleteJoins(ulong known, MonotonicTime now, List<DeliveryEffect> effects)
    {
        while (_waiting.Count > 0)
        {
            var (number, (version, until)) = _waiting.First();
            if (version > known && now < until)
                return;

            _waiting.Remove(number);
            effects.Add(new DeliveryEffect.Accepted(number));
        }
    }

    public bool IsNewerThan(ulong known) => known < _version;
}

/// <summary>
/// The groups of which a peer has members. Until the peer reports them, this node assumes that it has members of every group.
/// </summary>
internal sealed class PeerGroups
{
    private SortedSet<ulong>? _groups;

    public bool IsKnown => _groups is not null;

    public bool HasAny(IReadOnlyList<ulong> groups) => _groups is null || groups.Any(_groups.Contains);

    public void Apply(GroupUpdate update)
    {
        switch (update.Kind)
        {
            case GroupUpdateKind.All:
                _groups = [.. update.Groups];
                break;
            case GroupUpdateKind.Joined:
                _groups?.UnionWith(update.Groups);
                break;
            case GroupUpdateKind.Left:
                _groups?.ExceptWith(update.Groups);
                break;
        }
    }
}
