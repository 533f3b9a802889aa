namespace PresenceTracker.Simulator;

/// <summary>
/// A run in which callers on random nodes race for the seats of rooms. While the nodes reach each other, exactly as many must be admitted
/// as there are seats, also after a leave, after a partition, and while a node is paused. Of members who race for a new name, exactly one
/// must get it. A silent node may delay one entry, by a second at most.
/// </summary>
internal sealed class AdmissionSimulation
{
    /// <summary>Every seed of <see cref="Simulation"/> that is a multiple of this also runs this simulation.</summary>
    public const ulong SeedInterval = 5;

    // An arbitrary number that separates this random sequence from the cluster's, which uses the plain seed.
    private const ulong Salt = 0x73656174;

    private const int EventsPerRaceMax = 200_000;

    private readonly Prng _prng;
    private readonly SimulatedCluster _cluster;
    private int _lastName;

    private AdmissionSimulation(ulong seed, bool isTraced, TextWriter? trace)
    {
        _prng = new Prng(seed ^ Salt).Fork();
        var options = SwarmOptions.Default(seed, nodes: _prng.Between(2, 5), shards: _prng.Between(1, 2));
        options = options with
        {
            HasRooms = true,
            Duplication = _prng.Pick<double>([0, 0.2]),
            DelayMean = TimeSpan.FromMilliseconds(_prng.Pick<double>([0.3, 5])),
            Replication = options.Replication with
            {
                FlushWindow = TimeSpan.FromMilliseconds(_prng.Pick<double>([0, 5, 400])),
                DeltasPerSecondMax = null,
            },
        };
        _cluster = new SimulatedCluster(options, [], isTraced, trace);
        _cluster.Workload.Stop();
    }

    /// <param name="trace">Receives the trace. If null, the trace is only hashed.</param>
    public static RunReport Run(ulong seed, bool isTraced = false, TextWriter? trace = null) =>
        new AdmissionSimulation(seed, isTraced, trace).Run();

    private static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private static void Require(bool condition, string rule, string details)
    {
        if (!condition)
            throw new CheckFailedException(nameof(AdmissionSimulation), rule, details);
    }

    private RunReport Run()
    {
        var failure = RunFailure.Of(() =>
        {
            var nodes = Enumerable.Range(0, _cluster.Options.Nodes).Select(_cluster.StartNode).ToList();
            _cluster.Events.RunUntil(() => nodes.TrueForAll(node => node.IsReady), Seconds(30), "all nodes are ready");
            _cluster.Events.Advance(Seconds(5));
            for (var round = 0; round < 8; round++)
                Race(pausesNode: false);

            Isolate(nodes[0], nodes[1..]);
            for (var round = 0; round < 4; round++)
                Race(pausesNode: false);
            for (var round = 0; round < 4; round++)
                Race(pausesNode: true);
            RaceForName();
        });
        var nodeTime = _cluster.Events.Elapsed * _cluster.Options.Nodes;
        return RunReport.Of(_cluster, failure?.In($"admission at {_cluster.Events.Now}"), nodeTime);
    }

    private void Race(bool pausesNode)
    {
        var (room, seats, callers) = (NewName("room"), _prng.Between(1, 3), _prng.Between(4, 8));
        List<Newcomer> newcomers = [];
        var spread = Seconds(_prng.Pick<double>([0, 0.002, 0.05]));
        for (var caller = 0; caller < callers; caller++)
            _cluster.Events.After(spread * _prng.NextDouble(), () => newcomers.Add(Enter(AnyNode(), room, seats, DrawRuleTime())));
        _cluster.Events.Advance(spread);
        if (pausesNode)
            PauseSoon(_prng.Pick(newcomers).Node);
        RunUntilReturned(newcomers);
        var admitted = newcomers.FindAll(newcomer => newcomer.IsAdmitted == true);
        Require(
            admitted.Count == seats,
            "a race fills the seats exactly",
            $"{admitted.Count} of {callers} got the {seats} seats of {room}"
        );

        List<Newcomer> next = [];
        _prng.Pick(admitted).Leave(then: () => next.Add(Enter(AnyNode(), room, seats, TimeSpan.Zero)));
        RunUntilReturned(next);
        Require(next[0].IsAdmitted == true, "a seat is free once its member has left", $"{next[0].Node} kept {room} full");
    }

    // The pause hits any phase of an entry, and ends before the node is marked down.
    private void PauseSoon(SimulatedNode node)
    {
        _cluster.Events.Advance(_cluster.Options.DelayMean * _prng.Between(0.0, 20));
        node.Pause();
        _cluster.Events.Advance(Seconds(2.5));
        node.Resume();
        _cluster.Events.Advance(Seconds(3));
    }

    private void RaceForName()
    {
        var (room, name) = (NewName("room"), Meta.TryParse("""{"name":"Ann"}""", out _));
        var members = _cluster.Running.Select(node => Enter(node, room, seats: int.MaxValue, TimeSpan.Zero)).ToList();
        RunUntilReturned(members);
        var renames = members.ConvertAll(member => new Newcomer(member.Node, room, member.Key, int.MaxValue, DrawRuleTime())
        {
            Name = name,
        });
        renames.ForEach(rename => rename.Node.Tell(Part.Rooms, rename));
        RunUntilReturned(renames);
        var admitted = renames.Count(rename => rename.IsAdmitted == true);
        Require(admitted == 1, "a race for a name has one winner", $"{admitted} of {renames.Count} members of {room} got the name");
    }

    // The partition ends before any node is marked down.
    private void Isolate(SimulatedNode silent, List<SimulatedNode> others)
    {
        var until = _cluster.Events.Now + Seconds(2);
        _cluster.Network.ExtraDelay = (from, to, _) =>
            _cluster.Events.Now < until && (from == silent.Slot || to == silent.Slot) ? null : TimeSpan.Zero;
        foreach (var waitMax in (TimeSpan[])[Seconds(1), Seconds(0.2)])
        {
            var newcomer = Enter(others[0], NewName("room"), seats: 1, TimeSpan.Zero);
            RunUntilReturned([newcomer]);
            Require(newcomer.Waited <= waitMax, "a silent node delays one entry, by a second at most", $"an entry took {newcomer.Waited}");
        }

        _cluster.Events.RunUntil(until + Seconds(5));
    }

    // Some rules take longer than a claim waits for a silent node.
    private TimeSpan DrawRuleTime() => Seconds(_prng.Chance(0.05) ? 1.5 : _prng.Between(0, 0.002));

    private SimulatedNode AnyNode() => _prng.Pick(_cluster.Running.ToList());

    private string NewName(string kind) => $"{kind}:{++_lastName}";

    private Newcomer Enter(SimulatedNode node, string room, int seats, TimeSpan ruleTime)
    {
        var newcomer = new Newcomer(node, room, NewName("user"), seats, ruleTime);
        node.Tell(Part.Rooms, newcomer);
        return newcomer;
    }

    private void RunUntilReturned(List<Newcomer> newcomers)
    {
        var handledBefore = _cluster.Events.HandledCount;
        _cluster.Events.RunUntil(
            () =>
            {
                var handled = _cluster.Events.HandledCount - handledBefore;
                Require(handled < EventsPerRaceMax, "a race causes no message storm", $"{handled} events");
                return newcomers.Count > 0 && newcomers.TrueForAll(newcomer => newcomer.IsAdmitted is not null);
            },
            Seconds(30),
            () => "all entries have returned",
            step: Seconds(0.01)
        );
    }
}
