namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>An Akka.Cluster of one node with a gateway, and a client connected to it.</summary>
public sealed class ClusterOfOne : IAsyncLifetime
{
    private PresenceNode? _node;
    private int _topics;

    public Tracker Tracker => _node!.Tracker;

    internal ActorSystem System => _node!.System;

    public PresenceClient Client { get; private set; } = null!;

    public string NewTopic() => $"room:{Interlocked.Increment(ref _topics)}";

    /// <summary>Starts another client.</summary>
    public PresenceClient NewClient(TimeSpan? lease = null) =>
        PresenceClient.Start(
            new PresenceClientOptions
            {
                ContactPoints = { Tracker.Self.Address },
                Lease = lease ?? TimeSpan.FromSeconds(30),
                Hocon = "akka.loglevel = OFF",
            }
        );

    public async Task InitializeAsync()
    {
        var port = FreePorts.Take();
        _node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = port,
                Hocon = $$"""
                akka {
                  loglevel = OFF
                  actor.provider = cluster
                  cluster { seed-nodes = ["akka.tcp://presence@127.0.0.1:{{port}}"], periodic-tasks-initial-delay = 100 ms, leader-actions-interval = 100 ms }
                }
                presence { cluster.gateway = on, limits.topic = 100 b }
                """,
            }
        );
        await Tracker.Ready.InTime();
        Client = NewClient();
    }

    public async Task DisposeAsync()
    {
        await Client.DisposeAsync();
        await _node!.DisposeAsync();
    }
}
