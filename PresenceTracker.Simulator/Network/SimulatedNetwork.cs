namespace PresenceTracker.Simulator.Network;

/// <summary>
/// A network whose one-way links can delay, throttle, lose, duplicate, reorder and block messages. A message is delivered to every process
/// that is at the destination address when it arrives.
/// </summary>
internal sealed class SimulatedNetwork
{
    private const double SkewMax = 30;

    private readonly SimulatedCluster _cluster;
    private readonly Prng _prng;
    private readonly LookupTable<string, int> _slots = new();
    private readonly List<FaultKind>[,] _blockedBy;
    private readonly bool[,] _resets;
    private readonly double[,] _skew;
    private readonly MonotonicTime[,] _lastArrival;
    private readonly (MonotonicTime Until, FaultKind Fault)[,] _holds;
    private readonly LookupTable<(int From, int To), SlowLink> _slowLinks = new();
    private bool _faultsStopped;

    public SimulatedNetwork(SimulatedCluster cluster, Prng prng)
    {
        _cluster = cluster;
        _prng = prng;
        var nodes = cluster.Options.Nodes;
        _blockedBy = new List<FaultKind>[nodes, nodes];
        _resets = new bool[nodes, nodes];
        _skew = new double[nodes, nodes];
        _lastArrival = new MonotonicTime[nodes, nodes];
        _holds = new (MonotonicTime, FaultKind)[nodes, nodes];
        for (var from = 0; from < nodes; from++)
        {
            _slots[SimulatedCluster.AddressOf(from)] = from;
            for (var to = 0; to < nodes; to++)
            {
                _blockedBy[from, to] = [];
                _skew[from, to] = Has(FaultKind.SkewedDelay) && prng.Chance(0.3) ? prng.Between(1, SkewMax) : 1;
            }
        }
    }

    /// <summary>
    /// Called for each message, with the slots of its sender and receiver. Returns an additional delay, or null to drop it.
    /// </summary>
    public Func<int, int, Envelope, TimeSpan?> ExtraDelay { get; set; } = (_, _, _) => TimeSpan.Zero;

    public void Send(SimulatedNode from, string address, Envelope envelope)
    {
        if (!_slots.TryGet(address, out var to) || ExtraDelay(from.Slot, to, envelope) is not { } extra)
        {
            return;
        }

        if (_blockedBy[from.Slot, to] is { Count: > 0 } faults)
        {
            faults.ForEach(_cluster.Coverage.Add);
            RecordDisruption(from.Slot, to, _cluster.Events.Now);
            if (_resets[from.Slot, to])
                Refuse(from, to);
            return;
        }

        if (!_faultsStopped && _prng.Chance(_cluster.Options.Loss))
        {
            _cluster.Coverage.Add(FaultKind.Loss);
            RecordDisruption(from.Slot, to, _cluster.Events.Now);
            return;
        }

        if (_slowLinks.TryGet((from.Slot, to), out var link) && _cluster.Events.Now < link.Until)
        {
            var wait = link.Enqueue(MessageSize.Estimate(envelope), _cluster.Events.Now);
            _cluster.Coverage.Add(FaultKind.SlowLink);
            RecordDisruption(from.Slot, to, _cluster.Events.Now + wait.GetValueOrDefault());
            if (wait is null)
                return;
            extra += wait.Value;
        }

        Dispatch(from, to, envelope, extra);
        if (!_faultsStopped && _prng.Chance(_cluster.Options.Duplication))
        {
            _cluster.Coverage.Add(FaultKind.Duplication);
            Dispatch(from, to, envelope, extra);
        }
    }

    /// <summary>Drops all messages in one direction. If several faults block a link, it stays blocked until all have ended.</summary>
    /// <param name="isReset">Whether the sender is notified, as with a connection reset.</param>
    public void Block(int from, int to, FaultKind fault, bool isReset = false)
    {
        _blockedBy[from, to].Add(fault);
        _resets[from, to] = isReset;
    }

    /// <returns>False if the end of the fault phase has already healed the link.</returns>
    public bool Unblock(int from, int to, FaultKind fault) => _blockedBy[from, to].Remove(fault);

