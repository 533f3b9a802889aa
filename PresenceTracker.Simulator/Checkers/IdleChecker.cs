namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that idle nodes send only failure detector probes and their responses, and keep no state of dead nodes, earlier incarnations or
/// earlier epochs.
/// </summary>
internal sealed class IdleChecker : Checker
{
    // One probe and one response.
    private const int ProbesPerPeriodMax = 2;

    private readonly SortedDictionary<ulong, SortedSet<ReplicaId>> _held = [];
    private MonotonicTime? _idleSince;
    private long _changes;
    private long _probes;
    private long _welcomes;
    private object? _lastMessage;

    public override string Rule => "an idle cluster sends no changes and keeps only live state";

    public override void GossipReceiving(SimulatedNode node, GossipInput input)
    {
        switch (input)
        {
            case GossipInput.ReplicaAdded added:
                HeldBy(node).Add(added.Replica);
                break;
            case GossipInput.ReplicaRemoved removed:
                HeldBy(node).Remove(removed.Replica);
                break;
        }
    }

    public override void GossipSent(SimulatedNode node, NodeId to, GossipMessage message) => Count(message);

    public override void DeliverySent(SimulatedNode node, DeliveryMessage message) => Count(message);

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message)
    {
        if (_idleSince is null)
            return;
        if (message is MembershipMessage.Welcome)
            _welcomes++;
        // Nodes keep sending Hello to lost addresses indefinitely.
        else if (message is not MembershipMessage.Hello)
            _probes++;
    }

    public override void IdleBegan(SimulatedCluster cluster) => _idleSince = cluster.Events.Now;

    public override void IdleEnded(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        if (_changes > 0)
        {
            throw Violation($"{_changes} messages were sent, though nothing changed; the last was {_lastMessage}");
        }

        if (_welcomes > 0)
            throw Violation($"{_welcomes} handshakes were answered, although all nodes are connected");

        // In an overlay, each node probes all its neighbours, and sometimes one more node.
        var topology = cluster.Options.Topology;
        var probesMax = cluster.Options.IsOverlay ? ProbesPerPeriodMax * (topology.Overlay.ActiveMax + 1) : ProbesPerPeriodMax;

        // Add one period, because the measured interval can start and end in the middle of one.
        var periods = nodes.Count * ((cluster.Events.Now - _idleSince!.Value) / cluster.Options.Membership.Swim.ProtocolPeriod + 1);
        if (_probes > periods * probesMax)
        {
            throw Violation($"{nodes.Count} nodes sent {_probes} messages of the failure detector in {cluster.Events.Now - _idleSince}");
        }

        var living = new SortedSet<ReplicaId>(nodes.SelectMany(node => node.Shards).Select(shard => shard.Core.Self));
        foreach (var node in nodes)
        {
            Require(node, "digests", HeldBy(node), living);
            Require(node, "readers' contexts", node.Shards.SelectMany(shard => shard.View.Contexts.Keys), living);
            Require(node, "shards", node.Shards.SelectMany(shard => shard.Core.Set.Replicas.Ids), living);
        }
    }

    private void Count(object message)
    {
        if (_idleSince is null)
            return;

        _changes++;
        _lastMessage = message;
    }

    private SortedSet<ReplicaId> HeldBy(SimulatedNode node)
    {
        if (!_held.TryGetValue(node.ProcessId, out var held))
        {
            _held[node.ProcessId] = held = [];
        }

        return held;
    }

    private void Require(SimulatedNode node, string what, IEnumerable<ReplicaId> held, SortedSet<ReplicaId> living)
    {
        var found = new SortedSet<ReplicaId>(held);
        if (!found.SetEquals(living))
        {
            throw Violation(
                $"{what} of {node}: {string.Join(", ", found.Except(living))} unexpected, {string.Join(", ", living.Except(found))} missing"
            );
        }
    }
}
