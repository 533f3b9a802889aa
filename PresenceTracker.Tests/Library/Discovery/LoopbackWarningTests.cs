using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>The warning for a node that discovers other machines but advertises a loopback address.</summary>
public sealed class LoopbackWarningTests : TestKit
{
    private const string EndMarker = "end of the log";

    private static readonly Config Quiet = ConfigurationFactory.ParseString(
        """
        akka.loglevel = WARNING
        akka.stdout-loglevel = OFF
        akka.test.single-expect-default = 20 s
        akka.loggers = ["PresenceTracker.Tests.Library.Api.SilentLogger, PresenceTracker.Tests"]
        """
    );

    private readonly TestProbe _log;

    public LoopbackWarningTests()
        : base(Quiet)
    {
        _log = CreateTestProbe();
        Sys.EventStream.Subscribe(_log.Ref, typeof(Warning));
    }

    [Theory]
    [InlineData("127.0.0.1:1", "192.0.2.4:1", true)]
    [InlineData("[::1]:1", "192.0.2.4:1", true)]
    [InlineData("127.0.0.1:1", "127.0.0.1:2", false)]
    [InlineData("192.0.2.5:1", "192.0.2.4:1", false)]
    public async Task A_loopback_node_warns_once_when_it_discovers_another_machine(string self, string found, bool warns)
    {
        var discovery = new ScriptedDiscovery();
        var monitor = Start(self, discovery);

        await FindAsync(discovery, monitor, found);
        discovery.Changed();
        await FindAsync(discovery, monitor, found, $"{found}0");

        var logged = await WarningsAsync();
        if (warns)
        {
            Assert.Contains(
                $"Discovered a node at {found}, but no other machine can reach this node, because it advertises {self}",
                Assert.Single(logged),
                StringComparison.Ordinal
            );
        }
        else
        {
            Assert.Empty(logged);
        }
    }

    [Theory]
    [InlineData("127.0.0.1:1", 1)]
    [InlineData("192.0.2.5:1", 0)]
    public async Task A_loopback_node_with_multicast_warns_at_startup(string self, int warnings)
    {
        var discovery = new ScriptedDiscovery { Source = DiscoverySource.Multicast };
        var monitor = Start(self, discovery);

        await FindAsync(discovery, monitor, "127.0.0.1:2");

        Assert.Equal(
            warnings,
            (await WarningsAsync()).Count(text => text.StartsWith("Multicast discovery is enabled, but", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("127.0.0.1:1", 1)]
    [InlineData("192.0.2.5:1", 0)]
    public async Task A_loopback_node_warns_when_a_seed_resolves_to_another_machine(string self, int warnings)
    {
        var seeds = new SeedAliases(["seed:1"], self, countMax: 10);
        var resolver = new SeedResolver(
            seeds,
            Dns.GetHostAddressesAsync,
            Sys.Log.AsLogger(),
            self,
            System.Net.Sockets.AddressFamily.InterNetwork
        );

        resolver.OnResolved(new SeedResolver.Resolved("seed:1", [IPAddress.Loopback]));
        resolver.OnResolved(new SeedResolver.Resolved("seed:1", [IPAddress.Loopback, IPAddress.Parse("192.0.2.4")]));

        Assert.Equal(
            warnings,
            (await WarningsAsync()).Count(text => text.StartsWith("Discovered a node at 192.0.2.4, but", StringComparison.Ordinal))
        );
    }

    private static async Task FindAsync(ScriptedDiscovery discovery, TestProbe monitor, params string[] addresses)
    {
        await ScriptedDiscovery.AnswerAsync(await discovery.NextPollAsync(), DiscoveryResult.Of([.. addresses]));
        await monitor.ExpectMsgAsync<Discovered>(Expect.WaitTimeout);
    }

    private TestProbe Start(string self, ScriptedDiscovery discovery)
    {
        var monitor = CreateTestProbe();
        ScriptedDiscovery.StartActor(monitor, self, discovery);
        return monitor;
    }

    /// <summary>Returns all warnings that were logged before this call.</summary>
    private async Task<List<string>> WarningsAsync()
    {
        Sys.EventStream.Publish(new Warning(null, nameof(LoopbackWarningTests), GetType(), EndMarker));
        List<string> logged = [];
        while ($"{(await _log.ExpectMsgAsync<Warning>(Expect.WaitTimeout)).Message}" is var text && text != EndMarker)
        {
            logged.Add(text);
        }

        return logged;
    }
}
