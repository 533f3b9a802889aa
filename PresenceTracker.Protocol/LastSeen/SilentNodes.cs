using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>When each unreachable or departed node stopped responding. Its users were last seen then. Times are UTC ticks.</summary>
internal sealed class SilentNodes
{
    // Longer than any sensible leave grace.
    private const long RememberedFor = TimeSpan.TicksPerDay;

    private readonly SortedDictionary<ulong, long> _sinceByProcess = [];

    /// <returns>Null if the node is responding.</returns>
    public long? SilentSince(NodeId node) => _sinceByProcess.TryGetValue(node.Incarnation.ProcessId, out var since) ? since : null;

    public void Apply(MembershipEffect effect, long now)
    {
        var (node, isSilent) = effect switch
        {
            MembershipEffect.NodeLive(var record) => (record.Node, false),
            MembershipEffect.NodeRenamed(_, var record) => (record.Node, false),
            MembershipEffect.NodeTrusted(var trusted) => (trusted, false),
            MembershipEffect.NodeSuspected(var suspect) => (suspect, true),
            MembershipEffect.NodeDown(var down) => (down, true),
            MembershipEffect.NodeRemoved(var removed, _) => (removed, true),
            _ => ((NodeId?)null, false),
        };
        if (node is null)
            return;

        if (isSilent)
            _sinceByProcess.TryAdd(node.Incarnation.ProcessId, now);
        else
            _sinceByProcess.Remove(node.Incarnation.ProcessId);
        foreach (var (process, _) in _sinceByProcess.Where(entry => now - entry.Value > RememberedFor).ToList())
            _sinceByProcess.Remove(process);
    }
}
