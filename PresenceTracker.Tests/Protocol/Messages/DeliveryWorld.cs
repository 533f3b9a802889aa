using System.Buffers.Binary;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Simulator.Time;

namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>
/// Simulates message delivery between nodes on virtual time, over a seeded network that loses, duplicates and delays packets. Every
/// delivered message is checked for duplication, order and content.
/// </summary>
internal sealed class DeliveryWorld
{
    private const int HeaderBytes = 8;

    private readonly Random _random;
    private readonly EventQueue _events = new();
    private readonly Node[] _nodes;
    private readonly int[] _sent;
    private readonly HashSet<(int From, int To)> _partitioned = [];
    private readonly Queue<Action> _buffered = [];
    private ulong _number;

    public DeliveryWorld(int count, int seed, DeliveryOptions? options = null)
    {
        _random = new Random(seed);
        Nodes = [.. Enumerable.Range(0, count).Select(index => new NodeId($"n{index}:1", new Incarnation(1, (ulong)index)))];
        _nodes = [.. Enumerable.Range(0, count).Select(index => new Node(this, index, options ?? new DeliveryOptions()))];
        _sent = new int[count];
        Last = new int[count, count];
        Arrived = new int[count, count];
    }

    public NodeId[] Nodes { get; }

    /// <summary>The probability that a packet is lost. <see cref="Duplication"/> is the probability that it arrives twice.</summary>
    public double Loss { get; set; }

    public double Duplication { get; set; }

    /// <summary>The number of the last delivered message, by sender and receiver.</summary>
    public int[,] Last { get; }

    /// <summary>The count of delivered messages, by sender and receiver.</summary>
    public int[,] Arrived { get; }

    public int Dropped { get; private set; }

    /// <summary>How often a node was notified that it missed messages.</summary>
    public int Interrupted { get; private set; }

    /// <summary>How many data packets were sent.</summary>
    public int Frames { get; private set; }

    /// <summary>Every delivery: the sender, the message number and the receiver.</summary>
    public HashSet<(int From, int Number, int At)> Received { get; } = [];

    /// <summary>The request numbers of the sends, joins and drains that have not completed yet.</summary>
    public HashSet<ulong> Waiting { get; } = [];

    /// <summary>Whether readers have stopped processing messages.</summary>
    public bool AreReadersStalled { get; set; }

    /// <summary>How long a reader takes for each message.</summary>
    public TimeSpan ReadTime { get; set; } = TimeSpan.FromMicroseconds(10);

    /// <summary>Whether a partition keeps what is sent, and delivers it in order when it heals, as TCP does.</summary>
    public bool BuffersWhilePartitioned { get; set; }

    /// <summary>The number of messages that were unacknowledged when a drain (the wait before a graceful shutdown) timed out.</summary>
    public int Abandoned { get; private set; }

    /// <summary>When a node first stopped waiting for its stalled readers, which unblocks the senders.</summary>
    public TimeSpan? BacklogReleasedAfter { get; private set; }

    /// <summary>The results of <see cref="Find"/>, by request number.</summary>
    public Dictionary<ulong, NodeId[]> Found { get; } = [];

    /// <summary>How often a node has replied to <see cref="AskBarrier"/>.</summary>
    public int BarrierReplies { get; private set; }

    public long QueuedBytes(int node) => _nodes[node].Delivery.Core.QueuedBytes;

    /// <summary>The peers that a node can send to.</summary>
    public IEnumerable<NodeId> ReachableFrom(int node) => _nodes[node].Delivery.Reachable;

    public IEnumerable<NodeId> BrokenLinksOf(int node) => _nodes[node].Delivery.Core.BrokenLinks;

    /// <summary>How often a node has notified its readers that they may have missed messages.</summary>
    public int GapsOf(int node) => _nodes[node].Gaps;

    /// <returns>The number of the answer in <see cref="Found"/>, which lists the peers that did not confirm.</returns>
    public ulong Barrier(int node)
    {
        var number = ++_number;
        _nodes[node].Deliver(new DeliveryInput.Barrier(number));
        return number;
    }

