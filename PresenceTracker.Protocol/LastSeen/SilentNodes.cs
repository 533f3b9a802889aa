using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>Records when each node was suspected, withdrew or left, in UTC ticks. Its users count as last seen at that time.</summary>
internal sealed class SilentNodes
{
    // Longer than any sensible leave grace (the time for which a presence stays listed after its connection is lost).
    private const long RememberedFor = TimeSpan.TicksPerDay;

    private readonly SortedDictionary<ulong, long> _sinceByProcess = [];

    /// <returns>Null if the node is responding.</returns>
    public long? SilentSince(NodeId node) => _sinceByProcess.TryGetValue(node.Incarnation.ProcessId, out var since) ? since : null;

    /// <summary>Keeps the first sign of silence, until an effect shows that the process responds again (<c>EndedBy</c>).</summary>
    public void Apply(MembershipEffect effect, long now)
    {
        var silent = effect switch
        {
            MembershipEffect.NodeSuspected(var node) => node,
            MembershipEffect.NodeDown(var node) => node,
            MembershipEffect.NodeWithdrew(var node) => node,
            MembershipEffect.NodeRemoved(var node, _) => node,
            _ => null,
        };
        if (silent is not null)
            _sinceByProcess.TryAdd(silent.Incarnation.ProcessId, now);
        else if (DepartureHold.EndedBy(effect) is { } responding)
            _sinceByProcess.Remove(responding);
        else
            return;

        foreach (var (process, _) in _sinceByProcess.Where(entry => now - entry.Value > RememberedFor).ToList())
            _sinceByProcess.Remove(process);
    }
}
