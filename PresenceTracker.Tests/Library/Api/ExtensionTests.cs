using Akka.Actor.Dsl;
using Akka.Event;
using Akka.Remote;
using Akka.Serialization;
using PresenceTracker.Gateway;
using PresenceTracker.Tests.Library.Wire;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>The tracker in actor systems that an application has created.</summary>
public sealed class ExtensionTests
{
    private const string Room = "room:1";

    private const string Local = "akka.loglevel = OFF, akka.stdout-loglevel = OFF";

    private const string Remote = """
        akka {
          loglevel = WARNING
          stdout-loglevel = OFF
          loggers = ["PresenceTracker.Tests.Library.Api.SilentLogger, PresenceTracker.Tests"]
          actor.provider = remote
          remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        }
        """;

    [Fact]
    public void A_system_without_remoting_rejects_seeds_and_discovery()
    {
        using var system = ActorSystem.Create(
            "mine",
            Local + """, presence { seeds = ["127.0.0.1:4053"], discovery { dns = ["a:1", "b:2"], file = "/nodes", multicast = on } }"""
        );

        var rejected = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        const string none = "expected no value, unless akka.actor.provider is remote or cluster";
        Assert.Equal(
            [
                $"presence.seeds = 127.0.0.1:4053: {none}",
                $"presence.discovery.dns = a:1, b:2: {none}",
                $"presence.discovery.file = /nodes: {none}",
                $"presence.discovery.multicast = on: {none}",
            ],
            rejected.Faults.Select(fault => fault.ToString())
        );
    }

