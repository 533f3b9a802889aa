namespace PresenceTracker.Messages;

/// <summary>
/// Holds callers' requests until a new node knows its peers, because an earlier message would miss some recipients. <c>DeliveryActor</c>
/// queues them in <see cref="Held"/> until <see cref="CanOpen"/> or a timeout. The node must have loaded the cluster's presences (be
/// synced), and also have connected to all the members that its seed node has listed, which can take longer. Not thread-safe.
/// </summary>
/// <param name="self">The address of this node.</param>
internal sealed class JoinGate(string self)
{
    /// <summary>How long a synced node waits for the remaining members. Some of them may be down.</summary>
    public static readonly TimeSpan MembersTimeout = TimeSpan.FromSeconds(3);

    private readonly HashSet<string> _expected = new(StringComparer.Ordinal);
    private readonly HashSet<string> _up = new(StringComparer.Ordinal) { self };

    public List<object> Held { get; } = [];

    public bool IsSynced { get; set; }

    public bool CanOpen => IsSynced && _expected.IsSubsetOf(_up);

    // The addresses come from the wire, so their number is limited.
    public void Expect(IEnumerable<NodeId> members) =>
        _expected.UnionWith(members.Select(member => member.Address).Take(WireLimits.NodesMax - _expected.Count));

    public void OnMemberUp(NodeId member) => _up.Add(member.Address);
}