    public void AskBarrier(int node, int from) => _nodes[node].Deliver(new DeliveryInput.BarrierReceived(Nodes[from], 1, IsReply: false));

    public void CheckLink(int node, int peer) => _nodes[node].Deliver(new DeliveryInput.CheckLink(Nodes[peer]));

    /// <returns>A number that stays in <see cref="Waiting"/> until the drain has ended.</returns>
    public ulong Drain(int node)
    {
        Waiting.Add(++_number);
        _nodes[node].Deliver(new DeliveryInput.Drain(_number));
        return _number;
    }

    public void ConnectAll()
    {
        foreach (var (node, peer) in Pairs())
        {
            // Nodes learn of their peers at different times.
            After(_random.Next(20_000), () => AddPeer(node, peer));
        }

        Run();
    }

    /// <summary>Notifies a node that a peer is up.</summary>
    public void AddPeer(int node, int peer) => Tell(node, new MembershipEffect.NodeUp(new NodeRecord(Nodes[peer], 1, [])));

    /// <summary>Passes a membership change to a node.</summary>
    public void Tell(int node, MembershipEffect effect) => _nodes[node].Deliver(effect);

    /// <returns>The number of the message among those of its sender.</returns>
    public int Send(int from, int bytes, int? to = null, ulong? group = null)
    {
        var content = new byte[HeaderBytes + bytes];
        BinaryPrimitives.WriteInt32LittleEndian(content, from);
        BinaryPrimitives.WriteInt32LittleEndian(content.AsSpan(4), ++_sent[from]);
        content.AsSpan(HeaderBytes).Fill((byte)_sent[from]);
        var number = ++_number;
        Waiting.Add(number);
        _nodes[from]
            .Deliver(new DeliveryInput.Send(number, content, to is { } only ? Nodes[only] : null, group is { } some ? [some] : null));
        return _sent[from];
    }

    /// <returns>A number that stays in <see cref="Waiting"/> until all peers have acknowledged the join.</returns>
    public ulong Join(int node, ulong group)
    {
        var number = ++_number;
        Waiting.Add(number);
        _nodes[node].Deliver(new DeliveryInput.Join(number, group));
        return number;
    }

    /// <returns>The number of the answer in <see cref="Found"/>.</returns>
    public ulong Find(int node, ulong group)
    {
        _nodes[node].Deliver(new DeliveryInput.Find(++_number, group));
        return _number;
    }

    public void Leave(int node, ulong group) => _nodes[node].Deliver(new DeliveryInput.Leave(group));

    /// <summary>Blocks the traffic between two nodes in both directions.</summary>
    public void Partition(int one, int other)
    {
        _partitioned.Add((one, other));
        _partitioned.Add((other, one));
    }

    public void Heal()
    {
        _partitioned.Clear();
        while (_buffered.TryDequeue(out var arrive))
            arrive();
    }

    /// <summary>Runs for the given time, or until no event is left.</summary>
    public void Run(TimeSpan? atMost = null)
    {
        var start = _events.Now;
        if (atMost is { } time)
        {
            _events.RunUntil(start + time);
            return;
        }

        while (_events.RunNext())
        {
            Assert.True(_events.Now - start <= TimeSpan.FromHours(1), "The simulation is still busy after an hour.");
        }
    }

    public IEnumerable<(int Node, int Peer)> Pairs() =>
        from node in Enumerable.Range(0, Nodes.Length)
        from peer in Enumerable.Range(0, Nodes.Length)
        where node != peer
        select (node, peer);

    private void Send(int node, NodeId to, DeliveryMessage message)
    {
        if (message is DeliveryMessage.Frame)
            Frames++;

        var receiver = Array.IndexOf(Nodes, to);
        for (var copies = _random.NextDouble() < Duplication ? 2 : 1; copies > 0; copies--)
        {
            if (_partitioned.Contains((node, receiver)) && BuffersWhilePartitioned)
                _buffered.Enqueue(Arrive);
            if (_partitioned.Contains((node, receiver)) || _random.NextDouble() < Loss)
                continue;

            After(100 + _random.Next(2_000), Arrive);
        }

        void Arrive() => _nodes[receiver].Deliver(new DeliveryInput.MessageReceived(Nodes[node], message));
    }

