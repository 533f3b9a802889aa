using System.Net.Sockets;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>
/// Attacks on the actors and the port of a running node. <see cref="GadgetTests"/> shows that they work against Akka.NET's defaults. A
/// gadget is a test type that counts its instantiations. Serializer 1 is Akka.NET's for JSON, and 6 is the one for actor selections.
/// </summary>
[Collection(Gadgets.Collection)]
public sealed class HostilePeerTests : IAsyncLifetime
{
    private const string Room = "room:1";

    private readonly PresenceNode _node = PresenceNode.Start(
        new PresenceTrackerOptions { NodePort = 0, Hocon = "akka { stdout-loglevel = OFF, loggers = [] }" }
    );

    private readonly WireNode _hostile = WireNode.WithAkkaDefaults("presence");

    public async Task InitializeAsync()
    {
        await _node.Tracker.Ready.InTime();
        await _node.Tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));
    }

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        await _hostile.DisposeAsync();
    }

    [Theory]
    [InlineData("heartbeat")]
    [InlineData("monitor")]
    [InlineData("leases")]
    public async Task Malicious_messages_instantiate_nothing_and_do_not_stop_the_node(string actor)
    {
        var path = $"{((ExtendedActorSystem)_node.System).Provider.DefaultAddress}/system/presence/{actor}";
        var target = ((ExtendedActorSystem)_hostile.System).Provider.ResolveActorRef(path);
        using var log = new WarningLog(_node.System);
        var before = Gadgets.Built;
        (RawMessage Message, string Refusal)[] probes =
        [
            (new RawMessage(9_999, "", Gadgets.Json), "serializer id [9999]"),
            (new RawMessage(1, "", Gadgets.Json), "serializer id [1]"),
            (new RawMessage(1, Gadgets.TypeName, Gadgets.Json), "serializer id [1]"),
            (new RawMessage(PresenceSerializer.Number, "zz", Gadgets.Json), $"serializer id [{PresenceSerializer.Number}]"),
            (new RawMessage(PresenceSerializer.Number, Gadgets.TypeName, Gadgets.Json), $"serializer id [{PresenceSerializer.Number}]"),
            .. PresenceSerializer.Kinds.Select(kind =>
                (
                    new RawMessage(PresenceSerializer.Number, kind.Manifest, NodePortTests.Bytes(500)),
                    $"serializer id [{PresenceSerializer.Number}]"
                )
            ),
        ];

        foreach (var (message, refusal) in probes)
        {
            target.Tell(message);
            await log.WaitForAsync(refusal);
        }

        _hostile.System.ActorSelection(path).Tell(new RawMessage(1, "", Gadgets.Json));
        await log.WaitForAsync("serializer id [6]");
        Assert.Equal(before, Gadgets.Built);
        Assert.Equal(probes.Count(probe => probe.Message.SerializerId == PresenceSerializer.Number), Refused());
        await StillTracksAsync();
    }

    [Fact]
    public async Task Bytes_of_another_protocol_do_not_affect_the_node()
    {
        byte[][] garbage =
        [
            Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n"),
            NodePortTests.Bytes(100_000),
        ];
        var address = ((ExtendedActorSystem)_node.System).Provider.DefaultAddress;
        foreach (var bytes in garbage)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(address.Host, address.Port!.Value);
            await client.GetStream().WriteAsync(bytes);
            Assert.True(await NodePortTests.IsClosedByTheNode(client));
        }

        await StillTracksAsync();
    }

    private long Refused() => ((PresenceSerializer)_node.System.Serialization.FindSerializerForType(typeof(GossipEnvelope))).Refused;

    private async Task StillTracksAsync()
    {
        var tracker = _node.Tracker;
        await using var subscription = await tracker.SubscribeAsync(Room).InTime();
        await tracker.TrackAsync(Room, "bob", Owner.Connection("c1")).InTime();
        Assert.Equal(["bob"], (await subscription.NextAsync()).KeysJoined);
        Assert.Equal(["alice", "bob"], tracker.List(Room).Keys);
        Assert.True(tracker.IsReady);
        Assert.False(tracker.Stopped.IsCompleted);
    }
}
