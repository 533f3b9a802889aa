using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>A node port that other machines can reach needs a token, mutual TLS or the waiver.</summary>
public sealed class NodePortTests
{
    private const string Token = "presence.token = \"a secret of the cluster\"\n";
    private const string Waiver = "presence.allow-nodes-without-token = on\n";
    private const string AkkaTls = "akka.remote.dot-netty.tcp.enable-ssl = on\n";
    private const string Gateway = """
        akka { actor.provider = cluster, cluster.seed-nodes = ["akka.tcp://presence@192.0.2.5:4053"] }
        presence.cluster.gateway = on

        """;

    [Theory]
    [InlineData("192.0.2.5", "")]
    [InlineData("0.0.0.0", "")]
    [InlineData("::", "")]
    [InlineData("node1.example", "")]
    [InlineData("127.0.0.1", "akka.remote.dot-netty.tcp.hostname = 0.0.0.0")]
    [InlineData("192.0.2.5", AkkaTls + "akka.remote.dot-netty.tcp.ssl.require-mutual-authentication = off")]
    [InlineData("192.0.2.5", AkkaTls + "akka.remote.dot-netty.tcp.ssl.suppress-validation = on")]
    public void An_unprotected_port_is_rejected_with_the_settings_to_add(string host, string hocon)
    {
        var fault = Assert.Single(OptionsFor(host, hocon).Faults());

        Assert.Matches("^presence.token = not set: .*Presence:Token.*Presence:AllowNodesWithoutToken", $"{fault}");
    }

    [Theory]
    [InlineData("127.0.0.1", "")]
    [InlineData("127.0.0.2", "")]
    [InlineData("::1", "")]
    [InlineData("LOCALHOST", "")]
    [InlineData("0.0.0.0", Token)]
    [InlineData("0.0.0.0", Waiver)]
    [InlineData("0.0.0.0", Token + Waiver)]
    [InlineData("0.0.0.0", AkkaTls)]
    [InlineData("127.0.0.1", Gateway)]
    [InlineData("0.0.0.0", Gateway + Waiver)]
    [InlineData("0.0.0.0", Gateway + Token + "presence.cluster.gateway-requires-token = on")]
    public void A_protected_or_waived_port_is_accepted(string host, string hocon) => Assert.Empty(OptionsFor(host, hocon).Faults());

    [Fact]
    public void A_gateway_must_not_bypass_the_token()
    {
        var fault = Assert.Single(OptionsFor("0.0.0.0", Gateway + Token).Faults());

        Assert.Equal("presence.cluster.gateway-requires-token", fault.Key);
    }

    [Fact]
    public async Task A_node_without_a_port_needs_no_token()
    {
        await using var node = PresenceNode.StartInMemory(OptionsFor("0.0.0.0", ""));

        Assert.Null(node.Tracker.Settings.Token);
        Assert.Empty(new PresenceTrackerOptions { NodeHost = "0.0.0.0", InMemory = true }.Faults());
        Assert.Empty(new PresenceTrackerOptions { NodeHost = "0.0.0.0", Transport = new RedisTransport("localhost") }.Faults());
    }

    [Fact]
    public void The_standalone_server_names_its_own_options_and_is_not_waived_by_insecure()
    {
        var error = Assert.Throws<HostStartException>(() => HostApplication.ReadSettings(["--node-host", "192.0.2.5", "--insecure"]));

        Assert.Matches("--allow-nodes-without-token.*--token or PRESENCE_TOKEN", error.Message);
    }

    private static PresenceTrackerOptions OptionsFor(string host, string hocon) =>
        new()
        {
            NodeHost = host,
            NodePublicHost = "192.0.2.5",
            Hocon = hocon,
        };
}