    private void Check(int node, int from, ReadOnlySpan<byte> content)
    {
        var number = BinaryPrimitives.ReadInt32LittleEndian(content[4..]);
        Assert.Equal(from, BinaryPrimitives.ReadInt32LittleEndian(content));
        Assert.True(number > Last[from, node], $"{number} of {from} came to {node} after {Last[from, node]}");
        Assert.False(content[HeaderBytes..].ContainsAnyExcept((byte)number));
        Last[from, node] = number;
        Arrived[from, node]++;
        Received.Add((from, number, node));
    }

    private void After(long microseconds, Action action) => _events.After(TimeSpan.FromMicroseconds(microseconds), action);

    /// <summary>One node's delivery part. It handles its messages in zero virtual time.</summary>
    private sealed class Node(DeliveryWorld world, int index, DeliveryOptions options) : VirtualPart(world._events)
    {
        private int _unhandled;
        private MonotonicTime _readUntil;

        public DeliveryPart Delivery { get; } = new(options, world.Nodes[index]);

        public int Gaps { get; private set; }

        public override void Tell(Part part, object message)
        {
            Assert.Equal(Part.Delivery, part);
            Deliver(message);
        }

        public override void Execute(object effect)
        {
            switch (effect)
            {
                case DeliveryEffect.SendMessage(var to, var message):
                    world.Send(index, to, message);
                    break;
                case DeliveryEffect.Deliver(var from, var content):
                    world.Check(index, Array.IndexOf(world.Nodes, from), content.Span);
                    if (world.AreReadersStalled)
                        _unhandled += content.Length;
                    else
                        Read(content.Length);
                    break;
                case DeliveryEffect.MessagesMissed:
                    Gaps++;
                    break;
                case DeliveryEffect.SendBarrier(_, _, var isReply):
                    // Barriers are not carried, so no reply arrives.
                    world.BarrierReplies += isReply ? 1 : 0;
                    break;
                case DeliveryEffect.BarrierEnded(var number, var unconfirmed):
                    world.Found.Add(number, [.. unconfirmed]);
                    break;
                case DeliveryEffect.Interrupted:
                    world.Interrupted++;
                    break;
                case DeliveryEffect.Accepted(var number):
                    Assert.True(world.Waiting.Remove(number));
                    break;
                case DeliveryEffect.Found(var number, var members):
                    world.Found.Add(number, [.. members]);
                    break;
                case DeliveryEffect.Rejected(var number):
                    Assert.True(world.Waiting.Remove(number));
                    break;
                case DeliveryEffect.SkipStalledReaders:
                    world.BacklogReleasedAfter ??= world._events.Elapsed;
                    Deliver(new DeliveryInput.Handled(_unhandled));
                    _unhandled = 0;
                    break;
                case DeliveryEffect.ReportDropped(_, var count):
                    world.Dropped += count;
                    break;
                case DeliveryEffect.Abandoned(_, var count):
                    world.Abandoned += count;
                    break;
                case DeliveryEffect.LinkChanged(var peer, var isBroken):
                    Assert.Equal(isBroken, Delivery.Core.BrokenLinks.Contains(peer));
                    break;
                case ReachabilityChanged(var peer, var isReachable):
                    Assert.Equal(isReachable, Delivery.Reachable.Contains(peer));
                    break;
                default:
                    Assert.Fail($"{world.Nodes[index]}: {effect}");
                    break;
            }
        }

        protected override void Receive(object message) => Delivery.Receive(message, this);

        private void Read(int bytes)
        {
            _readUntil = (_readUntil > Now ? _readUntil : Now) + world.ReadTime;
            world._events.At(_readUntil, () => Deliver(new DeliveryInput.Handled(bytes)));
        }
    }
}
