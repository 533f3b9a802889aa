using Akka.Discovery;
using PresenceTracker.Discovery;
using Target = Akka.Discovery.ServiceDiscovery.ResolvedTarget;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>Discovery through a fake Akka.Discovery plugin.</summary>
public sealed class AkkaDiscoveryTests
{
    private const string Service = "presence.discovery.akka.service-name = chat";

    private static readonly IPAddress Known = IPAddress.Parse("10.0.0.1");

    // The port comes from the setting, the plugin or this node, in that order.
    [Theory]
    [InlineData("10.0.0.9:4053", "", "10.0.0.1:8558", "10.0.0.7:4053")]
    [InlineData("10.0.0.9:4053", "presence.discovery.akka.port = 5000", "10.0.0.1:5000", "10.0.0.7:5000")]
    [InlineData("pod-9.example:4053", "", "pod-1.example:8558", "pod-7.example:4053")]
    public async Task Discovered_addresses_have_the_form_that_this_node_advertises(string self, string settings, params string[] found)
    {
        var plugin = new Plugin(new Target("pod-1.example", 8558, Known), new Target("Pod-7.example"));

        Assert.Equal(found, (await Create(plugin, self, settings).PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
    }

    [Fact]
    public async Task Each_poll_looks_up_the_service_and_port_name()
    {
        var plugin = new Plugin(new Target("10.0.0.1", 4053));
        var discovery = Create(plugin, "10.0.0.9:4053", "presence.discovery.akka.port-name = remoting");

        await discovery.PollAsync(CancellationToken.None);
        await discovery.PollAsync(CancellationToken.None);

        Assert.Equal([new Lookup("chat", "remoting", "tcp"), new Lookup("chat", "remoting", "tcp")], plugin.Lookups);
    }

    [Fact]
    public async Task A_failed_or_empty_lookup_reports_an_error_and_no_result()
    {
        Assert.All(
            [
                await Create(new Plugin(), "10.0.0.9:4053").PollAsync(CancellationToken.None),
                await Create(new Plugin(null), "10.0.0.9:4053").PollAsync(CancellationToken.None),
            ],
            result =>
            {
                Assert.Null(result.Addresses);
                Assert.Equal(DiscoveryFaultKind.Unresolved, Assert.Single(result.Faults).Kind);
            }
        );
    }

    [Fact]
    public async Task An_invalid_address_is_reported_and_the_others_are_used()
    {
        var result = await Create(new Plugin(new Target("no host"), new Target("10.0.0.1", 4053)), "10.0.0.9:4053")
            .PollAsync(CancellationToken.None);

        Assert.Equal(["10.0.0.1:4053"], result.Addresses!.Value.AsEnumerable());
        Assert.Contains("no host:4053", Assert.Single(result.Faults).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void An_unknown_discovery_method_fails_startup()
    {
        using var system = ActorSystem.Create(
            "mine",
            $"akka {{ loglevel = OFF, stdout-loglevel = OFF, discovery.method = nowhere, actor.provider = remote, remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = 0 }} }}\n{Service}"
        );

        var rejected = Assert.Throws<PresenceConfigurationException>(() => PresenceTrackerExtension.For(system));

        Assert.Equal(("akka.discovery.method", "nowhere"), Assert.Single(rejected.Faults.Select(fault => (fault.Key, fault.Value))));
    }

    private static AkkaDiscovery Create(Plugin plugin, string self, string settings = "") =>
        new(
            plugin,
            PresenceSettings.From(ConfigurationFactory.ParseString($"{Service}\n{settings}")),
            new DiscoveryContext(self, CountMax: 9, TimeProvider.System)
            {
                ResolveAsync = (host, _) => Task.FromResult<IPAddress[]>([IPAddress.Parse($"10.0.0.{host["pod-".Length]}")]),
            }
        );

    /// <param name="targets">Null makes every lookup throw.</param>
    private sealed class Plugin(params Target[]? targets) : ServiceDiscovery
    {
        public List<Lookup> Lookups { get; } = [];

        public override Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
        {
            Lookups.Add(lookup);
            return targets is null
                ? throw new InvalidOperationException("no rights")
                : Task.FromResult(new Resolved(lookup.ServiceName, targets));
        }
    }
}
