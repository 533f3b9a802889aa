namespace PresenceTracker.Tests.Library.Configuration;

public sealed class MachineAddressTests
{
    [Theory]
    [InlineData("172.17.0.4 gateway", "172.17.0.4")]
    [InlineData("10.0.0.5 gateway, 172.17.0.1, 169.254.170.1, fe80::1 gateway", "10.0.0.5")]
    [InlineData("10.0.0.5", "10.0.0.5")]
    [InlineData("10.0.0.5 gateway, 10.1.0.5 gateway", null)]
    [InlineData("169.254.1.1 gateway", null)]
    [InlineData("fd00::5 gateway, fe80::1 gateway, 169.254.172.2", "fd00::5")]
    [InlineData("fd00::5 gateway, 10.0.0.5 gateway", "10.0.0.5")]
    [InlineData("fd00::5 gateway, fd00::6 gateway", null)]
    [InlineData("", null)]
    public void The_preferred_address_is_chosen_only_if_it_is_unambiguous(string addresses, string? expected) =>
        Assert.Equal(
            expected,
            MachineAddress.Choose(
                addresses
                    .Split(", ", StringSplitOptions.RemoveEmptyEntries)
                    .Select(one => (IPAddress.Parse(one.Split(' ')[0]), one.EndsWith("gateway", StringComparison.Ordinal)))
            )
        );

    [Fact]
    public void An_automatic_public_host_is_rejected_for_a_node_that_listens_on_loopback()
    {
        var rejected = Assert.Throws<PresenceConfigurationException>(() =>
            PresenceNode.Start(new PresenceTrackerOptions { NodePublicHost = "auto" })
        );

        Assert.Contains("0.0.0.0, because", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_automatic_public_host_uses_the_machine_address_or_explains_why_it_cannot()
    {
        var options = new PresenceTrackerOptions
        {
            NodeHost = "0.0.0.0",
            NodePort = 0,
            NodePublicHost = "auto",
            Token = "a secret of the cluster",
        };
        if (MachineAddress.Find() is not { } address)
        {
            Assert.Contains(
                "the address at which other nodes reach this node",
                Assert.Throws<PresenceConfigurationException>(() => PresenceNode.Start(options)).Message,
                StringComparison.Ordinal
            );
            return;
        }

        await using var node = PresenceNode.Start(options);

        Assert.StartsWith($"{address}:", node.Tracker.Self.Address, StringComparison.Ordinal);
    }
}