    [Theory]
    [InlineData("hostname = 0.0.0.0", "0.0.0.0")]
    [InlineData("hostname = \"\"", "0.0.0.0")]
    [InlineData("public-hostname = 0.0.0.0", "0.0.0.0")]
    public void A_system_that_advertises_all_interfaces_is_rejected(string setting, string host)
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp.{setting}").WithFallback(Remote)
        );

        var rejected = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        Assert.Equal(
            $"akka.remote.dot-netty.tcp.public-hostname = {host}: expected {NodeAddress.HostForm}",
            Assert.Single(rejected.Faults).ToString()
        );
    }

    [Fact]
    public async Task Single_quotes_around_the_cluster_name_cause_a_warning()
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString("presence { cluster-name = 'chat', leave-grace = '5 s' }").WithFallback(Remote)
        );
        var logged = new ConcurrentQueue<string>();
        system.EventStream.Subscribe(
            system.ActorOf(dsl => dsl.Receive<Warning>((warning, _) => logged.Enqueue($"{warning.Message}"))),
            typeof(Warning)
        );

        Assert.Equal("'chat'", PresenceTrackerExtension.For(system).Tracker.Settings.ClusterName);

        await Expect.UntilAsync(() => !logged.IsEmpty, "the warning");
        Assert.Equal(
            ["The single quotes around presence.cluster-name are part of its value, because HOCON only recognizes double quotes."],
            logged
        );
    }

    /// <summary>Akka.NET logs ten dead letters and then none for five minutes, so ours would hide the application's.</summary>
    [Fact]
    public async Task A_tracker_that_leaves_makes_no_dead_letters()
    {
        using var system = ActorSystem.Create("mine", Local);
        var presence = PresenceTrackerExtension.For(system);
        var tracker = presence.Tracker;
        await tracker.TrackAsync(Room, "alice", Owner.Connection("c1")).InTime();
        await using var room = await tracker.SubscribeAsync(Room).InTime();
        await using var messages = await tracker.SubscribeMessagesAsync(Room).InTime();

        // Messages that are still queued when an actor stops become dead letters, so let the actors finish their earlier work first.
        await tracker.Ready.InTime();
        var supervisor = (ActorRefWithCell)await system.ActorSelection("/system/presence").ResolveOne(Expect.WaitTimeout);
        await Task.WhenAll(supervisor.Children.Select(child => child.Ask<ActorIdentity>(new Identify(null), Expect.WaitTimeout)));
        var (deadLetters, end) = (new ConcurrentQueue<string>(), new TaskCompletionSource());
        var listener = system.ActorOf(dsl =>
            dsl.Receive<DeadLetter>(
                (letter, _) =>
                {
                    // Scheduled messages are ignored, because a timer may fire just as its actor stops.
                    if (letter.Message is "end")
                        end.SetResult();
                    else if (letter.Message is not Akka.Actor.Scheduler.IScheduledTellMsg)
                        deadLetters.Enqueue($"{letter.Message} to {letter.Recipient}");
                }
            )
        );
        system.EventStream.Subscribe(listener, typeof(DeadLetter));

        await Task.WhenAll(tracker.LeaveAsync(), tracker.LeaveAsync()).InTime();
        await room.DisposeAsync();
        await messages.DisposeAsync();
        tracker.ConnectionLost("c1");
        await Assert.ThrowsAsync<TrackerStoppedException>(() => tracker.UntrackAsync(Room, "alice", Owner.Connection("c1")).InTime());
        await Assert.ThrowsAsync<TrackerStoppedException>(() => tracker.SubscribeAsync(Room).InTime());
        await tracker.LeaveAsync().InTime();

        system.DeadLetters.Tell("end");
        await end.Task.InTime();
        Assert.Empty(deadLetters);
        await system.Terminate().InTime();
    }

    [Fact]
    public void All_invalid_settings_are_reported_together()
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory
                .ParseString(
                    """
                    akka.actor.provider = cluster
                    akka.cluster { seed-nodes = ["akka.tcp://presence@127.0.0.1:4053"], roles = [web] }
                    akka.remote.dot-netty.tcp.public-hostname = 0.0.0.0
                    presence { shards = 0, cluster.role = chat, tls { certificate = /c, key = /k, authority = /a } }
                    """
                )
                .WithFallback(Remote)
        );

        var rejected = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        Assert.Equal(
            [
                "presence.shards = 0: expected a whole number from 1 to 256",
                "akka.cluster.seed-nodes = akka.tcp://presence@127.0.0.1:4053: expected akka.ssl.tcp://mine@HOST:PORT, because the "
                    + "nodes speak TLS",
                "presence.cluster.role = chat: expected no value, or one of akka.cluster.roles of this node",
                $"akka.remote.dot-netty.tcp.public-hostname = 0.0.0.0: expected {NodeAddress.HostForm}",
                "presence.tls.certificate = /c: expected no value, unless the actor system was created with PresenceConfig.TlsFor",
            ],
            rejected.Faults.Select(fault => fault.ToString())
        );
    }

    [Fact]
    public async Task The_application_can_have_an_actor_called_presence()
    {
        using var system = ActorSystem.Create("mine", Local);
        var tracker = PresenceTrackerExtension.For(system).Tracker;
        await tracker.Ready.InTime();

        var own = system.ActorOf(dsl => dsl.ReceiveAny((message, context) => context.Sender.Tell(message)), "presence");

        Assert.Equal("hello", await own.Ask<string>("hello", Expect.WaitTimeout));
    }

    [Theory]
    [InlineData("cluster")]
    [InlineData("\"Akka.Cluster.ClusterActorRefProvider, Akka.Cluster\"")]
    [InlineData("\"Akka.Cluster.ClusterActorRefProvider,Akka.Cluster\"")]
    public void The_cluster_provider_is_detected_in_any_spelling(string provider)
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString($"akka.actor.provider = {provider}").WithFallback(Remote)
        );

        Assert.True(PresenceTrackerExtension.For(system).Tracker.Settings.IsInAkkaCluster);
    }

    /// <summary>Akka.Cluster accepts this form, so our validation must too.</summary>
    [Fact]
    public async Task A_seed_node_of_Akka_Cluster_may_have_capitals_and_a_slash_at_the_end()
    {
        var port = FreePorts.Take();
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory
                .ParseString(
                    $$"""
                    akka.actor.provider = cluster
                    akka.cluster.seed-nodes = ["akka.tcp://mine@LOCALHOST:{{port}}/"]
                    akka.remote.dot-netty.tcp { public-hostname = LOCALHOST, port = {{port}} }
                    """
                )
                .WithFallback(Remote)
        );

        _ = PresenceTrackerExtension.For(system);

        await Expect.UntilAsync(() => Akka.Cluster.Cluster.Get(system).IsUp, "the node to begin the cluster");
    }

    [Fact]
    public async Task Trackers_in_application_systems_form_a_cluster()
    {
        using var first = ActorSystem.Create("mine", Remote);
        var a = PresenceTrackerExtension.For(first).Tracker;
        using var second = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString($"""presence.seeds = ["{a.Self.Address}"]""").WithFallback(Remote)
        );
        var b = PresenceTrackerExtension.For(second).Tracker;
        await Task.WhenAll(a.Ready, b.Ready).InTime();
        await using var subscription = await b.SubscribeAsync(Room);

        await a.TrackAsync(Room, "alice", Owner.Connection("c1"), new { n = 1 });

        Assert.Equal("alice", (await subscription.NextEventAsync()).Presence.Key);
        await first.Terminate().InTime();
        Assert.Equal(LeaveReason.NodeLeft, (await subscription.NextEventAsync()).Reason);
    }

    /// <summary>Indirect probes through the third node keep the quarantined node up.</summary>
    [Fact]
    public async Task A_quarantine_is_reported_even_if_other_nodes_reach_the_peer()
    {
        using var first = ActorSystem.Create("mine", Remote);
        var tracker = PresenceTrackerExtension.For(first).Tracker;
        var seeded = ConfigurationFactory.ParseString($"""presence.seeds = ["{tracker.Self.Address}"]""").WithFallback(Remote);
        using var second = ActorSystem.Create("mine", seeded);
        using var third = ActorSystem.Create("mine", seeded);
        var quarantined = PresenceTrackerExtension.For(second).Tracker;
        await Task.WhenAll(tracker.Ready, quarantined.Ready, PresenceTrackerExtension.For(third).Tracker.Ready).InTime();
        await Expect.UntilAsync(() => tracker.Nodes.Count == 3, "three nodes to meet");
        var logged = new ConcurrentQueue<string>();
        first.EventStream.Subscribe(
            first.ActorOf(dsl => dsl.Receive<Warning>((warning, _) => logged.Enqueue($"{warning.Message}"))),
            typeof(Warning)
        );

        var provider = (IRemoteActorRefProvider)((ExtendedActorSystem)first).Provider;
        provider.Quarantine(((ExtendedActorSystem)second).Provider.DefaultAddress, AddressUidExtension.Uid(second));

        await Expect.UntilAsync(() => tracker.Nodes.Any(node => node.IsQuarantined), "the quarantine to be reported");
        Assert.Equal(quarantined.Self.Address, Assert.Single(tracker.Nodes, node => node.IsQuarantined).Node.Address);
        await Expect.UntilAsync(
            () => logged.Any(line => line.StartsWith("Akka.Remote has quarantined", StringComparison.Ordinal)),
            "the warning"
        );
    }

    [Fact]
    public async Task A_remote_actor_that_subscribes_receives_a_failure()
    {
        using var system = ActorSystem.Create("mine", Remote);
        var extension = PresenceTrackerExtension.For(system);
        await using var other = new WireNode("other", Remote);
        var subscriber = ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{other.Address}/user/inbox");

        extension.Gateway.Tell(new TrackerMessage.Subscribe(Room), subscriber);

        // The exception has no serialization constructor, so only the failure itself can be checked on the other side.
        Assert.IsType<Status.Failure>(await other.Received());
        Assert.Empty(((ActorRefWithCell)extension.Gateway).Children);
        await extension.Tracker.Ready.InTime();
        await extension.Tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));
        Assert.True(other.HasReceivedNothing);
    }

    /// <summary>
    /// In our own systems, a silent peer is reconnected after 5 or 8 s. That must not disturb an application's connection.
    /// </summary>
    [Fact]
    public async Task The_connection_with_a_system_that_has_no_tracker_yet_is_left_alone()
    {
        using var other = ActorSystem.Create("mine", Remote);
        var echo = other.ActorOf(dsl => dsl.ReceiveAny((message, context) => context.Sender.Tell(message)), "echo");
        var seed = ((ExtendedActorSystem)other).Provider.DefaultAddress;
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString($"presence.seeds = [\"{seed.Host}:{seed.Port}\"]").WithFallback(Remote)
        );
        _ = PresenceTrackerExtension.For(system);
        var remoteEcho = ((ExtendedActorSystem)system).Provider.ResolveActorRef(echo.Path.ToStringWithAddress(seed));

        // Runs for 11 s. A reconnect would lose a message and fail the Ask.
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (var number = 0; number < 220; number++)
        {
            Assert.Equal(number, await remoteEcho.Ask<int>(number, Expect.WaitTimeout));
            await timer.WaitForNextTickAsync();
        }
    }

    [Fact]
    public async Task Own_membership_without_seeds_in_an_Akka_Cluster_causes_a_warning()
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory.ParseString("akka.actor.provider = cluster, presence.membership.kind = own").WithFallback(Remote)
        );
        var logged = new List<LogEvent>();
        var recorder = system.ActorOf(Props.Create(() => new LogRecorder(logged)));
        system.EventStream.Subscribe(recorder, typeof(Warning));

        _ = PresenceTrackerExtension.For(system);

        await recorder.GracefulStop(Expect.WaitTimeout);
        Assert.Contains(logged, line =>
            line.Message.ToString()!
                .StartsWith("This node lists only its own presences until another node uses it as a seed", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("Akka.Serialization.NewtonSoftJsonSerializer, Akka")]
    [InlineData("PresenceTracker.Wire.PresenceSerializer, PresenceTracker")]
    public async Task The_application_can_have_a_serializer_called_presence(string serializer)
    {
        using var system = ActorSystem.Create(
            "mine",
            ConfigurationFactory
                .ParseString(
                    $$"""
                    akka.actor { serializers.presence = "{{serializer}}", serialization-bindings { "{{typeof(LogRecorder).AssemblyQualifiedName}}" = presence } }
                    """
                )
                .WithFallback(Remote)
        );

        await PresenceTrackerExtension.For(system).Tracker.Ready.InTime();

        Assert.IsType<PresenceSerializer>(system.Serialization.FindSerializerForType(typeof(GossipEnvelope)));
        Assert.Equal(serializer, PresenceSerializer.NameOf(system.Serialization.FindSerializerForType(typeof(LogRecorder)).GetType()));
    }

    [Fact]
    public async Task The_extension_only_adds_its_serializer_and_logs_differing_settings_once()
    {
        using var system = ActorSystem.Create("mine", ConfigurationFactory.ParseString("akka.loglevel = INFO").WithFallback(Remote));
        var logged = new List<LogEvent>();
        var recorder = system.ActorOf(Props.Create(() => new LogRecorder(logged)));
        system.EventStream.Subscribe(recorder, typeof(Info));
        var before = Settings(system);

        _ = PresenceTrackerExtension.For(system);
        _ = PresenceTrackerExtension.For(system);

        var added = Settings(system);
        Assert.All(before, line => Assert.True(added.Remove(line), $"{line} is gone"));
        Assert.NotEmpty(added);
        Assert.All(added, line => Assert.Matches(@"PresenceTracker\.(Wire|AkkaCluster)\.", line));
        var serialization = system.Serialization;
        Assert.IsType<PresenceSerializer>(serialization.FindSerializerForType(typeof(GossipEnvelope)));
        Assert.IsType<PresenceSerializer>(serialization.FindSerializerForType(typeof(MembershipEnvelope)));
        Assert.IsType<NewtonSoftJsonSerializer>(serialization.FindSerializerForType(typeof(Version)));
        await recorder.GracefulStop(Expect.WaitTimeout);
        var differences = PresenceConfig.DifferencesFrom(system.Settings.Config);
        Assert.NotEmpty(differences);
        var advice = Assert.Single(logged, line => line.LogClass == typeof(PresenceTrackerExtension)).Message.ToString()!;
        Assert.All(differences, difference => Assert.Contains(difference.ToString(), advice, StringComparison.Ordinal));
    }

    // The lines of the system's "akka" section.
    private static List<string> Settings(ActorSystem system) => [.. system.Settings.Config.GetConfig("akka").Root.ToString().Split('\n')];

    private sealed class LogRecorder : ReceiveActor
    {
        public LogRecorder(List<LogEvent> logged) => Receive<LogEvent>(logged.Add);
    }
}
