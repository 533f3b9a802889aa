using Akka.Actor.Dsl;
using Akka.Cluster.Hosting;
using Akka.Cluster.Tools.Client;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote.Hosting;
using PresenceTracker.Tests.AkkaHosting;

namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>The receptionist must have the trackers' role, so that it directs clients only to members that run a tracker.</summary>
public sealed class ReceptionistRoleTests
{
    private const string Key = "akka.cluster.client.receptionist.role";

    private const string InCluster = """
        akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = ["PresenceTracker.Tests.Library.Api.SilentLogger, PresenceTracker.Tests"] }
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        akka.cluster.roles = [chat]
        presence.cluster { role = chat, gateway = on }
        """;

    [Fact]
    public async Task PresenceNode_sets_the_receptionist_role()
    {
        var port = FreePorts.Take();
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = port,
                Hocon =
                    $"{InCluster}\nakka.remote.dot-netty.tcp.port = {port}, akka.cluster.seed-nodes = "
                    + $"[\"akka.tcp://presence@127.0.0.1:{port}\"]",
            }
        );

        Assert.Equal("chat", RoleIn(node.System));
    }

    [Fact]
    public async Task WithPresenceTracker_sets_the_receptionist_role()
    {
        using var host = WithPresenceTrackerTests.BuildHost(akka =>
            akka.WithRemoting("127.0.0.1", 0)
                .WithClustering(new ClusterOptions { Roles = ["chat"] })
                .WithPresenceTracker(options => (options.Role, options.Gateway) = ("chat", true))
        );
        await host.StartAsync();

        Assert.Equal("chat", RoleIn(host.Services.GetRequiredService<ActorSystem>()));
        await host.StopAsync().InTime();
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData($"{Key} = chat", 0)]
    public async Task Another_actor_system_logs_the_missing_setting(string line, int count)
    {
        using var system = ActorSystem.Create("mine", ConfigurationFactory.ParseString($"{InCluster}\n{line}"));
        var warnings = new ConcurrentQueue<string>();
        var listener = system.ActorOf(dsl => dsl.Receive<Warning>((warning, _) => warnings.Enqueue($"{warning.Message}")));
        system.EventStream.Subscribe(listener, typeof(Warning));

        _ = PresenceTrackerExtension.For(system);

        await listener.GracefulStop(Expect.WaitTimeout);
        Assert.Equal(
            count,
            warnings.Count(text =>
                text.EndsWith($"Add this line to the HOCON of the actor system: {Key} = \"chat\"", StringComparison.Ordinal)
            )
        );
        Assert.Equal(count == 0 ? "chat" : "", RoleIn(system));
    }

    private static string RoleIn(ActorSystem system)
    {
        _ = ClusterClientReceptionist.Get(system);
        return system.Settings.Config.GetString(Key);
    }
}
