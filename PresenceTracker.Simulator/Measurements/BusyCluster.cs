namespace PresenceTracker.Simulator.Measurements;

/// <summary>
/// A cluster in overlay mode in which all nodes write. Counts the messages, and times each write until the last node has it.
/// </summary>
internal sealed class BusyCluster : Checker
{
    // A user stays for longer than the longest flush window, so that a join and its leave never cancel out within one delta.
    private const int UsersPerNode = 100;
    private const int RoomSize = 10;

    private static readonly Meta Online = Meta.TryParse("""{"name":"somebody","status":"online"}""", out _)!;
    private static readonly Meta Away = Meta.TryParse("""{"name":"somebody","status":"away"}""", out _)!;
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly SimulatedCluster _cluster;
    private readonly Prng _prng;
    private readonly SimulatedNode[] _nodes;

    // For each node: a counter that selects the next user, and each user's last write.
    private readonly int[] _turns;
    private readonly WriteOperation?[,] _lastWrites;
    private readonly LookupTable<ReplicaId, ReplicaWrites> _replicas = new();
    private Load _load;
    private int _inFlight;

    /// <param name="loss">The share of all messages that is lost, once the overlay has formed.</param>
    public BusyCluster(SwarmOptions options, double loss)
    {
        _prng = new Prng(options.Seed);
        _turns = new int[options.Nodes];
        _lastWrites = new WriteOperation?[options.Nodes, UsersPerNode];
        _load = new Load(options.Nodes);
        _cluster = new SimulatedCluster(options with { SeedNodes = 3 }, [this]);
        _cluster.Workload.Stop();
        _cluster.Truth.Stop();
        _nodes = [.. Enumerable.Range(0, options.Nodes).Select(_cluster.StartNode)];
        _cluster.Events.RunUntil(
            () =>
                _nodes.All(node => node is { IsReady: true, Overlay.IsActive: true } && node.Directory.Nodes.Count() == _nodes.Length - 1),
            Timeout,
            () => "the overlay has formed",
            Step
        );

        // The first broadcasts build the tree.
        Write(changesPerSecond: 100, TimeSpan.FromSeconds(3));
        _cluster.Network.ExtraDelay = (from, to, envelope) =>
        {
            Count(from, to, envelope);
            return _prng.Chance(loss) ? null : TimeSpan.Zero;
        };
    }

    public override string Rule => "none: only collects statistics";

    /// <summary>Makes changes on random nodes at random times.</summary>
    /// <returns>The figures of this period. Its propagation times are complete only after <see cref="Settle"/>.</returns>
    public Load Write(int changesPerSecond, TimeSpan duration)
    {
        var load = _load = new Load(_nodes.Length);
        var end = _cluster.Events.Now + duration;
        while (_cluster.Events.Now < end)
        {
            WriteOn(_prng.Pick(_nodes));
            _cluster.Events.Advance(_prng.Exponential(TimeSpan.FromSeconds(1.0 / changesPerSecond)));
        }

        _load = new Load(_nodes.Length);
        return load;
    }

    /// <returns>How long it took until every node had every write; null if that did not happen within a minute.</returns>
    public TimeSpan? Settle()
    {
        var waited = TimeSpan.Zero;
        for (; _inFlight > 0 && waited < Timeout; waited += Step)
        {
            _cluster.Events.Advance(Step);
        }

        return _inFlight == 0 ? waited : null;
    }

    /// <summary>Whether every node lists exactly the users that have joined and not left, each with its latest ref.</summary>
    public bool ListsAreCorrect()
    {
        var refs = _lastWrites
            .Cast<WriteOperation?>()
            .Select(write => (write as WriteOperation.Track)?.Ref ?? (write as WriteOperation.Update)?.Ref);
        var expected = refs.OfType<string>().Order(StringComparer.Ordinal).ToList();
        return _nodes.All(node => ListedRefs(node).Order(StringComparer.Ordinal).SequenceEqual(expected));

        static IEnumerable<string> ListedRefs(SimulatedNode node) =>
            from shard in node.Shards
            from topic in shard.View.Topics
            from presence in topic
            select presence.Ref;
    }

