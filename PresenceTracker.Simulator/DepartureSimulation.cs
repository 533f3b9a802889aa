namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which one node of a healthy cluster departs with a crowd of users, who return at a limited rate, late or never. With no other
/// fault, the checkers can demand that a user who returns in time is never shown offline.
/// </summary>
internal sealed class DepartureSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs a departure.</summary>
    public const ulong SeedInterval = 4;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x686f6c64;

    private static readonly TimeSpan LeaveGrace = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(500);

    // Long enough that the second tabs are not taken for arrivals.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(17);

    private readonly Prng _prng;
    private readonly DepartureKind _kind;
    private readonly Comeback _comeback;
    private readonly List<DepartedUser> _crowd;
    private readonly DepartureChecker _checker;
    private readonly SimulatedCluster _cluster;
    private readonly List<SimulatedNode> _nodes = [];

    private DepartureSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        (_kind, _comeback) = (_prng.Pick(Enum.GetValues<DepartureKind>()), _prng.Pick(Enum.GetValues<Comeback>()));
        _crowd = DepartedUsers.Draw(_comeback, _prng);
        _checker = new DepartureChecker(_crowd, _comeback);
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(3, 5), shards: _prng.Pick<int>([1, 2, 8])).WithDrawnFlushWindow();
        var set = options.Replication.Set with { VisibilityChangesPerBatch = _prng.Pick<int>([7, 1_000]) };
        options = options with
        {
            SeedNodes = options.Nodes - 1,
            RefusesConnections = _prng.Chance(0.7),
            Replication = options.Replication with { Set = set },
            Reporting = _prng.Chance(0.5) ? SimulatedReporter.OptionsOf(options) : null,
        };
        _cluster = new SimulatedCluster(
            options,
            [new DiffChecker(), new GhostChecker(), new LostChecker(), new ReturnChecker(), new HoldChecker(), _checker],
            isTraced,
            trace
        );
        _cluster.Workload.Stop();
    }

    private enum DepartureKind
    {
        Kill,
        KillAndRestart,
        Leave,
        Partition,
    }

    private SimulatedNode Departing => _nodes[0];

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new DepartureSimulation(seed, isTraced, trace).Run();

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            Populate();
            Depart();
            RequireTruth();
        });
        _cluster.Coverage.Add($"departure: {_kind}, {_comeback}");
        return RunReport.Of(
            _cluster,
            failure?.In($"departure ({_kind}, {_comeback}) at {_cluster.Events.Now}"),
            _cluster.Events.Elapsed * _nodes.Count
        );
    }

    private void Populate()
    {
        _nodes.AddRange(Enumerable.Range(0, _cluster.Options.SeedNodes).Select(_cluster.StartNode));
        _cluster.Events.RunUntil(() => _nodes.TrueForAll(node => node.IsReady), TimeSpan.FromSeconds(30), "all nodes are ready");
        foreach (var user in _crowd)
        {
            Connect(user, Departing, attempt: 1);
            if (user.ReturnsAfter is null && _prng.Chance(0.1))
                Connect(user with { Client = 0 }, _nodes[1], attempt: 0);
        }

        Advance(Settling + (Step * _prng.NextDouble()));
    }

    private void Depart()
    {
        _cluster.Trace.Write(Departing, $"departs: {_kind}");
        _checker.Departed(Departing);
        switch (_kind)
        {
            case DepartureKind.Leave when Departing.Reporter is { } reporter:
                reporter.Stop(then: Leave);
                break;
            case DepartureKind.Leave:
                Leave();
                break;
            case DepartureKind.Partition:
                EachLink((from, to) => _cluster.Network.Block(from, to, FaultKind.Partition));
                var duration = TimeSpan.FromSeconds(_prng.Between(1.0, _prng.Chance(0.5) ? 6 : 60));
                _cluster.Events.After(duration, () => EachLink((from, to) => _cluster.Network.Unblock(from, to, FaultKind.Partition)));
                break;
            default:
                Departing.End("crash");
                if (_kind == DepartureKind.KillAndRestart)
                    _cluster.StartNode(Departing.Slot);
                break;
        }

        if (_prng.Chance(0.5))
            _cluster.Events.After(TimeSpan.FromSeconds(_prng.Between(1.0, 20)), () => _cluster.StartNode(_cluster.Options.SeedNodes));
        foreach (var user in _crowd.Where(user => user.ReturnsAfter is not null))
            _cluster.Events.After(user.ReturnsAfter!.Value, () => Return(user));

        var end = _cluster.Events.Now + DepartedUsers.Late + TimeSpan.FromSeconds(15);
        while (_cluster.Events.Now < end && !_nodes.Skip(1).All(_checker.IsHiddenOn))
            Advance(Step);
        if (_kind != DepartureKind.Partition)
            Kick(_crowd.FindLast(user => !user.IsInTime));
        Advance(end - _cluster.Events.Now);
    }

    // Half of the applications still have work. Their node withdraws, and later leaves or is killed.
    private void Leave()
    {
        if (_prng.Chance(0.5))
        {
            RequestLeave();
            return;
        }

        _cluster.Coverage.Add("withdrawal");
        Departing.Tell(Part.Coordinator, new MembershipInput.WithdrawalRequested());
        Departing.Reporter?.Drain();
        _cluster.Events.After(
            TimeSpan.FromSeconds(_prng.Between(1.0, 30)),
            _prng.Chance(0.5) ? RequestLeave : () => Departing.End("crash")
        );

        void RequestLeave() => Departing.Tell(Part.Coordinator, new MembershipInput.LeaveRequested());
    }

    private void Kick(DepartedUser? user)
    {
        if (user is null)
            return;

        _checker.Kicked(OwnerOf(user, attempt: 1), _cluster.Events.Now);
        if (_prng.Chance(0.5))
            _nodes[1].Forwarding.RemoveOwner(OwnerOf(user, attempt: 1), disconnects: true);
        else
            _nodes[1].Forwarding.Order(HolderAction.Disconnect, OwnerOf(user, attempt: 1));
    }

    private void Return(DepartedUser user)
    {
        // A node that starts during a partition is ready before it has met the others.
        var ready = _cluster.Running.Where(node => node != Departing && node.IsReady && _nodes[1].Directory.Knows(node.Directory.Self));
        Connect(user, _prng.Pick([_nodes[1], .. ready]), attempt: 2);
    }

    private static string OwnerOf(DepartedUser user, uint attempt) => $"connection:{user.Key}.{attempt}";

    private static void Connect(DepartedUser user, SimulatedNode node, uint attempt)
    {
        foreach (var room in user.Rooms)
        {
            var id = new PresenceId(room, user.Key, OwnerOf(user, attempt));
            var since = node.Cluster.UnixMillisecondsOf(node.Slot) / 1000;
            var track = new WriteOperation.Track(id, node.NextRef(), Meta.Empty, LeaveGrace, OrUpdate: false, Since: since)
            {
                Attempt = user.Client == 0 ? default : new ClientAttempt(user.Client, Endpoint: 0, attempt),
            };
            node.Tell(node.ShardOf(room).Name, new SimulatedRequest(node, [track], _ => { }));
        }
    }

    private void EachLink(Action<int, int> change)
    {
        for (var other = 1; other < _cluster.Options.Nodes; other++)
        {
            change(Departing.Slot, other);
            change(other, Departing.Slot);
        }
    }

    /// <summary>Every node must list exactly the presences of the running nodes, and the receiver must have exactly their keys.</summary>
    private void RequireTruth()
    {
        var tracked = (
            from node in _cluster.Running
            from id in _cluster.Truth.IdsOf(node)
            where id.Topic != SimulatedReporter.RegistryTopic
            select id
        ).ToList();
        foreach (var node in _cluster.Running)
        {
            var topics = node.Shards.SelectMany(shard => shard.View.Topics).Where(topic => topic.Topic != SimulatedReporter.RegistryTopic);
            Require(node.Name, tracked.Select(id => $"{id}"), topics.SelectMany(topic => topic).Select(presence => $"{presence.Id}"));
        }

        if (_cluster.Options.Reporting is not null)
            Require("the receiver", tracked.Select(id => ReceiverState.NameOf(id.Topic, id.Key)), _cluster.Receiver.Fold.Online);

        static void Require(string reader, IEnumerable<string> expected, IEnumerable<string> listed)
        {
            if (ListDifference.Of(reader, new SortedSet<string>(expected, StringComparer.Ordinal), [.. listed]) is { } difference)
                throw new CheckFailedException(nameof(Convergence), "all nodes converge", difference);
        }
    }

    private void Advance(TimeSpan span)
    {
        for (var end = _cluster.Events.Now + span; _cluster.Events.Now < end; )
        {
            _cluster.Events.Advance(end - _cluster.Events.Now < Step ? end - _cluster.Events.Now : Step);
            _cluster.Check(checker => checker.TimePassed(_cluster));
        }
    }
}
