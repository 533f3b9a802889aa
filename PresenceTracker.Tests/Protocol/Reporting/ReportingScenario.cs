using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Checkers;
using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Network;
using PresenceTracker.Simulator.Nodes;
using PresenceTracker.Simulator.Reporting;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>
/// A simulated cluster with default settings whose nodes report to one receiver, driven step by step. A reset makes the receiver discard
/// its earlier state, after which all current presences are reported again. The receiver stands for a webhook. A slot is a node's index,
/// which stays the same when the node is replaced.
/// </summary>
internal sealed class ReportingScenario : Checker
{
    // So many rooms that every node reports some of them.
    public const int Rooms = 12;

    private readonly SimulatedCluster _cluster;
    private readonly OutsiderReports _outsiders = new();

    /// <param name="running">How many of the nodes start now; null for all.</param>
    public ReportingScenario(
        int nodes,
        int? running = null,
        long? bytesMax = null,
        bool refusesConnections = true,
        int[]? skewSeconds = null
    )
    {
        var options = SwarmOptions.Default(seed: 1, nodes, shards: 2) with
        {
            RefusesConnections = refusesConnections,
            ClockSkews = [.. (skewSeconds ?? []).Select(seconds => TimeSpan.FromSeconds(seconds))],
        };
        var reporting = SimulatedReporter.OptionsOf(options);
        options = options with { Reporting = reporting with { BytesMax = bytesMax ?? reporting.BytesMax } };
        _cluster = new SimulatedCluster(options, [new EventIdChecker(), _outsiders, this]);
        _cluster.Workload.Stop();
        for (var slot = 0; slot < (running ?? nodes); slot++)
            Start(slot);
        Pass(seconds: 15);
        FirstResets = Receiver.Resets;
    }

    public override string Rule => "every report is recorded";

    public SimulatedReceiver Receiver => _cluster.Receiver;

    /// <summary>The keys that the receiver considers online, each as topic/key.</summary>
    public IEnumerable<string> OnlineAtReceiver => Receiver.Fold.Online;

    /// <summary>The resets since the cluster has started.</summary>
    public int Resets => Receiver.Resets - FirstResets;

    public List<(int Slot, KeyEvent Event)> Reports { get; } = [];

    /// <summary>The number of events with different ids.</summary>
    public int DistinctEvents => Reports.Select(report => report.Event.Change.Id).Distinct().Count();

    private int FirstResets { get; }

    /// <summary>The keys of all joins that the nodes have published to their readers.</summary>
    public List<string> JoinedKeys { get; } = [];

    public SimulatedNetwork Network => _cluster.Network;

    public SimulatedNode this[int slot] => _cluster.At(slot).Single();

    public long ResetsOf(ResetCause cause) => _cluster.Coverage.Of($"reset: {cause}");

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease) =>
        JoinedKeys.AddRange(batch.Diffs.SelectMany(diff => diff.Joins).Select(presence => presence.Key));

    public override void Reported(SimulatedNode node, KeyEvent report) => Reports.Add((node.Slot, report));

    /// <summary>
    /// Whether the key's last report came from a stopped node that the running cluster never knew. No node can correct such a report, so
    /// the simulator's checker accepts it.
    /// </summary>
    public bool IsReportedByUnknownNode(string name) => _outsiders.Contains(Receiver.LastReportOf(name)!);

    public void Pass(double seconds) => _cluster.Events.Advance(TimeSpan.FromSeconds(seconds));

    /// <summary>Starts a node, and waits until it is ready.</summary>
    /// <param name="isIsolatedAtOnce">Whether a partition begins before the node has registered as a reporter.</param>
    public void Start(int slot, bool isIsolatedAtOnce = false)
    {
        var node = _cluster.StartNode(slot);
        _cluster.Events.RunUntil(() => node.IsReady, TimeSpan.FromSeconds(30), $"{node} is ready");
        if (isIsolatedAtOnce)
            Isolate(slot);
        Pass(seconds: 0.1);
    }

    public void StartAllAtOnce()
    {
        for (var slot = 0; slot < _cluster.Options.Nodes; slot++)
            _cluster.StartNode(slot);
        Pass(seconds: 5);
    }

    /// <summary>Stops a node gracefully, and starts another one at its address a second later.</summary>
    public void Replace(int slot)
    {
        Stop(slot);
        Start(slot);
    }

    /// <summary>Stops a node gracefully, and waits for a second.</summary>
    /// <param name="takes">How long the node stays in its cluster; null for a moment.</param>
    public void Stop(int slot, TimeSpan? takes = null)
    {
        var node = this[slot];
        node.Reporter!.Stop(then: () => node.Tell(Part.Coordinator, new MembershipInput.LeaveRequested()), takes);
        Pass(seconds: 1);
    }

    /// <summary>Tracks the key in every room.</summary>
    public void Join(int slot, string key, TimeSpan leaveGrace = default, Meta? meta = null) =>
        Write(slot, key, id => new WriteOperation.Track(
            id,
            this[slot].NextRef(),
            meta ?? Meta.Empty,
            leaveGrace,
            OrUpdate: false,
            Since: _cluster.UnixMillisecondsOf(slot) / 1000
        ));

    public void Leave(int slot, string key) => Write(slot, key, id => new WriteOperation.Untrack(id, RemovalCause.Untracked));

    /// <summary>Silently drops all packets between this node and the others.</summary>
    public void Isolate(int slot) => EachLinkOf(slot, (from, to) => _cluster.Network.Block(from, to, FaultKind.Partition));

    public void Heal(int slot) => EachLinkOf(slot, (from, to) => _cluster.Network.Unblock(from, to, FaultKind.Partition));

    public void Throttle(int slot, int bytesPerSecond) =>
        EachLinkOf(slot, (from, to) => Network.Throttle(from, to, bytesPerSecond, TimeSpan.FromHours(1)));

    /// <summary>Asserts that, 30 s from now, the receiver and every node have exactly these keys in every room.</summary>
    public void AssertConverges(params string[] keys)
    {
        Pass(seconds: 30);
        var expected = Enumerable
            .Range(0, Rooms)
            .SelectMany(room => keys.Select(key => ReceiverState.NameOf($"room:{room}", key)))
            .Order()
            .ToList();
        Assert.All(_cluster.Running, node => Assert.Equal(expected, node.Reporter!.Listed.Order()));
        Assert.Equal(expected, OnlineAtReceiver.Order());
    }

    /// <summary>Runs an operation on the key in every room.</summary>
    public void Write(int slot, string key, Func<PresenceId, WriteOperation> operation)
    {
        var node = this[slot];
        foreach (var id in Enumerable.Range(0, Rooms).Select(room => new PresenceId($"room:{room}", key, $"connection:{slot}")))
        {
            node.Tell(node.ShardOf(id.Topic).Name, new SimulatedRequest(node, [operation(id)], results => Assert.NotNull(results)));
        }

        Pass(seconds: 0.1);
    }

    private void EachLinkOf(int slot, Action<int, int> change)
    {
        foreach (var other in Enumerable.Range(0, _cluster.Options.Nodes).Where(other => other != slot))
        {
            change(slot, other);
            change(other, slot);
        }
    }
}
