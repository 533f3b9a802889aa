using System.Globalization;

namespace PresenceTracker.Simulator;

/// <summary>
/// The processes of a run, and what they share: virtual time, the network, the workload and the checkers. A slot is the index of a machine,
/// and determines its address.
/// </summary>
internal sealed class SimulatedCluster
{
    // An arbitrary recent time, measured from the Unix epoch.
    private static readonly TimeSpan WallClockStart = TimeSpan.FromSeconds(1_700_000_000);

    private static readonly TimeSpan LocalDelayMax = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan ClockBeginningMax = TimeSpan.FromDays(400);

    private readonly SortedDictionary<int, SimulatedStore> _stores = [];
    private readonly ImmutableArray<Checker> _checkers;
    private readonly List<SimulatedNode>[] _running;
    private readonly int[] _startCounts;
    private readonly TimeSpan[] _wallClockOffsets;
    private readonly bool[] _haveSteppedClocks;
    private readonly Prng _processes;
    private readonly Prng _localDelays;
    private readonly double _driftMax;

    public SimulatedCluster(SwarmOptions options, ImmutableArray<Checker> checkers, bool isTraced = false, TextWriter? trace = null)
    {
        Options = options;
        _checkers = checkers;
        var prng = new Prng(options.Seed);
        _processes = prng.Fork();
        _localDelays = prng.Fork();
        _running = [.. Enumerable.Range(0, options.Nodes).Select(_ => new List<SimulatedNode>())];
        _startCounts = new int[options.Nodes];
        _wallClockOffsets = options.ClockSkews.IsEmpty ? new TimeSpan[options.Nodes] : [.. options.ClockSkews];
        _haveSteppedClocks = new bool[options.Nodes];
        _driftMax = options.Faults.Contains(FaultKind.ClockDrift) ? 0.02 : options.DriftMax;
        Trace = new TraceWriter(Events, isTraced, trace);
        SeedAddresses = [.. Enumerable.Range(0, options.SeedNodes).Select(AddressOf)];
        Network = new SimulatedNetwork(this, prng.Fork());
        BanModerator = new BanModerator(this);
        Disruptions = new LinkDisruptions(options.Nodes);
        Workload = new Workload(this, prng.Fork());
        Faults = new FaultSchedule(this, prng.Fork());
        Receiver = new SimulatedReceiver(this);
    }

    public SwarmOptions Options { get; }

    public EventQueue Events { get; } = new();

    public SimulatedNetwork Network { get; }

    public SimulatedPayloads Payloads { get; } = new();

    public Workload Workload { get; }

    public FaultSchedule Faults { get; }

    public BanModerator BanModerator { get; }

    public SimulatedReceiver Receiver { get; }

    /// <summary>The true time in Unix milliseconds.</summary>
    public long UnixMilliseconds => (long)(WallClockStart + Events.Elapsed).TotalMilliseconds;

    public LinkDisruptions Disruptions { get; }

    public Truth Truth { get; } = new();

    public CoverageCounters Coverage { get; } = new();

    public TraceWriter Trace { get; }

    public ImmutableArray<string> SeedAddresses { get; }

    /// <summary>All live processes, ordered by slot and then by start time.</summary>
    public IEnumerable<SimulatedNode> Running => _running.SelectMany(nodes => nodes);

    public static string AddressOf(int slot) => $"node{slot}:4053";

    public static int SlotOf(string address) =>
        int.Parse(address.AsSpan()["node".Length..address.IndexOf(':', StringComparison.Ordinal)], CultureInfo.InvariantCulture);

    /// <summary>The processes at an address. It is a copy, because a message may end one of them.</summary>
    public List<SimulatedNode> At(int slot) => [.. _running[slot]];

    /// <returns>Null if the nodes have no store.</returns>
    public SimulatedStore? StoreOf(SimulatedNode node)
    {
        var index = Options.Store == StoreKind.Shared ? 0 : node.Slot;
        return Options.Store == StoreKind.None ? null : _stores[index] = _stores.GetValueOrDefault(index) ?? new SimulatedStore();
    }

    public SimulatedNode StartNode(int slot)
    {
        var counter = (ulong)WallClockOf(slot).TotalSeconds;
        if (_haveSteppedClocks[slot])
        {
            // Count the clock jump now, when it first affects an incarnation counter.
            _haveSteppedClocks[slot] = false;
            Coverage.Add(FaultKind.ClockStep);
        }

        var self = new NodeId(AddressOf(slot), new Incarnation(counter, _processes.NextUInt64()));
        var drift = _driftMax == 0 ? 0 : _processes.Between(-_driftMax, _driftMax);
        if (drift != 0)
        {
            Coverage.Add(FaultKind.ClockDrift);
        }

        var clock = new SimulatedClock(Events, ClockBeginningMax * _processes.NextDouble(), drift);
        var node = new SimulatedNode(this, slot, _startCounts[slot]++, self, clock, _processes.Fork());
        _running[slot].Add(node);
        Trace.Write(node, $"starts as {self}");
        Check(checker => checker.Started(node));
        node.Start();
        return node;
    }

    /// <summary>Called by a process when it ends.</summary>
    public void Ended(SimulatedNode node, string reason)
    {
        Trace.Write(node, $"ends: {reason}");
        _running[node.Slot].Remove(node);
        Check(checker => checker.Ended(node));
    }

    /// <summary>Shifts the wall clock of a machine.</summary>
    public void SetWallClock(int slot, TimeSpan by) => _wallClockOffsets[slot] += by;

    /// <summary>Shifts the wall clock while the machine's process keeps running.</summary>
    public void StepWallClock(int slot, TimeSpan by)
    {
        SetWallClock(slot, by);
        _haveSteppedClocks[slot] = true;
    }

    /// <summary>What the wall clock of a machine shows, as the time since 1970.</summary>
    public TimeSpan WallClockOf(int slot) => WallClockStart + (Events.Now - default(MonotonicTime)) + _wallClockOffsets[slot];

    /// <summary>The time of a machine's reports and presences. It includes the clock skew, but not the faults that set the clock.</summary>
    public long UnixMillisecondsOf(int slot) => UnixMilliseconds + (long)Options.ClockSkews.ElementAtOrDefault(slot).TotalMilliseconds;

    /// <summary>Returns a random delay for a message between two parts of a node.</summary>
    public TimeSpan LocalDelay(SimulatedNode node) => (LocalDelayMax + node.Slowness) * _localDelays.NextDouble();

    /// <summary>Returns a random extra delay for a slow node's incoming messages and timers.</summary>
    public TimeSpan Lateness(SimulatedNode node)
    {
        if (node.Slowness == TimeSpan.Zero)
        {
            return TimeSpan.Zero;
        }

        var lateness = node.Slowness * _localDelays.NextDouble();
        Coverage.Add(FaultKind.SlowNode);
        Disruptions.Record(node.Slot, Events.Now + lateness);
        return lateness;
    }

    public void Check(Action<Checker> check)
    {
        foreach (var checker in _checkers)
        {
            check(checker);
        }
    }
}
