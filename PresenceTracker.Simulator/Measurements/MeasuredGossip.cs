namespace PresenceTracker.Simulator.Measurements;

/// <summary>
/// A simulated cluster for measuring replication traffic. Membership is injected, so there are no handshakes, probes or suspicions.
/// </summary>
internal sealed class MeasuredGossip : Checker
{
    private static readonly Meta Meta = Meta.TryParse("""{"name":"somebody","status":"online"}""", out _)!;

    // The time for a node's parts to start. Earlier messages to them are lost.
    private static readonly TimeSpan StartsWithin = TimeSpan.FromMilliseconds(0.1);

    private readonly SimulatedCluster _cluster;
    private ulong _lastUser;

    /// <param name="delay">The latency of each message, before <see cref="Jitter"/> is applied.</param>
    public MeasuredGossip(
        ulong seed,
        int nodes,
        TimeSpan delay,
        GossipOptions gossip,
        ReplicationOptions? replication = null,
        TopologyOptions? topology = null
    )
    {
        Prng = new Prng(seed);
        _cluster = new SimulatedCluster(
            SwarmOptions.Default(seed, nodes, gossip.ShardCount) with
            {
                DelayMin = delay,
                DelayMean = TimeSpan.Zero,
                Gossip = gossip,
                Replication = replication ?? new ReplicationOptions(),
                Topology = topology ?? new TopologyOptions(),
                IsMembershipInjected = true,
            },
            [this]
        );
        _cluster.Workload.Stop();
        _cluster.Truth.Stop();
        Network.ExtraDelay = (_, _, envelope) =>
            envelope is not OverlayEnvelope && Loss > 0 && Prng.Chance(Loss) ? null
            : Jitter > 0 ? delay * Prng.Between(-Jitter, Jitter)
            : TimeSpan.Zero;
        Start(Enumerable.Range(0, nodes));
    }

    public override string Rule => "none: only collects statistics";

    public Prng Prng { get; }

    /// <summary>The running nodes, in address order.</summary>
    public IReadOnlyList<SimulatedNode> Nodes { get; private set; } = [];

    public EventQueue Events => _cluster.Events;

    public SimulatedNetwork Network => _cluster.Network;

    public CoverageCounters Coverage => _cluster.Coverage;

    public MessageTally Sent { get; } = new();

    /// <summary>The largest fraction by which a delay varies. Each link still delivers in order.</summary>
    public double Jitter { get; set; }

    /// <summary>The fraction of messages that are lost. Messages that maintain the overlay are never lost.</summary>
    public double Loss { get; set; }

    /// <summary>The number of presence entries that nodes received, including duplicates.</summary>
    public long DotsReceived { get; set; }

    /// <summary>Called when a node lists a new presence.</summary>
    public Action<Presence> Joined { get; set; } = _ => { };

    public void Advance(TimeSpan span) => Events.Advance(span);

    /// <summary>Replaces the process with a new one, and notifies the other nodes immediately.</summary>
    public void Restart(SimulatedNode node)
    {
        node.End("restarted");
        foreach (var other in _cluster.Running)
        {
            other.Tell(Part.Coordinator, new MembershipEffect.NodeRemoved(node.StartedAs, LeaveReason.NodeDown));
        }

        Start([node.Slot]);
    }

    /// <summary>Tracks new presences on the node, in one batch.</summary>
    /// <returns>The ref of the last presence.</returns>
    public string Track(SimulatedNode node, int shard = 0, int count = 1)
    {
        List<WriteOperation.Track> operations = [.. Enumerable.Range(0, count).Select(_ => NewTrack(node))];
        Write(node, shard, operations);
        return operations[^1].Ref;
    }

    /// <summary>Tracks and immediately untracks the given number of presences.</summary>
    public void TrackAndUntrack(SimulatedNode node, int count) =>
        Write(
            node,
            shard: 0,
            Enumerable
                .Range(0, count)
                .SelectMany(_ =>
                {
                    var track = NewTrack(node);
                    return new WriteOperation[] { track, new WriteOperation.Untrack(track.Id, RemovalCause.Untracked) };
                })
        );

    public static void Write(SimulatedNode node, int shard, IEnumerable<WriteOperation> operations) =>
        node.Tell(Part.Shard0 + shard, new ShardRequest([.. operations]));

    public override void GossipSent(SimulatedNode node, NodeId to, GossipMessage message) =>
        Sent.Add(message, MessageSize.Of(node.StartedAs, message));

    public override void GossipReceiving(SimulatedNode node, GossipInput input) =>
        DotsReceived += input switch
        {
            GossipInput.MessageReceived(_, GossipMessage.Push push) => push.Changes.Entries.Length,
            GossipInput.MessageReceived(_, GossipMessage.PullReply { Changes: { } changes }) => changes.Entries.Length,
            _ => 0,
        };

    public override void OverlayReceiving(SimulatedNode node, TopologyInput input)
    {
        if (
            input is TopologyInput.BroadcastReceived(_, BroadcastMessage.Gossip gossip)
            && _cluster.Payloads.Get(gossip.Payload) is GossipEnvelope { Message: GossipMessage.Push push }
        )
        {
            DotsReceived += push.Changes.Entries.Length;
        }
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var change in batch.Diffs.SelectMany(diff => diff.Events).Where(change => change.Kind == PresenceEventKind.Joined))
        {
            Joined(change.Presence);
        }
    }

    /// <summary>Starts nodes at the given addresses, and introduces them to all others without a handshake.</summary>
    private void Start(IEnumerable<int> slots)
    {
        var started = new List<SimulatedNode>();
        foreach (var slot in slots)
        {
            var node = _cluster.StartNode(slot);
            node.Tell(Part.Coordinator, new MembershipEffect.IdentityConfirmed(node.StartedAs));
            foreach (var other in _cluster.Running.Where(other => other != node))
            {
                node.Tell(Part.Coordinator, new MembershipEffect.NodeUp(other.Monitor.Self));
                other.Tell(Part.Coordinator, new MembershipEffect.NodeUp(node.Monitor.Self));
            }

            started.Add(node);
        }

        started.ForEach(node => node.Tell(Part.Coordinator, new MembershipEffect.SeedsContacted([])));
        Nodes = [.. _cluster.Running];
        Advance(StartsWithin);
    }

    private WriteOperation.Track NewTrack(SimulatedNode node)
    {
        var number = ++_lastUser;
        return new WriteOperation.Track(
            new PresenceId("room:1", $"user{number}", $"connection:{number}"),
            node.NextRef(),
            Meta,
            TimeSpan.Zero,
            OrUpdate: false
        );
    }
}