    /// <summary>Delays the link's messages until the given time. Has no effect after the fault phase.</summary>
    public void Hold(int from, int to, MonotonicTime until, FaultKind fault)
    {
        if (!_faultsStopped)
            _holds[from, to] = (until, fault);
    }

    /// <summary>Limits the bandwidth in one direction. Has no effect after the fault phase.</summary>
    public void Throttle(int from, int to, int bytesPerSecond, TimeSpan duration)
    {
        if (!_faultsStopped)
            _slowLinks[(from, to)] = new SlowLink(bytesPerSecond, _cluster.Events.Now + duration);
    }

    /// <summary>Heals all links. Messages in flight still arrive.</summary>
    public void StopFaults()
    {
        _faultsStopped = true;
        Array.Clear(_holds);
        _slowLinks.Clear();
        for (var from = 0; from < _cluster.Options.Nodes; from++)
        {
            for (var to = 0; to < _cluster.Options.Nodes; to++)
            {
                _blockedBy[from, to].Clear();
                _skew[from, to] = 1;
            }
        }
    }

    private void Dispatch(SimulatedNode from, int to, Envelope envelope, TimeSpan extra)
    {
        var options = _cluster.Options;
        var now = _cluster.Events.Now;
        var arrival = now + extra + ((options.DelayMin + _prng.Exponential(options.DelayMean)) * _skew[from.Slot, to]);
        if (_skew[from.Slot, to] > 1)
        {
            _cluster.Coverage.Add(FaultKind.SkewedDelay);
            RecordDisruption(from.Slot, to, arrival);
        }

        if (_holds[from.Slot, to] is var (until, fault) && until > arrival)
        {
            arrival = until;
            _cluster.Coverage.Add(fault);
            RecordDisruption(from.Slot, to, until);
        }

        if (_lastArrival[from.Slot, to] > arrival)
        {
            if (!_faultsStopped && Has(FaultKind.Reordering))
            {
                _cluster.Coverage.Add(FaultKind.Reordering);
            }
            else
            {
                arrival = _lastArrival[from.Slot, to];
            }
        }

        _lastArrival[from.Slot, to] = _lastArrival[from.Slot, to] > arrival ? _lastArrival[from.Slot, to] : arrival;
        from.Sent(envelope);
        _cluster.Events.At(arrival, () => Arrive(to, envelope));
    }

    private void Arrive(int slot, Envelope envelope)
    {
        envelope.From.Settled(envelope);
        var receivers = _cluster.At(slot);
        if (receivers.Count == 0 && _cluster.Options.RefusesConnections && envelope.From.IsAlive)
        {
            Refuse(envelope.From, slot);
        }

        if (receivers.Count > 1)
        {
            _cluster.Coverage.Add(FaultKind.SharedAddress);
            _cluster.Disruptions.Record(slot, _cluster.Events.Now);
        }

        foreach (var node in receivers)
        {
            node.Receive(envelope.Copy());
        }
    }

    /// <summary>Whether an attempt to connect to the address is refused, which tells the node that no process listens there.</summary>
    public bool IsPortClosed(SimulatedNode from, string address) =>
        _cluster.Options.RefusesConnections
        && _slots.TryGet(address, out var to)
        && _blockedBy[from.Slot, to].Count + _blockedBy[to, from.Slot].Count + _cluster.At(to).Count == 0;

    /// <summary>Notifies all nodes that their connections to a killed process have closed, as its operating system would.</summary>
    public void CloseConnectionsOf(SimulatedNode ended)
    {
        foreach (var node in _cluster.Running)
        {
            Refuse(node, ended.Slot);
        }
    }

    private void Refuse(SimulatedNode from, int slot)
    {
        _cluster.Coverage.Add("connection refused");
        from.Tell(Part.Monitor, new MembershipInput.PeerUnreachable(SimulatedCluster.AddressOf(slot)));
        from.Tell(Part.Overlay, new TopologyInput.PeerUnreachable(SimulatedCluster.AddressOf(slot)));
    }

    private void RecordDisruption(int from, int to, MonotonicTime until) => _cluster.Disruptions.Record(from, to, until);

    private bool Has(FaultKind kind) => _cluster.Options.Faults.Contains(kind);
}
