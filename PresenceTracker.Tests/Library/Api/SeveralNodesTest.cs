namespace PresenceTracker.Tests.Library.Api;

/// <summary>A base for tests with a cluster of in-process nodes. They connect in memory by default.</summary>
public abstract class SeveralNodesTest(int count, string hocon = "akka.loglevel = OFF", bool usesSockets = false) : IAsyncLifetime
{
    protected const string Room = "room:1";

    private readonly List<PresenceNode> _nodes = [];

    protected IReadOnlyList<PresenceNode> Nodes => _nodes;

    protected Tracker A => _nodes[0].Tracker;

    protected Tracker B => _nodes[1].Tracker;

    protected virtual TimeProvider? Clock => null;

    public virtual async Task InitializeAsync()
    {
        for (var i = 0; i < count; i++)
        {
            var options = new PresenceTrackerOptions
            {
                NodePort = 0,
                AllowBansWithoutStore = true,
                Hocon = usesSockets ? hocon : hocon + InMemoryTransport.Hocon,
                ForwardingTimeout = Expect.WaitTimeout,
                TimeProvider = Clock,
            };
            if (i > 0)
                options.Seeds.Add(A.Self.Address);
            _nodes.Add(PresenceNode.Start(options));
            Started(_nodes[^1]);

            // A handshake is lost if the seed's actors have not started, and a fake clock may never fire the retry.
            if (i == 0 && Clock is not null)
                await A.Ready.InTime();
        }

        foreach (var node in _nodes)
        {
            await node.Tracker.Ready.InTime();
            await Expect.UntilAsync(() => node.Tracker.Nodes.Count == count, "all to know each other");
        }
    }

    public virtual Task DisposeAsync() => Task.WhenAll(_nodes.Select(async node => await node.DisposeAsync()));

    /// <summary>Called after each node starts, before the next one does.</summary>
    protected virtual void Started(PresenceNode node) { }
}
