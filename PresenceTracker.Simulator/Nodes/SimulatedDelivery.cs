using System.Buffers.Binary;

namespace PresenceTracker.Simulator.Nodes;

/// <summary>
/// Runs the part that delivers callers' messages. Each message carries its sender's sequence number. The reader usually handles a message
/// at once, but now and then it handles little or nothing for some seconds.
/// </summary>
internal sealed class SimulatedDelivery(SimulatedNode node) : SimulatedPart(node, Part.Delivery)
{
    private const int NumberBytes = 4;
    private const int BarrierRequest = -1;
    private const int BarrierReply = -2;
    private const double BarrierShare = 0.5;
    private const double SlowShare = 0.05;
    private const int SlowBytesMax = 500;

    // An arbitrary number that gives the reader its own random sequence.
    private const ulong ReaderSalt = 0x726561646572;

    private static readonly TimeSpan SlowForMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SlowStep = TimeSpan.FromMilliseconds(500);

    private readonly DeliveryPart _part = new(node.Options.Delivery, node.StartedAs);
    private readonly SortedDictionary<ulong, ulong> _joining = [];
    private readonly SortedDictionary<ulong, ulong> _joinByGroup = [];
    private readonly SortedDictionary<ulong, int> _lastReceived = [];
    private readonly Prng _prng = new(node.Options.Seed ^ node.ProcessId ^ ReaderSalt);
    private ulong _lastRequest;
    private ulong _lastRejected;
    private (ulong Request, Action Then)? _drain;
    private int _handledBytes;
    private int _unreadBytes;

    // How many bytes the reader handles in a step; null while it handles everything at once.
    private int? _slowBytes;

    /// <summary>The number of the last message that callers of this node have sent.</summary>
    public int LastSent { get; private set; }

    /// <summary>The size of the longest queue of messages that have yet to be sent to a peer.</summary>
    public long QueuedBytes => _part.Core.QueuedBytes;

    public bool HasGroups => _joinByGroup.Count > 0;

    // In a deployment, the load balancer sends clients only to ready nodes.
    private bool HasCallers => !Node.Options.IsRollingRestart || Node.LastSeen.IsLoaded;

    /// <summary>Whether this node has members of the group, and so receives every message to the group.</summary>
    public bool IsIn(ulong group) => _joinByGroup.ContainsKey(group);

    /// <summary>Identifies the join through which this node is in the group; 0 if it is not.</summary>
    public ulong JoinOf(ulong group) => _joinByGroup.GetValueOrDefault(group);

    /// <summary>The number of the last message that has come from that node.</summary>
    public int LastFrom(SimulatedNode sender) => _lastReceived.GetValueOrDefault(sender.ProcessId);

    /// <summary>Toggles the membership: a caller joins the group as its only member on this node, or leaves it.</summary>
    public void ToggleGroup(ulong group)
    {
        if (!HasCallers || _joining.ContainsValue(group))
            return;

        if (_joinByGroup.Remove(group))
        {
            Tell(Name, new DeliveryInput.Leave(group));
            return;
        }

        _joining[++_lastRequest] = group;
        Tell(Name, new DeliveryInput.Join(_lastRequest, group));
    }

    /// <summary>Sends a message. Some senders then pass a barrier, as a client does that moves to another node.</summary>
    public void Send(ulong group, int bytes)
    {
        if (!HasCallers)
            return;

        var content = new byte[NumberBytes + bytes];
        BinaryPrimitives.WriteInt32LittleEndian(content, ++LastSent);
        Tell(Name, new DeliveryInput.Send(++_lastRequest, content, To: null, [group]));
        if (_prng.Chance(BarrierShare))
            Tell(Name, new DeliveryInput.Barrier(++_lastRequest));
    }

    public void Drain(Action then)
    {
        _drain = (++_lastRequest, then);
        Tell(Name, new DeliveryInput.Drain(_lastRequest));
    }

