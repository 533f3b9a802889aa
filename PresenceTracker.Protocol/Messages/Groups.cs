using System.Buffers.Binary;

namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// A message can be addressed to a group, such as a topic, whose members are its subscribers. With this update a node reports the groups
/// of which it has members, so that peers send it messages only for those. It travels in the same ordered stream as the messages.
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

internal enum GroupUpdateKind : byte
{
    /// <summary>The list contains all groups of the node.</summary>
    All = 0,

    Joined = 1,

    Left = 2,
}

/// <summary>The groups of which this node has members, and the callers that wait until all peers know of a join.</summary>
internal sealed class OwnGroups
{
    private readonly SortedDictionary<ulong, ulong> _versionByGroup = [];
    private readonly SortedSet<(ulong Version, ulong Group)> _joins = [];
    private readonly SortedDictionary<ulong, (ulong Version, MonotonicTime Until)> _waiting = [];

    public ulong Version { get; private set; }

    /// <summary>The version of the latest join whose caller no longer waits, and so expects the group's messages.</summary>
    public ulong CompletedVersion { get; private set; }

    public bool IsWaiting => _waiting.Count > 0;

    public GroupUpdate All => new(GroupUpdateKind.All, Version, _versionByGroup.Keys);

    /// <summary>An empty update, which makes the peer acknowledge the version.</summary>
    public GroupUpdate EmptyUpdate => new(GroupUpdateKind.Joined, Version, []);

    /// <param name="number">Identifies the caller, which waits until <see cref="CompleteJoins"/> emits this number.</param>
    /// <param name="until">When the caller stops waiting for a peer that does not answer.</param>
    public GroupUpdate Join(ulong number, ulong group, MonotonicTime until)
    {
        _waiting.Add(number, (++Version, until));
        if (_versionByGroup.TryAdd(group, Version))
            _joins.Add((Version, group));
        return new GroupUpdate(GroupUpdateKind.Joined, Version, [group]);
    }

    public GroupUpdate Leave(ulong group)
    {
        if (_versionByGroup.Remove(group, out var version))
            _joins.Remove((version, group));
        return new GroupUpdate(GroupUpdateKind.Left, ++Version, [group]);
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
            CompletedVersion = version;
            effects.Add(new DeliveryEffect.Accepted(number));
        }
    }

    /// <summary>Returns the groups whose messages may be lost, because their join completed before a peer knew these versions.</summary>
    public ImmutableArray<ulong> CompletedBetween(ulong after, ulong upTo)
    {
        var last = Math.Min(upTo, CompletedVersion);
        return after < last ? [.. _joins.GetViewBetween((after + 1, 0), (last, ulong.MaxValue)).Select(join => join.Group)] : [];
    }
}

/// <summary>The groups of which a peer has members. Until the peer reports them, it counts as a member of every group.</summary>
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
