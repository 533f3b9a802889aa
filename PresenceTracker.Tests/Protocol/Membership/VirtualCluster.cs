using PresenceTracker.Simulator.Time;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>Several membership cores on virtual time, on a network with delays, message loss and partitions.</summary>
internal sealed class VirtualCluster(ulong seed = 1)
{
    public static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMilliseconds(20);

    private readonly Prng _prng = new(seed);
    private readonly SortedDictionary<(string From, string To), MonotonicTime> _lastArrival = [];
    private readonly SortedSet<(string From, string To)> _blockedLinks = [];

    public EventQueue Events { get; } = new();

    public List<VirtualNode> Nodes { get; } = [];

    public int LossPercent { get; set; }

    public Func<MembershipOptions, MembershipOptions> Configure { get; set; } = options => options;

    /// <summary>Replaces a message, given its sender and its receiver.</summary>
    public Func<string, string, MembershipMessage, MembershipMessage> Rewrite { get; set; } = (_, _, message) => message;

    /// <summary>Counts every message delivered.</summary>
    public long Delivered { get; private set; }

    /// <summary>Starts a process. If another process has the same address, both receive the messages for it.</summary>
    /// <param name="counter">Stands for the start time. Of two processes at one address, the higher counter wins.</param>
    public VirtualNode Start(string address, ulong counter, params string[] seeds)
    {
        var options = Configure(CoreDriver.Options(seeds));
        var node = new VirtualNode(this, options, new NodeId(address, new Incarnation(counter, _prng.NextUInt64())), _prng);
        Nodes.Add(node);
        node.Feed(new MembershipInput.Started());
        return node;
    }

    public void Kill(VirtualNode node)
    {
        node.IsKilled = true;
        Nodes.Remove(node);
    }

    /// <summary>Drops all messages between the two nodes, in both directions.</summary>
    public void Partition(VirtualNode left, VirtualNode right)
    {
        PartitionOneWay(left, right);
        PartitionOneWay(right, left);
    }

    /// <summary>Partitions the node from all other running nodes.</summary>
    public void Isolate(VirtualNode node) => Nodes.FindAll(other => other != node).ForEach(other => Partition(node, other));

    public void PartitionOneWay(VirtualNode from, VirtualNode to) => _blockedLinks.Add((from.Address, to.Address));

    public void Heal() => _blockedLinks.Clear();

    public void Leave(VirtualNode node)
    {
        node.Feed(new MembershipInput.LeaveRequested());
        Kill(node);
    }

    public void Run(TimeSpan span) => Events.Advance(span);

    public bool AllSeeEachOther() =>
        Nodes.TrueForAll(node =>
            node.MembersIn(MemberState.Up)
                .SequenceEqual(Nodes.Where(other => other != node).Select(other => other.Address).Order(StringComparer.Ordinal))
        );

    /// <summary>Like <see cref="AllSeeEachOther"/>, but allows dead nodes to still be listed as up.</summary>
    public bool AllLiveNodesAreUp() =>
        Nodes.TrueForAll(node => Nodes.TrueForAll(other => other == node || node.MembersIn(MemberState.Up).Contains(other.Address)));

    public void ClearEvents() => Nodes.ForEach(node => node.Events.Clear());

    // Messages between two addresses stay in order, as on an Akka.Remote connection.
    public void Send(string from, string to, MembershipMessage message)
    {
        if (_prng.Next(100) < LossPercent)
            return;

        var arrival = Events.Now + (DelayMax * _prng.NextDouble());
        if (_lastArrival.TryGetValue((from, to), out var last) && last > arrival)
            arrival = last;
        _lastArrival[(from, to)] = arrival;
        Events.At(arrival, () => Deliver(from, to, message));
    }

    private void Deliver(string from, string to, MembershipMessage message)
    {
        if (_blockedLinks.Contains((from, to)))
            return;
        foreach (var receiver in Nodes.FindAll(node => node.Address == to))
        {
            Delivered++;
            receiver.Feed(new MembershipInput.MessageReceived(from, Rewrite(from, to, message)));
        }
    }
}
