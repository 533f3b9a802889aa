namespace PresenceTracker.EndToEndTests.Host;

public sealed class HostPortTests : WebServerTest
{
    [Fact]
    public async Task A_Host_listens_on_its_HTTP_port_and_one_cluster_port()
    {
        await using var host = await HostProcess.StartAsync();

        Assert.Equal(new[] { host.Url.Port, new Uri($"tcp://{host.NodeAddress}").Port }.Order(), host.ListeningPorts().Order());
    }
}
