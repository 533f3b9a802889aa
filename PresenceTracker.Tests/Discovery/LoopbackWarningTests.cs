using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Discovery;

/// <summary>What the log says where nodes of other machines are looked for, and none of them can reach this one.</summary>
public sealed class LoopbackWarningTests : TestKit
{
    private const string End = "all has been said";

    private static readonly Config Quiet = ConfigurationFactory.ParseString(
        """
        akka.loglevel = WARNING
        akka.stdout-loglevel = OFF
        akka.loggers = ["PresenceTracker.Tests.Surface.SilentLogger, PresenceTracker.Tests"]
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
    public async Task A_node_that_calls_itself_by_a_loopback_address_warns_once_when_it_finds_another_machine(
        string self,
        string found,
        bool warns
    )
    {
        var discovery = new ScriptedDiscovery();
        var monitor = Start(self, discovery);

        await FindAsync(discovery, monitor, found);
        discovery.Changed();
        await FindAsync(discovery, monitor, found, $"{found}0");

        var said = await WarningsAsync();
        if (warns)
        {
            Assert.Contains(
                $"Discovered a node at {found}, but no other machine can reach this node, because it advertises {self}",
                Assert.Single(said),
                StringComparison.Ordinal
            );
        }
        else
        {
            Assert.Empty(said);
        }
    }

    [Theory]
    [InlineData("127.0.0.1:1", 1)]
    [InlineData("192.0.2.5:1", 0)]
    public async Task With_multicast_it_warns_at_the_start_because_it_will_hear_of_no_other_machine(string self, int warnings)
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
    public async Task It_warns_too_when_the_name_of_a_seed_leads_to_another_machine(string self, int warnings)
    {
        var seeds = new SeedAliases(["seed:1"], self, countMax: 10);
        var lookUps = new SeedResolver(
            seeds,
            Dns.GetHostAddressesAsync,
            Sys.Log.AsLogger(),
            self,
            System.Net.Sockets.AddressFamily.InterNetwork
        );

        lookUps.OnResolved(new SeedResolver.Resolved("seed:1", [IPAddress.Loopback]));
        lookUps.OnResolved(new SeedResolver.Resolved("seed:1", [IPAddress.Loopback, IPAddress.Parse("192.0.2.4")]));

        Assert.Equal(
            warnings,
            (await WarningsAsync()).Count(text => text.StartsWith("Discovered a node at 192.0.2.4, but", StringComparison.Ordinal))
        );
    }

    private static async Task FindAsync(ScriptedDiscovery discovery, TestProbe monitor, params string[] addresses)
    {
        await ScriptedDiscovery.AnswerAsync(await discovery.NextLookAsync(), DiscoveryResult.Of([.. addresses]));
        await monitor.ExpectMsgAsync<Discovered>(Expect.WaitTimeout);
    }

    private TestProbe Start(string self, ScriptedDiscovery discovery)
    {
        var monitor = CreateTestProbe();
        ScriptedDiscovery.StartActor(monitor, self, discovery);
        return monitor;
    }

    /// <summary>All that were logged before this call.</summary>
    private async Task<List<string>> WarningsAsync()
    {
        Sys.EventStream.Publish(new Warning(null, nameof(LoopbackWarningTests), GetType(), End));
        List<string> said = [];
        while ($"{(await _log.ExpectMsgAsync<Warning>(Expect.WaitTimeout)).Message}" is var text && text != End)
        {
            said.Add(text);
        }

        return said;
    }
}
