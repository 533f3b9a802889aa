using Akka.Discovery;
using PresenceTracker.Discovery;
using Target = Akka.Discovery.ServiceDiscovery.ResolvedTarget;

namespace PresenceTracker.Tests.Discovery;

/// <summary>With a plugin of Akka.Discovery that knows what a test says.</summary>
public sealed class AkkaDiscoveryTests
{
    private const string Service = "presence.discovery.akka.service-name = chat";

    private static readonly IPAddress Known = IPAddress.Parse("10.0.0.1");

    // The port: what the plugin says, or else the own one. The host: as this node advertises itself.
    [Theory]
    [InlineData("10.0.0.9:4053", "", "10.0.0.1:8558", "10.0.0.7:4053")]
    [InlineData("10.0.0.9:4053", "presence.discovery.akka.port = 5000", "10.0.0.1:5000", "10.0.0.7:5000")]
    [InlineData("pod-9.example:4053", "", "pod-1.example:8558", "pod-7.example:4053")]
    public async Task A_node_is_sought_in_the_way_in_which_nodes_advertise_themselves(string self, string settings, params string[] found)
    {
        var plugin = new Plugin(new Target("pod-1.example", 8558, Known), new Target("Pod-7.example"));

        Assert.Equal(found, (await Of(plugin, self, settings).PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
    }

    [Fact]
    public async Task The_plugin_is_asked_for_the_service_and_its_port_each_time()
    {
        var plugin = new Plugin(new Target("10.0.0.1", 4053));
        var discovery = Of(plugin, "10.0.0.9:4053", "presence.discovery.akka.port-name = remoting");

        await discovery.PollAsync(CancellationToken.None);
        await discovery.PollAsync(CancellationToken.None);

        Assert.Equal([new Lookup("chat", "remoting", "tcp"), new Lookup("chat", "remoting", "tcp")], plugin.Asked);
    }

    [Fact]
    public async Task A_plugin_that_fails_or_knows_nobody_is_a_fault_and_finds_nothing_rather_than_nobody()
    {
        Assert.All(
            [
                await Of(new Plugin(), "10.0.0.9:4053").PollAsync(CancellationToken.None),
                await Of(new Plugin(null), "10.0.0.9:4053").PollAsync(CancellationToken.None),
            ],
            finding =>
            {
                Assert.Null(finding.Addresses);
                Assert.Equal(DiscoveryFaultKind.Unresolved, Assert.Single(finding.Faults).Kind);
            }
        );
    }

    [Fact]
    public async Task What_is_no_address_is_a_fault_and_the_others_are_taken()
    {
        var finding = await Of(new Plugin(new Target("no host"), new Target("10.0.0.1", 4053)), "10.0.0.9:4053")
            .PollAsync(CancellationToken.None);

        Assert.Equal(["10.0.0.1:4053"], finding.Addresses!.Value.AsEnumerable());
        Assert.Contains("no host:4053", Assert.Single(finding.Faults).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void A_method_that_cannot_start_is_refused_at_the_start()
    {
        using var system = ActorSystem.Create(
            "mine",
            $"akka {{ loglevel = OFF, stdout-loglevel = OFF, discovery.method = nowhere, actor.provider = remote, remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = 0 }} }}\n{Service}"
        );

        var refused = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        Assert.Equal(("akka.discovery.method", "nowhere"), Assert.Single(refused.Faults.Select(fault => (fault.Key, fault.Value))));
    }

    private static AkkaDiscovery Of(Plugin plugin, string self, string settings = "") =>
        new(plugin, PresenceSettings.From(ConfigurationFactory.ParseString($"{Service}\n{settings}")), self, countMax: 9, (host, _) =>
            Task.FromResult<IPAddress[]>([IPAddress.Parse($"10.0.0.{host["pod-".Length]}")])
        );

    /// <param name="targets">Null if it fails.</param>
    private sealed class Plugin(params Target[]? targets) : ServiceDiscovery
    {
        public List<Lookup> Asked { get; } = [];

        public override Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
        {
            Asked.Add(lookup);
            return targets is null
                ? throw new InvalidOperationException("no rights")
                : Task.FromResult(new Resolved(lookup.ServiceName, targets));
        }
    }
}
