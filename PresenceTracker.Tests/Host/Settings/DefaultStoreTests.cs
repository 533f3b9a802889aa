using PresenceTracker.Host;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Tests.Host.Settings;

public sealed class DefaultStoreTests
{
    [Theory]
    [InlineData("presence.5000.db", "")]
    [InlineData("presence.5000.db", "--urls http://0.0.0.0:5000 --insecure")]
    [InlineData("presence.5001.db", "--urls http://127.0.0.1:5001")]
    [InlineData("presence.5001.db", "--urls http://127.0.0.1:5001 --node-port 0")]
    [InlineData("presence.5001.db", "--urls http://127.0.0.1:5001 --redis localhost")]
    [InlineData("presence.4054.db", "--urls http://127.0.0.1:5001 --node-port 4054")]
    [InlineData("presence.5000.db", "--node-host 0.0.0.0 --node-public-host 192.0.2.7 --allow-nodes-without-token")]
    [InlineData("staging.5000.db", "--cluster-name staging")]
    public void The_file_is_named_after_the_cluster_and_the_fixed_port_of_the_node(string expected, string arguments) =>
        Assert.Equal(expected, FileNameOf(arguments));

    [Fact]
    public void Any_cluster_name_and_address_has_a_valid_file_of_its_own()
    {
        string[] clusters = ["eu", "EU", "../eu", "..\\eu", "é", "è", new('a', 255), new('a', 254)];
        string[] names =
        [
            .. clusters.Select(name => FileNameOf($"--cluster-name {name}")),
            FileNameOf("--node-port 4053 --node-host 127.0.0.2"),
            FileNameOf("--node-port 4053 --node-host 127.0.0.3"),
        ];

        Assert.Distinct(names, StringComparer.OrdinalIgnoreCase);
        Assert.All(names, name => Assert.Matches("^[a-z0-9_][a-z0-9_.~-]{1,100}$", name));
    }

    [Theory]
    [InlineData("none")]
    [InlineData("None")]
    [InlineData("\"none\"")]
    public async Task None_keeps_long_bans_in_memory(string none)
    {
        await using var host = await HostNode.StartAsync("--store", none);

        await host.Tracker.BanAsync("troll", TimeSpan.FromDays(1));

        Assert.False(host.Tracker.HasStore);
    }

    private static string FileNameOf(string arguments) =>
        DefaultStore.FileNameOf(HostApplication.ReadSettings(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
}
