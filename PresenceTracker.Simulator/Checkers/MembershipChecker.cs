namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Two nodes that could always reach each other never mark each other down. The first node that marks a running node down has given it
/// the shortest suspicion timeout to refute that. A node is removed only if it has left, was superseded, or was silent for as long as
/// down nodes are kept. No running node is suspected when idle, and no node stops unless another process has its address.
/// </summary>
internal sealed class MembershipChecker : Checker
{
    // Added to the longest suspicion timeout: the time to notice a missing response, and for the suspicion to spread.
    private static readonly TimeSpan NoticedWithin = TimeSpan.FromSeconds(20);

    private readonly SortedDictionary<(ulong Observer, ulong Subject), MonotonicTime> _lastMessageAt = [];
    private readonly SortedDictionary<(ulong Observer, ulong Subject), MonotonicTime> _suspected = [];
    private readonly SortedSet<(ulong Process, ulong Refutation)> _hidden = [];
    private readonly SortedSet<ulong> _left = [];
    private readonly SortedDictionary<ulong, MembershipOrder> _orders = [];
    private bool _isIdle;

    public override string Rule => "no healthy node is removed";

    public override void IdleBegan(SimulatedCluster cluster) => _isIdle = true;

    public override void MembershipSent(SimulatedNode node, string address, MembershipMessage message)
    {
        if (message is MembershipMessage.Leaving)
        {
            _left.Add(node.ProcessId);
        }
    }

    public override void MembershipReceiving(SimulatedNode node, SimulatedNode from, MembershipMessage message)
    {
        if (RecordIn(message) is { } record && !IsStillDown(node, record))
        {
            _lastMessageAt[(node.ProcessId, from.ProcessId)] = node.Clock.Now;
        }
    }

    public override void MembershipDecided(SimulatedNode node, MembershipEffect effect)
    {
        if (!_orders.TryGetValue(node.ProcessId, out var order))
            _orders[node.ProcessId] = order = new MembershipOrder(node.Options.Membership);
        order.Check(effect, node.Clock.Now);
        switch (effect)
        {
            case MembershipEffect.NodeSuspected(var other) when _isIdle && IsRunning(node, other.Incarnation.ProcessId):
                throw Violation($"{node} suspects the running node {other} after all faults have ended");
            case MembershipEffect.NodeSuspected(var other):
                _suspected[(node.ProcessId, other.Incarnation.ProcessId)] = node.Clock.Now;
                break;
            case MembershipEffect.NodeTrusted(var other):
                _suspected.Remove((node.ProcessId, other.Incarnation.ProcessId));
                break;
            case MembershipEffect.NodeReturned(var record):
                _suspected.Remove((node.ProcessId, record.Node.Incarnation.ProcessId));
                break;
            case MembershipEffect.NodeDown(var other) when IsRunning(node, other.Incarnation.ProcessId):
                RequireCauseToHide(node, other);
                break;
            case MembershipEffect.NodeRemoved(var other, var reason):
                RequireCause(node, other.Address, other.Incarnation.ProcessId, reason);
                break;
            case MembershipEffect.StopNode(var cause) when !node.Options.Faults.Contains(FaultKind.SharedAddress):
                throw Violation($"{node} stops, though it is alone at its address: {cause}");
        }
    }

    private static NodeRecord? RecordIn(MembershipMessage message) =>
        message switch
        {
            MembershipMessage.Hello hello => hello.Self,
            MembershipMessage.Welcome welcome => welcome.Self,
            MembershipMessage.Ping ping => ping.Self,
            MembershipMessage.PingRequest request => request.Self,
            MembershipMessage.Ack ack => ack.Self,
            MembershipMessage.Nack nack => nack.Self,
            MembershipMessage.Announcement announcement => announcement.Self,
            _ => null,
        };

    // A message does not prove that a down node is alive unless it has a higher refutation number.
    private static bool IsStillDown(SimulatedNode node, NodeRecord record) =>
        node.Monitor.Members.Any(member =>
            member.Node == record.Node && member.State == MemberState.Down && member.Refutation >= record.Refutation
        );

    private static bool IsRunning(SimulatedNode node, ulong process) => node.Cluster.Running.Any(other => other.ProcessId == process);

    private static bool WasLinkDisrupted(SimulatedNode node, int slot)
    {
        var within = node.Options.Membership.Swim.SuspicionMax(node.Options.Nodes) + NoticedWithin;
        var since = new MonotonicTime(Math.Max(0, node.Cluster.Events.Now.Ticks - within.Ticks));
        return node.Cluster.Disruptions.WasDisruptedSince(node.Slot, slot, since);
    }

    private void RequireCauseToHide(SimulatedNode node, NodeId other)
    {
        if (!WasLinkDisrupted(node, SimulatedCluster.SlotOf(other.Address)))
        {
            throw Violation($"{node} marks {other} down, although it runs and the two could always reach each other");
        }

        var process = other.Incarnation.ProcessId;
        var refutation = node.Monitor.Members.First(member => member.Node == other).Refutation;
        if (!_hidden.Add((process, refutation)))
        {
            return;
        }

        var suspected = _suspected.TryGetValue((node.ProcessId, process), out var since) ? node.Clock.Now - since : TimeSpan.Zero;
        var shortest = node.Options.Membership.Swim.SuspicionMin(nodes: 1);
        if (suspected < shortest)
        {
            throw Violation($"{node} hides the running node {other} after a suspicion of {suspected}; the minimum is {shortest}");
        }
    }

    private void RequireCause(SimulatedNode node, string address, ulong process, LeaveReason reason)
    {
        if (_left.Contains(process))
        {
            return;
        }

        if (reason == LeaveReason.NodeLeft)
        {
            throw Violation($"{node} wrongly reports that {address} has left");
        }

        var isSuperseded = node.Monitor.Members.Any(member =>
            member.Node.Address == address && member.Node.Incarnation.ProcessId != process
        );
        var silence = _lastMessageAt.TryGetValue((node.ProcessId, process), out var lastMessageAt)
            ? node.Clock.Now - lastMessageAt
            : TimeSpan.MaxValue;
        if (!isSuperseded && silence < node.Options.Membership.RemovedAfter)
        {
            throw Violation($"{node} removes {address}, although it received evidence that the node was alive {silence} ago");
        }
    }
}
