using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Nodes;

namespace PresenceTracker.Tests.Protocol.Tables;

/// <summary>Whole nodes on virtual time, with default options and a network that a test can partition.</summary>
internal sealed class TableCluster
{
    private readonly SimulatedCluster _cluster;

    public TableCluster(int nodes, int seedNodes = 1)
    {
        var options = SwarmOptions.Default(seed: 1, nodes, shards: 1) with { HasTables = true, SeedNodes = seedNodes };
        _cluster = new SimulatedCluster(options, []);
        _cluster.Workload.Stop();
        Nodes = [.. Enumerable.Range(0, nodes).Select(_cluster.StartNode)];
        Pass(seconds: 3);
    }

    public List<SimulatedNode> Nodes { get; }

    /// <summary>The mean delay of a message.</summary>
    public double HopSeconds => (_cluster.Options.DelayMin + _cluster.Options.DelayMean).TotalSeconds;

    public void Pass(double seconds) => _cluster.Events.Advance(TimeSpan.FromSeconds(seconds));

    /// <param name="except">A node that the isolated node can still reach.</param>
    public void Isolate(SimulatedNode node, SimulatedNode? except = null)
    {
        foreach (var other in Nodes.Where(other => other != node && other != except))
        {
            _cluster.Network.Block(node.Slot, other.Slot, FaultKind.Partition);
            _cluster.Network.Block(other.Slot, node.Slot, FaultKind.Partition);
        }
    }

    /// <summary>Stops a node gracefully, and returns as soon as its replacement is ready.</summary>
    public void Restart(int slot)
    {
        Nodes[slot].Leave();
        PassUntil(() => !Nodes[slot].IsAlive);
        Nodes[slot] = _cluster.StartNode(slot);
        PassUntil(() => Nodes[slot].LastSeen.IsLoaded);
    }

    public void Heal() => _cluster.Network.StopFaults();

    private void PassUntil(Func<bool> isDone)
    {
        for (var step = 0; step < 3_000 && !isDone(); step++)
            Pass(seconds: 0.01);
        Assert.True(isDone());
    }
}
