namespace PresenceTracker.Tests.Library.Wire;

/// <summary>
/// Deserialization attacks on a real node. Each is first shown to work against Akka.NET's defaults, so that its rejection proves something.
/// A gadget is a test type that counts its instantiations. Akka.NET's serializer ids are 1 for JSON, 2 for Protobuf, 3 for remote
/// deployment, 6 for actor selections, 16 for miscellaneous messages and 22 for system messages.
/// </summary>
[Collection(Gadgets.Collection)]
public sealed class GadgetTests : IAsyncLifetime
{
    private readonly WireNode _node = WireNode.WithTrackerConfig();
    private readonly WireNode _peer = WireNode.WithTrackerConfig();
    private readonly WireNode _hostile = WireNode.WithAkkaDefaults();
    private readonly WireNode _defaults = WireNode.WithAkkaDefaults();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        await _peer.DisposeAsync();
        await _hostile.DisposeAsync();
        await _defaults.DisposeAsync();
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(1, Gadgets.TypeName)]
    [InlineData(2, Gadgets.TypeName)]
    public Task A_type_named_by_a_peer_is_not_instantiated(int serializer, string manifest) =>
        AssertOnlyDefaultsAreVulnerable(
            node => _hostile.InboxOf(node).Tell(new RawMessage(serializer, manifest, serializer == 1 ? Gadgets.Json : [])),
            async () =>
            {
                if (serializer == 1)
                    Assert.IsType<Gadget>(await _defaults.Received());
                else
                    await _defaults.Logged("serializer id [2]");
            },
            $"serializer id [{serializer}]"
        );

    [Fact]
    public Task A_type_inside_an_actor_selection_is_not_instantiated() =>
        AssertOnlyDefaultsAreVulnerable(
            node => _hostile.System.ActorSelection($"{node.Address}/user/inbox").Tell(new RawMessage(1, "", Gadgets.Json)),
            async () => Assert.IsType<Gadget>(await _defaults.Received()),
            "serializer id [6]"
        );

    [Fact]
    public Task An_exception_named_by_a_peer_is_not_instantiated() =>
        AssertOnlyDefaultsAreVulnerable(
            node => _hostile.InboxOf(node).Tell(new Status.Failure(new GadgetException())),
            async () => Assert.IsType<GadgetException>(Assert.IsType<Status.Failure>(await _defaults.Received()).Cause),
            "serializer id [16]"
        );

    [Fact]
    public Task An_actor_that_a_peer_deploys_is_not_started() =>
        AssertOnlyDefaultsAreVulnerable(
            node => _hostile.System.ActorOf(Props.Create<GadgetActor>().WithDeploy(Deploy.None.WithScope(new RemoteScope(node.Address)))),
            () => Task.CompletedTask,
            "serializer id [3]"
        );

    [Fact]
    public async Task System_messages_are_rejected()
    {
        var watched = _hostile.InboxOf(_node);
        _hostile.System.ActorOf(Props.Create(() => new Watcher(watched)));
        await _node.Logged("id [22]");
        await AssertPeerTrafficWorks();
    }

    [Theory]
    [InlineData(9_999, "")]
    [InlineData(PresenceSerializer.Number, "")]
    [InlineData(PresenceSerializer.Number, "zz")]
    [InlineData(PresenceSerializer.Number, Gadgets.TypeName)]
    [InlineData(PresenceSerializer.Number, "gp")]
    public async Task An_unknown_or_malformed_message_is_rejected_without_closing_the_connection(int serializer, string manifest)
    {
        _hostile.InboxOf(_node).Tell(new RawMessage(serializer, manifest, Gadgets.Json));
        await _node.Logged($"serializer id [{serializer}]");
        Assert.Equal(serializer == PresenceSerializer.Number ? 1 : 0, _node.Serializer.Refused);

        // The same connection still delivers a valid message.
        var good = new GossipEnvelope(Sender(_hostile), new GossipMessage.PushAck(1));
        _hostile.InboxOf(_node).Tell(good);
        Assert.Equal(good, await _node.Received());
        await AssertPeerTrafficWorks();
    }

    [Fact]
    public async Task Selections_within_selections_do_not_exhaust_the_stack()
    {
        // Akka.NET's own serializer would recurse and copy the content at each level.
        byte[] nested = [];
        for (var level = 0; level < 5_000; level++)
        {
            nested = [0x0A, .. WithLengthPrefix([0x0A, .. WithLengthPrefix(nested), 0x10, 6])];
        }

        _hostile.InboxOf(_node).Tell(new RawMessage(6, "Akka.Actor.ActorSelectionMessage, Akka", nested));
        await _node.Logged("serializer id [6]");
        await AssertPeerTrafficWorks();
    }

    private static byte[] WithLengthPrefix(byte[] bytes) =>
        [(byte)(bytes.Length & 0x7F | 0x80), (byte)(bytes.Length >> 7 & 0x7F | 0x80), (byte)(bytes.Length >> 14), .. bytes];

    private static NodeId Sender(WireNode node) => new($"{node.Address.Host}:{node.Address.Port}", new Incarnation(1, 2));

    /// <summary>
    /// Asserts that the attack creates a gadget on a node with Akka.NET's defaults, while our node rejects it and keeps working.
    /// </summary>
    /// <param name="received">Checks the attack's other effects on the node with the defaults.</param>
    private async Task AssertOnlyDefaultsAreVulnerable(Action<WireNode> sendTo, Func<Task> received, string expectedLog)
    {
        var before = Gadgets.Built;
        sendTo(_defaults);
        await received();
        Assert.True(SpinWait.SpinUntil(() => Gadgets.Built > before, TimeSpan.FromSeconds(20)));

        before = Gadgets.Built;
        sendTo(_node);
        await _node.Logged(expectedLog);
        Assert.Equal(before, Gadgets.Built);
        await AssertPeerTrafficWorks();
    }

    private async Task AssertPeerTrafficWorks()
    {
        Assert.True(_node.HasReceivedNothing);
        var request = new GossipEnvelope(Sender(_peer), new GossipMessage.DigestEqual(true));
        _peer.InboxOf(_node).Tell(request);
        Assert.Equal(request, await _node.Received());
        var response = new GossipEnvelope(Sender(_node), new GossipMessage.DigestEqual(false));
        _node.InboxOf(_peer).Tell(response);
        Assert.Equal(response, await _peer.Received());
        Assert.False(_node.System.WhenTerminated.IsCompleted);
    }
}
