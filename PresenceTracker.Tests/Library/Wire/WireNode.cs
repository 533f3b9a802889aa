using System.Threading.Channels;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>A real actor system with remoting on loopback. It records its warnings, and the messages to its inbox actor.</summary>
internal sealed class WireNode : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly Channel<object> _received = Channel.CreateUnbounded<object>();
    private readonly WarningLog _log;

    public WireNode(string name, Config config)
    {
        System = ActorSystem.Create(name, config);
        Serializer = PresenceSerializer.Of((ExtendedActorSystem)System);
        System.ActorOf(Props.Create(() => new Recorder(_received.Writer)), "inbox");
        _log = new WarningLog(System);
    }

    /// <summary>Creates a system with the configuration of a tracker node.</summary>
    public static WireNode WithTrackerConfig(string hocon = Expect.LongHandshakeHocon) =>
        new(
            "node",
            PresenceConfig.ForNewSystem(
                new RemotingAddress("127.0.0.1", 0),
                ConfigurationFactory.ParseString(hocon + "akka { stdout-loglevel = OFF, loggers = [] }")
            )
        );

    /// <summary>Creates a system with Akka.NET's unsafe default serializers. It can also send a <see cref="RawMessage"/>.</summary>
    public static WireNode WithAkkaDefaults(string name = "node")
    {
        var node = new WireNode(
            name,
            ConfigurationFactory.ParseString(
                """
                akka {
                  stdout-loglevel = OFF
                  loggers = []
                  actor.provider = remote
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
                }
                """
            )
        );
        node.System.Serialization.AddSerializationMap(typeof(RawMessage), new RawSerializer((ExtendedActorSystem)node.System));
        return node;
    }

    public ActorSystem System { get; }

    public PresenceSerializer Serializer { get; }

    public Address Address => ((ExtendedActorSystem)System).Provider.DefaultAddress;

    public IActorRef InboxOf(WireNode other) => ((ExtendedActorSystem)System).Provider.ResolveActorRef($"{other.Address}/user/inbox");

    public async Task<object> Received()
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        return await _received.Reader.ReadAsync(timeout.Token);
    }

    public bool HasReceivedNothing => _received.Reader.Count == 0;

    /// <summary>Waits for a warning or error that contains the text.</summary>
    public Task Logged(string text) => _log.WaitForAsync(text);

    public async ValueTask DisposeAsync()
    {
        _log.Dispose();
        await System.Terminate();
    }

    private sealed class Recorder(ChannelWriter<object> writer) : UntypedActor
    {
        protected override void OnReceive(object message) => writer.TryWrite(message);
    }
}
