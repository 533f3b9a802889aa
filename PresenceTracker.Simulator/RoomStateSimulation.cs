namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which random nodes write and close rooms through a fault, such as a partition. All nodes must then have one state, which one
/// call has written as a whole, and which no close has seen. A room must stay for its idle timeout after its last member, and then leave
/// nothing behind. Nodes that start together must have all rooms when they are ready, and a closed room must open again on any node.
/// </summary>
internal sealed class RoomStateSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 4;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x726f6f6d;

    private const string Closing = "closing";

    private static readonly ImmutableArray<string> Rooms = ["busy", "quiet", Closing];
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(24);

    private readonly Prng _prng;
    private readonly RoomFault _fault;
    private readonly SimulatedCluster _cluster;
    private readonly List<RoomOperation> _calls = [];
    private SimulatedNode _home = null!;
    private SimulatedNode? _isolated;
    private bool _isWriting = true;

    private RoomStateSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _fault = _prng.Pick(Enum.GetValues<RoomFault>());
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(2, 5), shards: 1).WithDrawnFlushWindow() with
        {
            HasRooms = true,
            Loss = _fault == RoomFault.Loss ? 0.1 : 0,
            Duplication = _prng.Pick<double>([0, 0.2]),
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 20])),
        };
        _cluster = new SimulatedCluster(options, [], isTraced, trace);
        _cluster.Workload.Stop();
    }

    private enum RoomFault
    {
        Loss,
        Pause,
        Partition,

        /// <summary>The isolated node sees no member for longer than the idle timeout, and so ends the rooms.</summary>
        LongPartition,

        /// <summary>Each node in turn is killed and replaced.</summary>
        RollingKill,
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new RoomStateSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static PresenceId MemberOf(string room) => new(room, "member", "connection:member");

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            for (var slot = 0; slot < _cluster.Options.Nodes && _prng.Chance(0.7); slot++)
                _cluster.SetWallClock(slot, Seconds(_prng.Pick<double>([0.05, 3, 3600]) * _prng.Between(-1.0, 1)));
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            _cluster.Events.RunUntil(() => nodes.TrueForAll(node => node.Rooms.IsLoaded), Seconds(60), "all nodes are ready");
            _cluster.Events.Advance(Seconds(10));
            Enter(nodes[0]);
            Call(_prng.Pick(nodes), "quiet", RoomOperationKind.Create);

            WriteUntilStopped();
            _cluster.Events.Advance(Seconds(3));
            Inject(nodes);
            _isWriting = false;
            _cluster.Network.StopFaults();
            _cluster.Events.Advance(Seconds(45));
            CheckStates();
            CheckEnd();
            if (_prng.Chance(0.5))
                CheckRestartAndReopen();
        });
        _cluster.Coverage.Add($"room state: {_fault}");
        var nodeTime = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"room state ({_fault}) at {_cluster.Events.Now}"), nodeTime);
    }

    private void Enter(SimulatedNode node)
    {
        _home = node;
        Write(room => new WriteOperation.Track(MemberOf(room), node.NextRef(), Meta.Empty, default, OrUpdate: true));
    }

    private void Write(Func<string, WriteOperation> write) =>
        _home.Tell(Part.Shard0, new SimulatedRequest(_home, [.. Rooms.Select(write)], _ => { }));

    // Calls come in bursts, so that some are concurrent.
    private void WriteUntilStopped()
    {
        if (!_isWriting)
            return;

        var callable = _cluster.Running.Where(node => node.Rooms.IsLoaded && !node.IsPaused && node != _isolated).ToList();
        var room = _prng.Chance(0.5) ? "busy" : Closing;
        foreach (var node in _prng.Pick(callable, Math.Min(callable.Count, _prng.Between(1, 2))))
            Call(node, room, room == Closing && _prng.Chance(0.2) ? RoomOperationKind.Close : RoomOperationKind.Update);

        _cluster.Events.After(_prng.Exponential(Seconds(0.3)), WriteUntilStopped);
    }

    private void Call(SimulatedNode node, string room, RoomOperationKind kind, TimeSpan? idleTimeout = null)
    {
        _calls.Add(new(node, room, kind, _calls.Count, functionTime: TimeSpan.Zero, idleTimeout ?? IdleTimeout));
        _calls[^1].Start();
    }

    private void Inject(List<SimulatedNode> nodes)
    {
        var last = nodes[^1];
        switch (_fault)
        {
            case RoomFault.Loss:
                _cluster.Events.Advance(Seconds(10));
                break;
            case RoomFault.Pause:
                last.Pause();
                _cluster.Events.Advance(Seconds(_prng.Pick<double>([2, 15, 50])));
                last.Resume();
                break;
            case RoomFault.Partition or RoomFault.LongPartition:
                foreach (var node in nodes[..^1])
                {
                    _cluster.Network.Block(node.Slot, last.Slot, FaultKind.Partition);
                    _cluster.Network.Block(last.Slot, node.Slot, FaultKind.Partition);
                }

                // What the isolated node writes would end with its rooms.
                _isolated = _fault == RoomFault.LongPartition ? last : null;
                _cluster.Events.Advance(Seconds(_fault == RoomFault.Partition ? _prng.Between(2.0, 15) : _prng.Between(35.0, 60)));
                break;
            case RoomFault.RollingKill:
                nodes.ForEach(Replace);
                break;
        }
    }

    private void Replace(SimulatedNode node)
    {
        node.End("crash");
        if (node == _home)
            Enter(_cluster.Running.First());
        _cluster.Events.Advance(Seconds(_prng.Between(0.0, 3)));
        var successor = _cluster.StartNode(node.Slot);
        _cluster.Events.RunUntil(() => successor.Rooms.IsLoaded, Seconds(60), "the new node is ready");
        Require(!successor.Rooms["quiet"].IsOpen ? $"{successor} is ready without the room" : null, "a ready node has the states");
        _cluster.Events.Advance(Seconds(3));
    }

    private void CheckStates()
    {
        foreach (var room in Rooms)
        {
            var value = _home.Rooms[room];
            var other = _cluster.Running.FirstOrDefault(node => !node.Rooms[room].HasSameState(value));
            Require(other is null ? null : $"{room} is {value} on {_home}, and {other.Rooms[room]} on {other}", "the nodes converge");

            var calls = _calls.FindAll(call => call.Room == room);
            if (RoomContent.LogOf(value) is not { } log)
            {
                Require(room == Closing ? null : $"{room} has ended", "a room with a member stays open");
                continue;
            }

            var isWhole = calls.SelectMany(call => call.Steps).Any(step => step.After.Log == log);
            Require(isWhole ? null : $"{room} is {log}", "one side's state wins as a whole");

            // The first entry of a log identifies the opening.
            var opening = log[..(log.IndexOf(']', StringComparison.Ordinal) + 1)];
            var closes = calls.Where(call => call is { Kind: RoomOperationKind.Close, IsApplied: true });
            var undone = closes.FirstOrDefault(close => close.Steps[^1].Before.Log?.StartsWith(opening, StringComparison.Ordinal) == true);
            Require(undone is null ? null : $"{room} is {log} after {undone}", "a closed room stays closed");
        }
    }

    private void CheckEnd()
    {
        Write(room => new WriteOperation.Untrack(MemberOf(room), RemovalCause.Untracked));
        _cluster.Events.Advance(IdleTimeout - Seconds(1));
        var early = _cluster.Running.FirstOrDefault(node => !node.Rooms["quiet"].IsOpen);
        Require(early is null ? null : $"{early} has ended it", "an empty room stays for its idle timeout");
        _cluster.Events.Advance(3 * IdleTimeout);
        var late = _cluster.Running.FirstOrDefault(node => node.Rooms.Bytes != 0);
        Require(late is null ? null : $"{late} keeps {late.Rooms.Bytes} bytes", "an ended room leaves nothing behind");
    }

    // The new nodes get the tombstone late, and so still have it when the first node has removed it.
    private void CheckRestartAndReopen()
    {
        var restarted = _cluster.Running.Where(node => node != _home).ToList();
        _cluster.SetWallClock(restarted[0].Slot, Seconds(_prng.Pick<double>([0, 7200])));
        Call(restarted[0], Closing, RoomOperationKind.Close);
        _cluster.Events.Advance(Seconds(3));
        restarted.ForEach(node => node.End("crash"));
        _cluster.Events.Advance(Seconds(3));
        var opened = Enumerable.Range(0, _prng.Pick<int>([3, 60, 450])).Select(number => $"opened:{number}").ToList();
        opened.ForEach(room => Call(_home, room, RoomOperationKind.Create, 10 * IdleTimeout));
        _cluster.Events.RunUntil(() => opened.TrueForAll(room => _home.Rooms[room].IsOpen), Seconds(5), "the rooms are open");
        restarted = restarted.ConvertAll(node => _cluster.StartNode(node.Slot));
        _cluster.Events.RunUntil(() => restarted.TrueForAll(node => node.Rooms.IsLoaded), Seconds(90), "the new nodes are ready");
        var early = restarted.Find(node => opened.Except(node.Rooms.LoadedRooms).Any());
        Require(early is null ? null : $"{early} had {early.Rooms.LoadedRooms.Length} of {opened.Count}", "a ready node has the states");

        _cluster.Events.RunUntil(() => _home.Rooms[Closing] == RoomValue.None, 3 * IdleTimeout, "the tombstone is removed");
        Call(_home, Closing, RoomOperationKind.Create);
        _cluster.Events.Advance(Seconds(3));
        var ended = _cluster.Running.FirstOrDefault(node => !node.Rooms[Closing].IsOpen);
        Require(ended is null ? null : $"{ended} has {ended.Rooms[Closing]}", "a closed room opens again");
    }

    private static void Require(string? violation, string rule)
    {
        if (violation is not null)
            throw new CheckFailedException(nameof(RoomStateSimulation), rule, violation);
    }
}
