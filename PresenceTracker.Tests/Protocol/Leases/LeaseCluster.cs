using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Simulator.Workloads;

namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>
/// A few simulated nodes that know each other, and one lease. It is a checker only so that the simulator passes it every event.
/// </summary>
internal sealed class LeaseCluster : Checker
{
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);

    private readonly SimulatedCluster _cluster;
    private readonly Prng _prng;

    public LeaseCluster(int nodes, ulong seed = 1)
    {
        _prng = new Prng(seed);
        _cluster = new SimulatedCluster(SwarmOptions.Default(seed, nodes, shards: 1), [this]);
        _cluster.Workload.Stop();
        var lease = new MovingLease(new PresenceId("room:1", "alice", "lease:http"), Meta.Empty, Duration);
        Nodes = [.. Enumerable.Range(0, nodes).Select(slot => new LeaseNode(_cluster.StartNode(slot), lease))];
        RunUntilConnected();
    }

    public override string Rule => "every event is recorded";

    public List<LeaseNode> Nodes { get; }

    public MonotonicTime Now => _cluster.Events.Now;

    public int Random(int exclusiveMax) => _prng.Next(exclusiveMax);

    public void Run(TimeSpan span) => _cluster.Events.Advance(span);

    public void RunUntil(Func<bool> holds, string description) =>
        _cluster.Events.RunUntil(holds, TimeSpan.FromMinutes(1), () => $"{description}: {this}", TimeSpan.FromMilliseconds(50));

    /// <summary>Runs until each node sees all others as up, and has caught up.</summary>
    public void RunUntilConnected()
    {
        RunUntil(() => Nodes.TrueForAll(node => node.IsReady && node.UpCount == Nodes.Count - 1), "all nodes know each other");
        Run(TimeSpan.FromSeconds(2));
    }

    /// <summary>Drops all messages to and from the node.</summary>
    public void Isolate(LeaseNode node)
    {
        foreach (var (from, to) in Links().Where(link => link.From == node.Slot || link.To == node.Slot))
        {
            _cluster.Network.Block(from, to, FaultKind.Partition);
        }
    }

    public void Heal()
    {
        foreach (var (from, to) in Links())
        {
            while (_cluster.Network.Unblock(from, to, FaultKind.Partition))
            {
                // A node may have been isolated more than once.
            }
        }
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease) =>
        Nodes[node.Slot].Events.AddRange(batch.Diffs.SelectMany(diff => diff.Events));

    public override string ToString() => string.Join("; ", Nodes);

    private IEnumerable<(int From, int To)> Links() =>
        from node in Nodes
        from other in Nodes
        where node != other
        select (node.Slot, other.Slot);
}

/// <summary>A node through which the test renews or ends the lease.</summary>
internal sealed class LeaseNode(SimulatedNode node, MovingLease lease)
{
    public int Slot => node.Slot;

    public NodeId Id => node.Directory.Self;

    public bool IsReady => node.IsReady;

    public int UpCount => node.Directory.Nodes.Count(other => other.State == MemberState.Up);

    /// <summary>The events that a subscriber of the topic has received.</summary>
    public List<PresenceEvent> Events { get; } = [];

    public IReadOnlyCollection<Presence> Listed => node.Shards[0].View.Topic(lease.Id.Topic);

    public void Renew(Action<TrackStatus?>? settled = null) => lease.RenewThrough(node, settled);

    public void End(Action<TrackStatus>? answered = null) => lease.EndThrough(node, answered);

    /// <summary>Crashes the node's shard, which then restarts.</summary>
    public void Crash() => node.Shards[0].Restart(new InvalidOperationException("Injected crash."));

    /// <summary>Pauses the process. Its messages are queued until it resumes.</summary>
    public void Pause() => node.Pause();

    public void Resume() => node.Resume();

    public override string ToString() =>
        $"{Id.Address} lists {string.Join(", ", Listed.Select(presence => $"{presence} of term {presence.Term}"))}";
}
