namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>Conflicting settings with which a node would start isolated or unencrypted.</summary>
public sealed class ContradictionTests
{
    [Theory]
    [InlineData("127.0.0.1", "192.0.2.4:4053", true)]
    [InlineData("localhost", "[2001:db8::4]:4053", true)]
    [InlineData("192.0.2.5", "192.0.2.4:4053", false)]
    [InlineData("127.0.0.1", "127.0.0.1:4054", false)]
    [InlineData("127.0.0.1", "a.example:4053", false)]
    public void A_node_that_advertises_a_loopback_address_rejects_a_remote_seed(string host, string seed, bool isRejected)
    {
        var faults = new PresenceTrackerOptions
        {
            NodeHost = host,
            AllowNodesWithoutToken = true,
            Seeds = { "127.0.0.1:4055", seed },
        }
            .Faults()
            .Select(fault => $"{fault}");

        Assert.Equal(
            isRejected
                ?
                [
                    $"akka.remote.dot-netty.tcp.public-hostname = {host}: expected an address of this machine that the seed "
                        + $"{seed} can reach",
                ]
                : [],
            faults
        );
    }

    [Fact]
    public void The_loopback_check_uses_the_advertised_host_from_any_source()
    {
        Assert.Empty(new PresenceTrackerOptions { NodePublicHost = "192.0.2.5", Seeds = { "192.0.2.4:4053" } }.Faults());
        Assert.Empty(
            new PresenceTrackerOptions
            {
                Hocon = "akka.remote.dot-netty.tcp.public-hostname = 192.0.2.5",
                Seeds = { "192.0.2.4:4053" },
            }.Faults()
        );
        Assert.Empty(
            new PresenceTrackerOptions
            {
                NodeHost = "192.0.2.5",
                Hocon = "akka.remote.dot-netty.tcp.hostname = 127.0.0.1",
                Seeds = { "192.0.2.4:4053" },
            }.Faults()
        );
        Assert.Single(
            new PresenceTrackerOptions
            {
                Hocon = "akka.remote.dot-netty.tcp.hostname = 192.0.2.5",
                AllowNodesWithoutToken = true,
                Seeds = { "192.0.2.4:4053" },
            }.Faults()
        );
    }

    [Fact]
    public void An_Akka_Cluster_node_requires_seed_nodes_or_an_extension()
    {
        Assert.Empty(
            new PresenceTrackerOptions { Hocon = "akka { actor.provider = cluster, extensions = [\"Some.Bootstrap, Some\"] }" }.Faults()
        );
        var fault = Assert.Single(new PresenceTrackerOptions { Hocon = "akka.actor.provider = cluster" }.Faults());

        Assert.Equal(("akka.cluster.seed-nodes", "empty"), (fault.Key, fault.Value));
    }

    [Fact]
    public void A_file_that_conflicts_with_the_configured_port_is_rejected()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "akka.remote.dot-netty.tcp.port = 4060");

            Assert.Empty(new PresenceTrackerOptions { HoconFile = file }.Faults());
            Assert.Empty(new PresenceTrackerOptions { HoconFile = file, NodePort = 4060 }.Faults());
            var fault = Assert.Single(new PresenceTrackerOptions { HoconFile = file, NodePort = 4054 }.Faults());
            Assert.Equal($"{file}, line 1: akka.remote.dot-netty.tcp.port = 4060: expected no value, because NodePort is 4054", $"{fault}");
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void A_TLS_certificate_with_TLS_disabled_is_rejected()
    {
        const string tls = "presence.tls { certificate = /none, key = /none, authority = /none }";

        Assert.Contains(
            "akka.remote.dot-netty.tcp.enable-ssl = off: expected on or no value, because presence.tls has a certificate",
            new PresenceTrackerOptions { Hocon = $"{tls}\nakka.remote.dot-netty.tcp.enable-ssl = off" }
                .Faults()
                .Select(fault => $"{fault}")
        );
        Assert.DoesNotContain(new PresenceTrackerOptions { Hocon = tls }.Faults(), fault =>
            fault.Key.EndsWith("enable-ssl", StringComparison.Ordinal)
        );
    }
}