    public override void ShardReported(SimulatedNode node, int shard, GossipInput input)
    {
        if (input is not GossipInput.ContextMoved(var replica, var position) || !_replicas.TryGet(replica, out var writes))
            return;

        for (; writes.AppliedBy[node.Slot] < (int)position.Context; writes.AppliedBy[node.Slot]++)
        {
            var write = writes.All[writes.AppliedBy[node.Slot]];
            if (++write.Nodes < _nodes.Length)
                continue;

            write.Load.PropagationMs.Add((_cluster.Events.Now - write.At).TotalMilliseconds);
            _inFlight--;
        }
    }

    // The users of a node take turns, and each cycles through a join, an update and a leave.
    private void WriteOn(SimulatedNode node)
    {
        var user = _turns[node.Slot]++ % UsersPerNode;
        WriteOperation operation = _lastWrites[node.Slot, user] switch
        {
            WriteOperation.Track joined => new WriteOperation.Update(joined.Id, node.NextRef(), Away),
            WriteOperation.Update updated => new WriteOperation.Untrack(updated.Id, RemovalCause.Untracked),
            _ => Join(node, user),
        };
        _lastWrites[node.Slot, user] = operation;

        var shard = node.ShardOf(operation.Id.Topic);
        var writes = _replicas.GetOrAddRef(shard.Core.Self) ??= new ReplicaWrites(_nodes.Length);
        writes.All.Add(new TimedWrite(_load, _cluster.Events.Now));
        _inFlight++;
        node.Tell(shard.Name, new ShardRequest([operation]));
    }

    private WriteOperation.Track Join(SimulatedNode node, int user)
    {
        // A user is online for two thirds of its cycle.
        var room = _prng.Next(_nodes.Length * UsersPerNode * 2 / 3 / RoomSize);
        var id = new PresenceId($"room:{room}", $"user:{node.Slot}-{user}", $"connection:{node.Slot}-{user}");
        return new WriteOperation.Track(id, node.NextRef(), Online, TimeSpan.Zero, OrUpdate: false);
    }

    private void Count(int from, int to, Envelope envelope)
    {
        _load.SentByNode[from]++;
        _load.ReceivedByNode[to]++;
        switch (envelope)
        {
            case BroadcastEnvelope(_, var sender, var message):
                _load.Sent.Add(message, MessageSize.Of(sender, message));
                break;
            case GossipEnvelope(_, var sender, var message):
                _load.Sent.Add(message, MessageSize.Of(sender, message));
                break;
            case OverlayEnvelope(_, var sender, var message):
                _load.Sent.Add(message, MessageSize.Of(sender, message));
                break;
            case MembershipEnvelope(var sender, var message):
                _load.Sent.Add(message, MessageSize.Of(sender.Address, message));
                break;
        }
    }

    /// <summary>The figures of one period of writing.</summary>
    internal sealed class Load(int nodes)
    {
        public MessageTally Sent { get; } = new();

        public long[] SentByNode { get; } = new long[nodes];

        /// <summary>Includes the messages that were lost on the way.</summary>
        public long[] ReceivedByNode { get; } = new long[nodes];

        public List<double> PropagationMs { get; } = [];
    }

    /// <summary>The writes of one replica in sequence order, and how many of them each node has applied.</summary>
    private sealed class ReplicaWrites(int nodes)
    {
        public List<TimedWrite> All { get; } = [];

        public int[] AppliedBy { get; } = new int[nodes];
    }

    private sealed record TimedWrite(Load Load, MonotonicTime At)
    {
        /// <summary>How many nodes have applied the write.</summary>
        public int Nodes { get; set; }
    }
}
