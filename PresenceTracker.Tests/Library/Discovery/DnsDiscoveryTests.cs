using System.Net.Sockets;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

public sealed class DnsDiscoveryTests
{
    private const string Service = "presence.default.svc.cluster.local";

    private readonly List<string> _queries = [];
    private IPAddress[] _records = [];

    [Fact]
    public async Task Each_poll_resolves_the_name_again()
    {
        var discovery = Create($"{Service}:4053", self: "10.0.0.1:4053");
        _records = [IPAddress.Parse("10.0.0.2"), IPAddress.Parse("10.0.0.1"), IPAddress.Parse("10.0.0.2")];
        Assert.Equal(["10.0.0.1:4053", "10.0.0.2:4053"], await FoundAsync(discovery));

        _records = [IPAddress.Parse("10.0.0.3")];
        Assert.Equal(["10.0.0.3:4053"], await FoundAsync(discovery));
        Assert.Equal([Service, Service], _queries);
    }

    [Theory]
    [InlineData("10.0.0.1:4053", "10.0.0.2:4053")]
    [InlineData("[fd00::1]:4053", "[fd00::2]:4053")]
    [InlineData("presence-0.example:4053", "10.0.0.2:4053", "[fd00::2]:4053")]
    public async Task Only_addresses_of_the_advertised_family_are_used(string self, params string[] found)
    {
        _records = [IPAddress.Parse("fd00::2"), IPAddress.Parse("10.0.0.2"), IPAddress.Parse("fe80::1%2")];

        Assert.Equal(found, await FoundAsync(Create($"{Service}:4053", self)));
    }

    [Fact]
    public async Task A_name_without_addresses_reports_an_error_and_no_result()
    {
        var context = new DiscoveryContext("10.0.0.1:4053", CountMax: 9, TimeProvider.System);
        var failing = context with { ResolveAsync = (_, _) => throw new SocketException((int)SocketError.HostNotFound) };
        var unknown = new DnsDiscovery("nowhere:1", failing);
        var unspecified = new DnsDiscovery("0.0.0.0:1", context);
        Assert.Equal(DiscoveryFaultKind.Unresolved, Assert.Single((await unspecified.PollAsync(default)).Faults).Kind);
        var empty = Create("empty:1", "10.0.0.1:4053");

        foreach (var discovery in new[] { unknown, empty })
        {
            var result = await discovery.PollAsync(CancellationToken.None);
            Assert.Null(result.Addresses);
            Assert.Equal((DiscoveryFaultKind.Unresolved, 1), Assert.Single(result.Faults.Select(fault => (fault.Kind, fault.Count))));
        }
    }

    [Fact]
    public async Task Addresses_over_the_limit_are_dropped_and_reported()
    {
        _records = [.. Enumerable.Range(1, 5).Select(i => IPAddress.Parse($"10.0.0.{i}"))];
        var discovery = Create("many:1", "10.0.0.1:1", countMax: 3);

        var result = await discovery.PollAsync(CancellationToken.None);

        Assert.Equal(["10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1"], result.Addresses!.Value.AsEnumerable());
        Assert.Equal((DiscoveryFaultKind.TooMany, 2), Assert.Single(result.Faults.Select(fault => (fault.Kind, fault.Count))));
    }

    private DnsDiscovery Create(string name, string self, int countMax = 9) =>
        new(name, new DiscoveryContext(self, countMax, TimeProvider.System) { ResolveAsync = ResolveAsync });

    private Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation)
    {
        _queries.Add(host);
        return Task.FromResult(_records);
    }

    private static async Task<IEnumerable<string>> FoundAsync(DnsDiscovery discovery)
    {
        var result = await discovery.PollAsync(CancellationToken.None);
        Assert.Empty(result.Faults);
        return result.Addresses!.Value;
    }
}
