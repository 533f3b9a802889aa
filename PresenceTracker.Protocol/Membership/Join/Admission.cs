namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// Checks whether a node may be a member. In an Akka.Cluster, only its members may, identified by address and by uid (the lower half of the
/// process id). Otherwise any node with matching settings may join.
/// </summary>
internal sealed class Admission(MembershipOptions options)
{
    private readonly SortedDictionary<string, uint> _uids = new(StringComparer.Ordinal);

    public void Set(ImmutableArray<ClusterMember> members)
    {
        _uids.Clear();
        foreach (var member in members)
        {
            _uids[member.Address] = member.Uid;
        }
    }

    public bool Admits(NodeId node) => !options.UsesAkkaCluster || (_uids.TryGetValue(node.Address, out var uid) && uid == UidOf(node));

    /// <summary>Whether there may be a peer at the address.</summary>
    public bool Admits(string address) => !options.UsesAkkaCluster || _uids.ContainsKey(address);

    public static uint UidOf(NodeId node) => (uint)node.Incarnation.ProcessId;
}
