using System.Buffers.Binary;

namespace PresenceTracker.Simulator.Nodes;

/// <summary>
/// Runs the part that delivers callers' messages. Each message carries its sender's sequence number. The reader usually handles a message
/// at once, but now and then it handles little or nothing for some seconds.
/// </summary>
internal sealed class SimulatedDelivery(SimulatedNode node) : SimulatedPart(node, Part.Delivery)
{
    private const int NumberBytes = 4;
    private const double SlowShare = 0.05;
    private const int SlowBytesMax = 500;

    // An arbitrary number that gives the reader its own random sequence.
    private const ulong ReaderSalt = 0x726561646572;

    private static readonly TimeSpan SlowForMax = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SlowStep = TimeSpan.FromMilliseconds(500);

    private readonly DeliveryPart _part = new(node.Options.Delivery, node.StartedAs);
    private readonly SortedDictionary<ulong, ulong> _joining = [];
    private readonly SortedSet<ulong> _groups = [];
    private readonly SortedDictionary<ulong, int> _lastReceived = [];
    private readonly Prng _prng = new(node.Options.Seed ^ node.ProcessId ^ ReaderSalt);
    private ulong _lastRequest;
    private int _handledBytes;
    private int _unreadBytes;

    // How many bytes the reader handles in a step; null while it handles everything at once.
    private int? _slowBytes;

    /// <summary>The number of the last message that callers of this node have sent.</summary>
    public int LastSent { get; private set; }

    /// <summary>The size of the longest queue of messages that have yet to be sent to a peer.</summary>
    public long QueuedBytes => _part.Core.QueuedBytes;

    /// <summary>Whether this node has members of the group, and so receives every message to the group.</summary>
    public bool IsIn(ulong group) => _groups.Contains(group);

    /// <summary>The number of the last message that has come from that node.</summary>
    public int LastFrom(SimulatedNode sender) => _lastReceived.GetValueOrDefault(sender.ProcessId);

    /// <summary>Toggles the membership: a caller joins the group as its only member on this node, or leaves it.</summary>
    public void ToggleGroup(ulong group)
    {
        if (_joining.ContainsValue(group))
            return;

        if (_groups.Remove(group))
        {
            Tell(Name, new DeliveryInput.Leave(group));
            return;
        }

        _joining[++_lastRequest] = group;
        Tell(Name, new DeliveryInput.Join(_lastRequest, group));
    }

    public void Send(ulong group, int bytes)
    {
        var content = new byte[NumberBytes + bytes];
        BinaryPrimitives.WriteInt32LittleEndian(content, ++LastSent);
        Tell(Name, new DeliveryInput.Send(++_lastRequest, content, To: null, [group]));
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
                    _groups.Add(group);
                break;
            case DeliveryEffect.ReportViolation(var violation, _):
                Node.Cluster.Coverage.Add($"violation {violation}");
                break;
            case DeliveryEffect.ReportDropped(_, var count):
                Node.Cluster.Coverage.Add("messages dropped", count);
                break;
            case DeliveryEffect.Rejected or DeliveryEffect.Interrupted or DeliveryEffect.LinkChanged or ReachabilityChanged:
                Node.Cluster.Coverage.Add($"delivery: {effect.GetType().Name}");
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    protected override void Receive(object message)
    {
        _part.Receive(
            message is DeliveryEnvelope envelope ? new DeliveryInput.MessageReceived(envelope.Sender, envelope.Message) : message,
            this
        );
        ReportHandled();
    }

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
