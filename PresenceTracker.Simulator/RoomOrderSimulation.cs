namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which callers on random nodes create, update, read, enter and close rooms, while one node at a time is paused, crashes or
/// restarts. Each room's history must be linearizable, no node may show a state that was decided again, and no call may wait over 2 s.
/// </summary>
internal sealed class RoomOrderSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 3;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x6f72646572;

    private const int CallsPerRoomMax = 50;
    private const int FaultCount = 4;

    private readonly Prng _prng;
    private readonly SimulatedCluster _cluster;
    private readonly List<RoomOperation> _calls = [];
    private readonly List<(SimulatedNode Node, MonotonicTime From, MonotonicTime Until)> _pauses = [];

    // Whether a fault can make a node's members leave. Only the first node, which has no such fault, then admits members.
    private readonly bool _losesMembers;
    private int _roomNumber;
    private bool _isCalling = true;

    private RoomOrderSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        _losesMembers = _prng.Chance(0.5);
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(2, 5), shards: 1).WithDrawnFlushWindow() with
        {
            HasRooms = true,
            Loss = _prng.Pick<double>([0, 0, 0.05]),
            Duplication = _prng.Pick<double>([0, 0.2]),
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 3, 10])),
        };
        _cluster = new SimulatedCluster(options, [], isTraced, trace);
        _cluster.Workload.Stop();
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new RoomOrderSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static void Require(string? violation, string rule)
    {
        if (violation is not null)
            throw new CheckFailedException(nameof(Linearizability), rule, violation);
    }

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            for (var slot = 0; slot < _cluster.Options.Nodes && _prng.Chance(0.7); slot++)
                _cluster.SetWallClock(slot, Seconds(_prng.Pick<double>([0.05, 3, 3600]) * _prng.Between(-1.0, 1)));
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            _cluster.Events.RunUntil(() => nodes.TrueForAll(node => node.Rooms.IsLoaded), Seconds(60), "all nodes are ready");
            _cluster.Events.Advance(Seconds(10));
            CallUntilStopped();
            for (var fault = 0; fault < FaultCount; fault++)
                InjectFault();

            _isCalling = false;
            ReadAllRooms();
            Check();
        });
        var nodeTime = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"room order at {_cluster.Events.Now}"), nodeTime);
    }

    private void CallUntilStopped()
    {
        if (!_isCalling)
            return;

        CallOnSome(_cluster.Running);
        _cluster.Events.After(_prng.Exponential(Seconds(0.4)), CallUntilStopped);
    }

    // Calls come in bursts, so that they compete. A paused node handles its calls when it resumes.
    private void CallOnSome(IEnumerable<SimulatedNode> nodes)
    {
        var callable = nodes.Where(node => node.Rooms.IsLoaded).ToList();
        var isClosable = _prng.Chance(0.5);
        if (_calls.Count(call => call.Room == RoomName(isClosable)) >= CallsPerRoomMax)
            _roomNumber++;

        for (var count = _prng.Between(1, 4); count > 0; count--)
        {
            var node = _prng.Pick(callable);
            Call(node, RoomName(isClosable), DrawKind(node, isClosable));
        }
    }

    private string RoomName(bool isClosable) => $"{(isClosable ? "closable" : "seated")}:{_roomNumber}";

    private RoomOperationKind DrawKind(SimulatedNode node, bool isClosable)
    {
        if (isClosable && _prng.Chance(0.15))
            return RoomOperationKind.Close;

        var canAdmit = !isClosable && (node.Slot == 0 || !_losesMembers);
        if (canAdmit && _prng.Chance(0.3))
            return RoomOperationKind.Admit;

        return _prng.Pick([RoomOperationKind.Create, RoomOperationKind.Update, RoomOperationKind.UpdateIfOpen, RoomOperationKind.Read]);
    }

    private void Call(SimulatedNode node, string room, RoomOperationKind kind)
    {
        var functionTime = Seconds(_prng.Pick<double>([0, 0.001, 0.02]));
        var call = new RoomOperation(node, room, kind, _calls.Count, functionTime, idleTimeout: TimeSpan.FromHours(1))
        {
            ReadsMembers = room.StartsWith("seated", StringComparison.Ordinal),
            MayIgnoreMembers = kind != RoomOperationKind.Admit,
        };
        _calls.Add(call);
        call.Start();
    }

    private void InjectFault()
    {
        _cluster.Events.Advance(Seconds(3));
        var victim = _prng.Pick(_cluster.Running.Where(node => node.Slot != 0 || !_losesMembers).ToList());

        // The fault hits the victim in any phase of a decision, while other nodes compete with it.
        CallOnSome([victim]);
        CallOnSome(_cluster.Running);
        _cluster.Events.Advance(_cluster.Options.DelayMean * _prng.Between(0.0, 10));
        if (_losesMembers && _prng.Chance(0.6))
            Restart(victim);
        else
            Pause(victim, Seconds(_losesMembers ? _prng.Between(5.0, 20) : _prng.Between(0.5, 2.5)));
    }

    private void Pause(SimulatedNode node, TimeSpan time)
    {
        _pauses.Add((node, _cluster.Events.Now, _cluster.Events.Now + time));
        node.Pause();
        _cluster.Events.Advance(time);
        node.Resume();
        _cluster.Coverage.Add("room order: pause");
    }

    private void Restart(SimulatedNode node)
    {
        node.End("crash");
        _cluster.Events.Advance(Seconds(_prng.Between(0.0, 8)));
        var successor = _cluster.StartNode(node.Slot);
        _cluster.Events.RunUntil(() => successor.Rooms.IsLoaded, Seconds(90), "the new node is ready");
        _cluster.Coverage.Add("room order: restart");
    }

    // Without a last read, the loss of the last write would go unnoticed.
    private void ReadAllRooms()
    {
        _cluster.Events.Advance(Seconds(5));
        foreach (var room in _calls.Select(call => call.Room).Distinct().ToList())
            Call(_prng.Pick(_cluster.Running.ToList()), room, RoomOperationKind.Read);
        _cluster.Events.Advance(Seconds(5));
    }

    private void Check()
    {
        foreach (var room in _calls.GroupBy(call => call.Room))
        {
            var history = room.Select(call => call.ToHistory()).OfType<HistoryCall<RoomContent>>().ToList();
            var violation = Linearizability.FindViolation(history, RoomContent.Absent);
            Require(violation is null ? null : $"{room.Key}: {violation}", "a room's decisions have one order");

            var decided = history.SelectMany(call => call.Steps).Select(step => step.After.Log).ToList();
            var shown = _cluster.Running.SelectMany(node => node.Rooms.PublishedLogs(room.Key));
            Require(shown.FirstOrDefault(log => !decided.Contains(log)), "no node shows a state that was decided again");
        }

        var hanging = _calls.Find(call => call.Node.IsAlive && call.Returned is null);
        Require(hanging?.ToString(), "every call returns");

        // A lost message delays a call too, until it is resent.
        var slow = _calls.Find(call => !OverlapsOwnPause(call) && call.Returned - call.Began > Seconds(2));
        Require(_cluster.Options.Loss == 0 ? slow?.ToString() : null, "a silent node delays a call by 2 s at most");
    }

    private bool OverlapsOwnPause(RoomOperation call) =>
        _pauses.Exists(pause => pause.Node == call.Node && pause.From <= call.Returned && pause.Until >= call.Began);
}