    /// <summary>Occasionally makes this node's reader slow down or stall for a few seconds.</summary>
    public void MaySlowDown()
    {
        if (_slowBytes is not null || !_prng.Chance(SlowShare))
            return;

        _slowBytes = _prng.Chance(0.5) ? 0 : _prng.Between(1, SlowBytesMax);
        ReadSlowly(SlowForMax * _prng.NextDouble());
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case DeliveryEffect.SendMessage(var to, var message):
                Node.Cluster.Check(checker => checker.DeliverySent(Node, message));
                Node.Cluster.Network.Send(Node, to.Address, new DeliveryEnvelope(Node, _part.Self, message));
                break;
            case DeliveryEffect.SendBarrier barrier:
                Tell(Name, new DeliveryInput.Send(++_lastRequest, Encode(barrier), barrier.To));
                break;
            case DeliveryEffect.Deliver(var from, var content) when DecodeBarrier(from, content.Span) is { } received:
                Tell(Name, received);
                _handledBytes += content.Length;
                break;
            case DeliveryEffect.MessagesMissed missed:
                Node.Cluster.Trace.Write(Node, "may have missed messages");
                Node.Cluster.Coverage.Add(missed.Groups is null ? "notice for all groups" : "notice for late joins");
                Node.Cluster.Check(checker => checker.MessagesMissed(Node, missed));
                break;
            case DeliveryEffect.BarrierEnded ended:
                Node.Cluster.Coverage.Add(ended.Unconfirmed.IsEmpty ? "barrier passed" : "barrier failed");
                Node.Cluster.Check(checker => checker.BarrierEnded(Node, ended));
                break;
            case DeliveryEffect.Deliver(var from, var content):
                var (number, before) = (
                    BinaryPrimitives.ReadInt32LittleEndian(content.Span),
                    _lastReceived.GetValueOrDefault(from.Incarnation.ProcessId)
                );
                Node.Cluster.Check(checker => checker.Delivered(Node, from, number, before));
                _lastReceived[from.Incarnation.ProcessId] = number;
                if (_slowBytes is null)
                    _handledBytes += content.Length;
                else
                    _unreadBytes += content.Length;
                break;
            case DeliveryEffect.SkipStalledReaders:
                // A stalled reader is skipped, but the node keeps waiting for one that is only slow.
                if (_slowBytes == 0)
                    Read(_unreadBytes);
                Node.Cluster.Coverage.Add(_slowBytes == 0 ? "reader skipped" : "slow reader waited for");
                break;
            case DeliveryEffect.Accepted(var request):
                if (_joining.Remove(request, out var group))
                    _joinByGroup[group] = request;
                if (_drain is { } drain && drain.Request == request)
                    drain.Then();
                break;
            case DeliveryEffect.Rejected(var request):
                _lastRejected = request;
                Node.Cluster.Coverage.Add("delivery: Rejected");
                break;
            case DeliveryEffect.ReportViolation(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            case DeliveryEffect.ReportDropped(_, var count):
                Node.Cluster.Coverage.Add("messages dropped", count);
                break;
            case DeliveryEffect.Abandoned or DeliveryEffect.Interrupted or DeliveryEffect.LinkChanged or ReachabilityChanged:
                Node.Cluster.Coverage.Add($"delivery: {effect.GetType().Name}");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message)
    {
        Node.Cluster.Check(checker => checker.DeliveryReceiving(Node, message));
        _part.Receive(
            message is DeliveryEnvelope envelope ? new DeliveryInput.MessageReceived(envelope.Sender, envelope.Message) : message,
            this
        );
        if (message is DeliveryInput.Send { Groups: [var group] } send && send.Number != _lastRejected)
            Node.Cluster.Check(checker => checker.MessageAccepted(Node, group, BinaryPrimitives.ReadInt32LittleEndian(send.Content.Span)));
        ReportHandled();
    }

    private static byte[] Encode(DeliveryEffect.SendBarrier barrier)
    {
        var content = new byte[NumberBytes + sizeof(ulong)];
        BinaryPrimitives.WriteInt32LittleEndian(content, barrier.IsReply ? BarrierReply : BarrierRequest);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(NumberBytes), barrier.Round);
        return content;
    }

    private static DeliveryInput.BarrierReceived? DecodeBarrier(NodeId from, ReadOnlySpan<byte> content) =>
        BinaryPrimitives.ReadInt32LittleEndian(content) is < 0 and var kind
            ? new DeliveryInput.BarrierReceived(from, BinaryPrimitives.ReadUInt64LittleEndian(content[NumberBytes..]), kind == BarrierReply)
            : null;

    private void ReadSlowly(TimeSpan remaining) => Node.Schedule(SlowStep, () =>
        {
            var isOver = remaining <= SlowStep || Node.Cluster.Workload.IsStopped;
            Read(isOver ? _unreadBytes : Math.Min(_unreadBytes, _slowBytes!.Value));
            if (isOver)
                _slowBytes = null;
            else
                ReadSlowly(remaining - SlowStep);

            ReportHandled();
        });

    private void Read(int bytes)
    {
        _unreadBytes -= bytes;
        _handledBytes += bytes;
    }

    private void ReportHandled()
    {
        if (_handledBytes == 0)
            return;

        var handled = _handledBytes;
        _handledBytes = 0;
        _part.Receive(new DeliveryInput.Handled(handled), this);
    }
}
