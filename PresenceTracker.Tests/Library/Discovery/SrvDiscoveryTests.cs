using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>SRV discovery against a fake DNS server. On Windows, the resolver can only query port 53.</summary>
public sealed class SrvDiscoveryTests : IDisposable
{
    private const string Service = "_node._tcp.presence.example";

    private readonly FakeSrvServer _server = new();

    public void Dispose() => _server.Dispose();

    [LinuxTheory]
    [InlineData("10.0.0.9:4053", "10.0.0.1:4053", "10.0.0.2:4054")]
    [InlineData("pod-9.presence.example:4053", "pod-1.presence.example:4053", "pod-2.presence.example:4054")]
    public async Task Each_poll_queries_the_records_and_returns_addresses_in_the_advertised_form(string self, string first, string second)
    {
        var discovery = Create(self);
        _server.Records = [("Pod-2.presence.example", 4054), ("pod-1.presence.example", 4053)];
        Assert.Equal([first, second], (await discovery.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());

        _server.Records = [("pod-2.presence.example", 4054)];
        Assert.Equal([second], (await discovery.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
        Assert.Equal([Service, Service], _server.Queries);
    }

    [LinuxTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Missing_records_or_name_servers_report_an_error_and_no_result(bool hasServer)
    {
        var discovery = Create("10.0.0.9:4053");
        if (!hasServer)
            _server.Dispose();

        var result = await discovery.PollAsync(CancellationToken.None);

        Assert.Null(result.Addresses);
        Assert.Equal((DiscoveryFaultKind.Unresolved, 1), Assert.Single(result.Faults.Select(fault => (fault.Kind, fault.Count))));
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
    public void Only_well_formed_SRV_names_are_valid(string name, bool isService) => Assert.Equal(isService, SrvName.IsValid(name));

    private SrvDiscovery Create(string self)
    {
        var context = new DiscoveryContext(self, CountMax: 9, TimeProvider.System)
        {
            ResolveAsync = (host, _) => Task.FromResult<IPAddress[]>([IPAddress.Parse($"10.0.0.{host["pod-".Length]}")]),
        };
        return new SrvDiscovery(Service, [_server.Address], context);
    }
}
