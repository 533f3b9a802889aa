using PresenceTracker.Simulator.Measurements;
using PresenceTracker.Simulator.Nodes;
using GossipEnvelope = PresenceTracker.Simulator.Nodes.GossipEnvelope;

namespace PresenceTracker.Tests.Protocol.Gossip;

/// <summary>
/// A simulated cluster for gossip tests, with a message log and fault injection. The seed determines the whole run. A replica is the data
/// that one shard of one node writes, and a node's context for it is the sequence number up to which the node has applied it.
/// </summary>
internal sealed class GossipCluster
{
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(0.2);
    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(1.8);

    private readonly MeasuredGossip _cluster;
    private int _changes;

    public GossipCluster(ulong seed, int nodes, GossipOptions? options = null, PresenceSetOptions? setOptions = null)
    {
        var replication = new ReplicationOptions { Set = setOptions ?? new PresenceSetOptions() };
        _cluster = new MeasuredGossip(seed, nodes, DelayMin, options ?? new GossipOptions(), replication);
        _cluster.Network.ExtraDelay = (_, slot, envelope) =>
        {
            var (from, to, message) = (envelope.From, Nodes[slot], ((GossipEnvelope)envelope).Message);
            Log.Add((from, to, message));
            return IsLost(from, to, message) ? null : Delay(to, message) + (Jitter * _cluster.Prng.NextDouble());
        };
    }

    public GossipOptions Options => Nodes[0].Options.Gossip;

    public IReadOnlyList<SimulatedNode> Nodes => _cluster.Nodes;

    /// <summary>Decides from the sender, the receiver and the message whether to drop it.</summary>
    public Func<SimulatedNode, SimulatedNode, GossipMessage, bool> IsLost { get; set; } = (_, _, _) => false;

    /// <summary>Returns the extra delay of a message to a node, on top of the LAN latency.</summary>
    public Func<SimulatedNode, GossipMessage, TimeSpan> Delay { get; set; } = (_, _) => TimeSpan.Zero;

    /// <summary>Every message that was sent.</summary>
    public List<(SimulatedNode From, SimulatedNode To, GossipMessage Message)> Log { get; } = [];

    /// <summary>
    /// The protocol violations that nodes have reported. Excludes <c>NotAPeer</c>, which is normal while the cluster forms.
    /// </summary>
    public IEnumerable<string> Violations =>
        _cluster
            .Coverage.Counts.Keys.Where(mark => mark.StartsWith("violation", StringComparison.Ordinal))
            .Except([$"violation {GossipViolation.NotAPeer}"]);

    /// <summary>Whether all nodes have published the same contexts.</summary>
    public bool IsConverged => Nodes.All(node => ContextsOf(node).SequenceEqual(ContextsOf(Nodes[0])));

    // Comparing the sum is enough, because no context can exceed the number of writes to its replica.
    private bool IsEveryChangeShown =>
        Nodes.All(node => node.Shards.Sum(shard => shard.View.Contexts.Values.Sum(context => (long)context)) == _changes);

    /// <summary>
    /// Tracks or updates <paramref name="count"/> presences in one batch, cycling through 200 keys. <paramref name="padding"/> adds
    /// characters to each key.
    /// </summary>
    public void Change(SimulatedNode node, int shard, int count = 1, int padding = 0) =>
        MeasuredGossip.Write(
            node,
            shard,
            Enumerable
                .Range(0, count)
                .Select(_ =>
                {
                    var number = ++_changes;
                    return new WriteOperation.Track(
                        new PresenceId("room:1", $"user{number % 200}{new string('x', padding)}", "connection:1"),
                        node.NextRef(),
                        Meta.TryParse($$"""{"n":{{number}}}""", out string? _)!,
                        TimeSpan.Zero,
                        OrUpdate: true
                    );
                })
        );

    /// <summary>Replaces the node with a new process that has no state.</summary>
    public SimulatedNode Restart(SimulatedNode node)
    {
        _cluster.Restart(node);
        return Nodes[node.Slot];
    }

    public int Random(int exclusiveMax) => _cluster.Prng.Next(exclusiveMax);

    public void Run(TimeSpan span) => _cluster.Advance(span);

    /// <summary>Runs until all nodes show every change.</summary>
    /// <returns>How long it took.</returns>
    public TimeSpan RunUntilConverged(TimeSpan atMost) => RunUntil(() => IsEveryChangeShown, atMost);

    /// <returns>How long it took.</returns>
    public TimeSpan RunUntil(Func<bool> condition, TimeSpan atMost) =>
        _cluster.Events.RunUntil(condition, atMost, () => "the test's condition is true", step: TimeSpan.FromMilliseconds(1));

    private static IEnumerable<KeyValuePair<ReplicaId, ulong>> ContextsOf(SimulatedNode node) =>
        node.Shards.SelectMany(shard => shard.View.Contexts);
}
