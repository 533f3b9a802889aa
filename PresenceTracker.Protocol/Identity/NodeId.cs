namespace PresenceTracker.Protocol.Identity;

/// <summary>Identifies a node by its advertised address and the incarnation of the process at that address.</summary>
/// <param name="Address">The advertised <c>host:port</c>, exactly as peers must write it.</param>
/// <param name="Incarnation">Distinguishes this process from earlier and later processes at the same address.</param>
public sealed record NodeId(string Address, Incarnation Incarnation) : IComparable<NodeId>
{
    public int CompareTo(NodeId? other)
    {
        if (other is null)
        {
            return 1;
        }

        var byAddress = string.CompareOrdinal(Address, other.Address);
        return byAddress != 0 ? byAddress : Incarnation.CompareTo(other.Incarnation);
    }

    /// <summary>Returns whether this is a later incarnation at the same address.</summary>
    public bool Supersedes(NodeId other) => Address == other.Address && Incarnation > other.Incarnation;

    /// <summary>Returns whether both ids name one process, which may have raised its counter in between.</summary>
    internal bool IsSameProcess(NodeId other) => Address == other.Address && Incarnation.ProcessId == other.Incarnation.ProcessId;

    public override string ToString() => $"{Address}#{Incarnation}";
}

/// <summary>
/// Identifies one run of a process at an address. Ordered by <paramref name="Counter"/> first, so that a restart supersedes the previous
/// incarnation.
/// </summary>
/// <param name="Counter">
/// The start counter: the Unix time at startup, in seconds. The handshake raises it above any counter that peers know for the address, so
/// the order holds even if the clock went backwards between two starts.
/// </param>
/// <param name="ProcessId">64 random bits, generated once per process. Distinguishes two processes with equal counters.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Incarnation(ulong Counter, ulong ProcessId) : IComparable<Incarnation>
{
    public int CompareTo(Incarnation other) => (Counter, ProcessId).CompareTo((other.Counter, other.ProcessId));

    public static bool operator <(Incarnation left, Incarnation right) => left.CompareTo(right) < 0;

    public static bool operator >(Incarnation left, Incarnation right) => left.CompareTo(right) > 0;

    public static bool operator <=(Incarnation left, Incarnation right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Incarnation left, Incarnation right) => left.CompareTo(right) >= 0;

    public override string ToString() => $"{Counter}.{ProcessId:x16}";
}

/// <summary>
/// Identifies a replica: one shard of one node, in one epoch. Each replica numbers its own operations, and is the only writer of its
/// entries.
/// </summary>
/// <param name="Node">The node whose shard it is.</param>
/// <param name="Shard">The shard, from 0.</param>
/// <param name="Epoch">How often the shard has been restarted after a crash in this incarnation, from 0.</param>
internal sealed record ReplicaId(NodeId Node, int Shard, int Epoch) : IComparable<ReplicaId>
{
    public int CompareTo(ReplicaId? other)
    {
        if (other is null)
        {
            return 1;
        }

        var byNode = Node.CompareTo(other.Node);
        return byNode != 0 ? byNode : (Shard, Epoch).CompareTo((other.Shard, other.Epoch));
    }

    public override string ToString() => $"{Node}/{Shard}.{Epoch}";
}
