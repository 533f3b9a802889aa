using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>Where a node listens and how it resolves names, in IPv4, IPv6 and dual-stack networks.</summary>
public sealed class ListenAddressTests(StallFreeClock clock) : IClassFixture<StallFreeClock>
{
    private const string Ipv4 = "10.0.0.5";
    private const string Ipv6 = "fd00::5";
    private const string Both = $"{Ipv4} {Ipv6}";

    [Theory]
    [InlineData("0.0.0.0", "ipv4.example", Both, "0.0.0.0", false)]
    [InlineData("0.0.0.0", "dual.example", Both, "0.0.0.0", false)]
    [InlineData("0.0.0.0", "ipv6.example", Both, "::", true)]
    [InlineData("0.0.0.0", "unknown.example", Both, "0.0.0.0", false)]
    [InlineData("0.0.0.0", "unknown.example", Ipv6, "::", true)]
    [InlineData("0.0.0.0", Ipv6, Ipv6, "::", true)]
    [InlineData("0.0.0.0", Ipv6, Both, "::", false)]
    [InlineData(Ipv6, "dual.example", Both, Ipv6, true)]
    [InlineData("ipv6.example", "ipv6.example", Both, "ipv6.example", true)]
    [InlineData("localhost", "localhost", Ipv6, "localhost", false)]
    [InlineData(Ipv4, "own-name", Ipv4, Ipv4, false)]
    [InlineData(Ipv4, "own-ipv6-name", Ipv4, Ipv4, false)]
    [InlineData("0.0.0.0", "own-ipv6-name", Ipv4, "0.0.0.0", false)]
    [InlineData("10.1.0.5", "ipv4.example", $"10.1.0.5 {Ipv4}", "10.1.0.5", false)]
    [InlineData(Ipv4, "203.0.113.7", Ipv4, Ipv4, false)]
    public void The_transport_follows_the_advertised_address(string bind, string advertised, string machine, string bound, bool usesIpv6)
    {
        var config = TransportConfigFor(bind, advertised, machine);

        Assert.Equal((bound, usesIpv6), (config.GetString(PresenceConfig.BindHost), config.GetBoolean(PresenceConfig.DnsUseIpv6)));
    }

    [Theory]
    [InlineData(Ipv4, Ipv6)]
    [InlineData(Ipv4, "ipv6.example")]
    [InlineData(Ipv6, "ipv4.example")]
    [InlineData("127.0.0.1", Ipv4)]
    [InlineData("127.0.0.1", "dual.example")]
    [InlineData("127.0.0.1", "::1")]
    [InlineData(Ipv4, "127.0.0.1")]
    public void A_bind_address_that_cannot_serve_the_advertised_one_needs_a_public_port(string bind, string advertised)
    {
        var fault = Assert.Single(Assert.Throws<PresenceConfigurationException>(() => TransportConfigFor(bind, advertised, Both)).Faults);

        Assert.Equal((PresenceConfig.BindHost, bind), (fault.Key, fault.Value));
        Assert.Equal(bind, TransportConfigFor(bind, advertised, Both, hasPublicPort: true).GetString(PresenceConfig.BindHost));
    }

    [Theory]
    [InlineData("::1 127.0.0.1", SocketError.Success)]
    [InlineData("::1", SocketError.AddressFamilyNotSupported)]
    public async Task Reachability_is_tested_on_the_address_that_Akka_dials(string resolved, SocketError expected) =>
        Assert.Equal(expected, await DialAsync(resolved));

    /// <summary>Linux and Windows refuse the connection to 127.0.0.2. macOS does not have that address, so the attempt times out.</summary>
    [Fact]
    public async Task Reachability_does_not_fall_back_to_a_second_address() =>
        Assert.NotEqual(SocketError.Success, await DialAsync("127.0.0.2 127.0.0.1"));

    [Fact]
    public async Task A_seed_that_is_given_by_name_logs_no_error()
    {
        var log = new RecordingLoggerProvider(category: "");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log).SetMinimumLevel(LogLevel.Debug));
        await using var seed = await PresenceNode.StartAsync(new PresenceTrackerOptions { NodePort = 0, LoggerFactory = loggers }).InTime();
        var name = seed.Tracker.Self.Address.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);

        // On a real clock, a stall could let the node try the IP address before the seed has dropped a message to the name.
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                Seeds = { name },
                LoggerFactory = loggers,
                SystemClock = time,
            }
        );

        await Expect.UntilAsync(
            () => log.Entries.Any(entry => entry.Text.Contains(name, StringComparison.Ordinal)),
            "the node to try the name"
        );
        await Expect.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(20));
                return seed.Tracker.Nodes.Count == 2;
            },
            "the node to join"
        );
        Assert.DoesNotContain(log.Entries, entry => entry.Level >= LogLevel.Error);
    }

    private async Task<SocketError> DialAsync(string resolved)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port: 0);
        listener.Start();
        var ports = new PeerPorts(clock)
        {
            Resolver = new PeerResolver(AddressFamily.InterNetwork, (_, _) => Task.FromResult(Parse(resolved))),
        };

        return await ports.DialAsync($"peer.example:{((IPEndPoint)listener.LocalEndpoint).Port}");
    }

    private static IPAddress[] Parse(string addresses) =>
        [.. addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPAddress.Parse)];

    private static Config TransportConfigFor(string bind, string advertised, string machine, bool hasPublicPort = false)
    {
        var config = PresenceConfig.ForNewSystem(
            new RemotingAddress(bind, 4053) { PublicHost = advertised },
            "presence.allow-nodes-without-token = on"
        );
        return new ListenAddress(Resolve, () => Parse(machine)).Fit(config, hasPublicPort);

        static IPAddress[] Resolve(string name) =>
            Parse(
                name switch
                {
                    "ipv4.example" => Ipv4,
                    "ipv6.example" => Ipv6,
                    "dual.example" => Both,
                    "localhost" => "::1 127.0.0.1",
                    "own-ipv6-name" => "::1",
                    "own-name" => "127.0.1.1",
                    _ => "",
                }
            );
    }
}
