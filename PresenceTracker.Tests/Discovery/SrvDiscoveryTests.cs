using DnsClient;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Discovery;

/// <summary>Against a name server of the test's own.</summary>
public sealed class SrvDiscoveryTests : IDisposable
{
    private const string Service = "_node._tcp.presence.example";

    private readonly NameServerWithServices _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("10.0.0.9:4053", "10.0.0.1:4053", "10.0.0.2:4054")]
    [InlineData("pod-9.presence.example:4053", "pod-1.presence.example:4053", "pod-2.presence.example:4054")]
    public async Task Each_look_asks_anew_where_nodes_are_in_the_way_in_which_they_advertise_themselves(
        string self,
        string first,
        string second
    )
    {
        var discovery = Of(self);
        _server.Records = [("Pod-2.presence.example", 4054), ("pod-1.presence.example", 4053)];
        Assert.Equal([first, second], (await discovery.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());

        _server.Records = [("pod-2.presence.example", 4054)];
        Assert.Equal([second], (await discovery.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
        Assert.Equal([Service, Service], _server.Asked);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_records_or_without_a_name_server_it_is_a_fault_and_finds_nothing_rather_than_nobody(bool hasServer)
    {
        var finding = await Of("10.0.0.9:4053", hasServer).PollAsync(CancellationToken.None);

        Assert.Null(finding.Addresses);
        Assert.Equal((DiscoveryFaultKind.Unresolved, 1), Assert.Single(finding.Faults.Select(fault => (fault.Kind, fault.Count))));
    }

    [Theory]
    [InlineData(Service, true)]
    [InlineData("_node._tcp.presence.example.", true)]
    [InlineData("_node._tcp.presence.example..", false)]
    [InlineData("_node._tcp", false)]
    [InlineData("node._tcp.example", false)]
    [InlineData("_node.tcp.example", false)]
    [InlineData("_node._tcp.example:4053", false)]
    [InlineData("_node._tcp.ex ample", false)]
    [InlineData("_node._tcp.presence..example", false)]
    [InlineData("", false)]
    public void A_service_is_told_from_a_host(string name, bool isService) => Assert.Equal(isService, SrvName.IsValid(name));

    private SrvDiscovery Of(string self, bool hasServer = true)
    {
        var options = hasServer ? new LookupClientOptions(_server.Address) : new LookupClientOptions();
        options.AutoResolveNameServers = false;
        options.UseCache = false;
        return new SrvDiscovery(Service, self, countMax: 9, new LookupClient(options), (host, _) =>
            Task.FromResult<IPAddress[]>([IPAddress.Parse($"10.0.0.{host["pod-".Length]}")])
        );
    }
}
