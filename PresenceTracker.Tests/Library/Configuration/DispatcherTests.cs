using System.Threading.Channels;
using Akka.Serialization;

namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>Which threads run the actors. Neither a blocked thread pool nor a busy actor may delay failure detection.</summary>
public sealed class DispatcherTests : IAsyncLifetime
{
    private const string RemotingDispatcher = "akka.remote.default-remote-dispatcher";
    private const string TrackerDispatcher = "presence.dispatcher";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    // Lets the idle threads go to sleep, so that they have to be woken.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ActorSystem _one = ActorSystem.Create("node", NodeConfig());
    private readonly ActorSystem _other = ActorSystem.Create("node", NodeConfig());

    public Task InitializeAsync()
    {
        foreach (var system in (ExtendedActorSystem[])[(ExtendedActorSystem)_one, (ExtendedActorSystem)_other])
        {
            system.Serialization.AddSerializer("threads", new ThreadSerializer(system));
            system.Serialization.AddSerializationMap(typeof(Threads), new ThreadSerializer(system));
        }

        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await _one.Terminate();
        await _other.Terminate();
    }

    [Fact]
    public async Task Messages_between_nodes_never_use_the_thread_pool()
    {
        var arrived = Channel.CreateUnbounded<Threads>();
        _other.ActorOf(Props.Create(() => new RecordingActor(arrived.Writer)).WithDispatcher(TrackerDispatcher), "arrival");
        var address = ((ExtendedActorSystem)_other).Provider.DefaultAddress;
        var remote = ((ExtendedActorSystem)_one).Provider.ResolveActorRef($"{address}/user/arrival");

        remote.Tell(new Threads(null, null, null));

        using var timeout = new CancellationTokenSource(WaitTimeout);
        Assert.Equal(new Threads(Written: false, Read: false, Handled: false), await arrived.Reader.ReadAsync(timeout.Token));
    }

    [Theory]
    [InlineData(TrackerDispatcher)]
    [InlineData(RemotingDispatcher)]
    public async Task An_actor_that_blocks_does_not_delay_the_actor_that_it_has_woken(string dispatcherOfSender)
    {
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var handled = new TaskCompletionSource();
        var receiver = Start(TrackerDispatcher, _ => handled.SetResult());
        var sender = Start(dispatcherOfSender, message =>
        {
            receiver.Tell(message);
            result.SetResult(handled.Task.Wait(WaitTimeout));
        });

        _one.Scheduler.ScheduleTellOnce(Pause, sender, "go", ActorRefs.NoSender);

        Assert.True(await result.Task);
    }

    [Fact]
    public async Task The_executor_name_selects_dedicated_threads()
    {
        var config = ConfigurationFactory.ParseString(
            """
            mine {
              executor = "PresenceTracker.Actors.QuietThreads, PresenceTracker"
              fork-join-executor { parallelism-min = 1, parallelism-max = 1 }
            }
            """
        );
        var system = ActorSystem.Create("mine", config);
        var thread = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Action<object> receive = _ => thread.SetResult(Thread.CurrentThread.Name);

        system.ActorOf(Props.Create(() => new CallbackActor(receive)).WithDispatcher("mine")).Tell("go");

        Assert.Equal("mine_1", await thread.Task.WaitAsync(WaitTimeout));
        await system.Terminate();
    }

    [Fact]
    public async Task The_threads_end_with_an_actor_system_that_has_a_test_scheduler()
    {
        var config = ConfigurationFactory.ParseString("akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"");
        var system = ActorSystem.Create("test", config.WithFallback(PresenceConfig.Reference));
        var ran = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        Action<object> receive = _ => ran.SetResult(Thread.CurrentThread);
        system.ActorOf(Props.Create(() => new CallbackActor(receive)).WithDispatcher(TrackerDispatcher)).Tell("go");
        var thread = await ran.Task.WaitAsync(WaitTimeout);

        await system.Terminate();

        Assert.True(thread.Join(WaitTimeout));
    }

    private IActorRef Start(string dispatcher, Action<object> receive) =>
        _one.ActorOf(Props.Create(() => new CallbackActor(receive)).WithDispatcher(dispatcher));

    private static Config NodeConfig() =>
        PresenceConfig.ForNewSystem(
            new RemotingAddress("127.0.0.1", 0),
            ConfigurationFactory.ParseString(Expect.LongHandshakeHocon + "akka { stdout-loglevel = OFF, loggers = [] }")
        );

    /// <summary>Whether a thread pool thread serialized, deserialized and handled this message.</summary>
    private sealed record Threads(bool? Written, bool? Read, bool? Handled);

    private sealed class ThreadSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 9_100;

        public override string Manifest(object o) => "t";

        public override byte[] ToBinary(object obj) => [Convert.ToByte(Thread.CurrentThread.IsThreadPoolThread)];

        public override object FromBinary(byte[] bytes, string manifest) =>
            new Threads(Convert.ToBoolean(bytes[0]), Thread.CurrentThread.IsThreadPoolThread, null);
    }

    private sealed class CallbackActor(Action<object> receive) : UntypedActor
    {
        protected override void OnReceive(object message) => receive(message);
    }

    private sealed class RecordingActor(ChannelWriter<Threads> arrived) : UntypedActor
    {
        protected override void OnReceive(object message) =>
            arrived.TryWrite((Threads)message with { Handled = Thread.CurrentThread.IsThreadPoolThread });
    }
}
