using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Leases;

/// <summary>A base for tests with three nodes on virtual time, each of which has its own clock and can be paused.</summary>
public abstract class LeaseClusterTest : VirtualNodesTest
{
    /// <summary>The second of two writes to a topic waits this long for its push.</summary>
    private protected const string SlowPushes = "\npresence.flush-window = 1s\n";

    /// <summary>A round trip takes no virtual time, so a call that takes longer than this has waited for a timer.</summary>
    private protected static readonly TimeSpan AtOnce = TimeSpan.FromMilliseconds(10);

    private readonly Dictionary<Tracker, NodeClock> _clocks = [];

    private protected List<Tracker> Nodes { get; } = [];

    /// <param name="wallClockError">That of the first node.</param>
    private protected async Task<(Tracker A, Tracker B, Tracker C)> StartAsync(string hocon = "", TimeSpan wallClockError = default)
    {
        while (Nodes.Count < 3)
        {
            var clock = new NodeClock(Time, TimeSpan.FromDays(Nodes.Count)) { WallClockError = Nodes is [] ? wallClockError : default };
            var node = StartNode(options => Configure(options, clock), hocon).Tracker;
            Nodes.Add(node);
            _clocks[node] = clock;
            await Time.RunAsync(node.Ready);
            await Time.AdvanceAsync(Seconds(0.37));
        }

        await Time.UntilAsync(AreAllUp);
        await Time.AdvanceAsync(Seconds(3));
        return (Nodes[0], Nodes[1], Nodes[2]);

        void Configure(PresenceTrackerOptions options, NodeClock clock)
        {
            options.SystemClock = clock;
            if (Nodes is [var seed, ..])
                options.Seeds.Add(seed.Self.Address);
        }
    }

    private protected bool AreAllUp() => Nodes.TrueForAll(node => node.Nodes.Count(peer => peer.State == NodeState.Up) == Nodes.Count);

    private protected NodeClock ClockOf(Tracker node) => _clocks[node];

    /// <summary>Holds the node's timers and frames until the result is disposed, so that it does nothing.</summary>
    private protected IDisposable Pause(Tracker node) => new NodePause(ClockOf(node), node, Nodes.FindAll(other => other != node));

    /// <summary>Ends the node without a message to its peers. What it has sent to a paused node is lost.</summary>
    private protected async Task KillAsync(Tracker node)
    {
        InMemoryTransport.Of(node).LosesFrames = true;
        Nodes.Remove(node);
        await Time.RunAsync(node.LeaveAsync());
    }

    /// <summary>Unlike a kill, this takes no virtual time, so the peers have not detected it yet.</summary>
    private protected Task CrashAsync(Tracker node)
    {
        Nodes.Remove(node);
        return InMemoryTransport.Of(node).Shutdown();
    }

    /// <summary>Returns the setting that gives a new node the address of this one.</summary>
    private protected static string PortOf(Tracker node) => $"\nakka.remote.memory.port = {node.Self.Address.Split(':')[^1]}\n";

    /// <summary>Starts a node whose seeds are the running nodes, and does not wait until it is ready.</summary>
    /// <param name="hasDeadSeed">Adds a seed that never responds, so that the shards start only after 2 s.</param>
    private protected Tracker JoinNode(string hocon = "", bool hasDeadSeed = false)
    {
        var seeds = Nodes.ConvertAll(seed => seed.Self.Address);
        if (hasDeadSeed)
            seeds.Add(InMemoryTransport.AddressOf(InMemoryTransport.ReservePort()));

        var node = StartNode(options => seeds.ForEach(options.Seeds.Add), hocon).Tracker;
        Nodes.Add(node);
        return node;
    }

    /// <summary>Fails if the call takes longer than the limit.</summary>
    private protected async Task<T> WithinAsync<T>(TimeSpan limit, Task<T> call)
    {
        Assert.InRange(await Time.UntilAsync(() => call.IsCompleted), TimeSpan.Zero, limit);
        return await call;
    }

    private sealed class NodePause : IDisposable
    {
        private readonly NodeClock _clock;
        private readonly InMemoryTransport _transport;
        private readonly List<InMemoryTransport> _others;

        public NodePause(NodeClock clock, Tracker node, List<Tracker> others)
        {
            (_clock, _transport, _others) = (clock, InMemoryTransport.Of(node), others.ConvertAll(InMemoryTransport.Of));
            _clock.Pause();
            _others.ForEach(_transport.Partition);
        }

        public void Dispose()
        {
            _clock.Resume();
            _others.ForEach(_transport.Heal);
        }
    }
}
