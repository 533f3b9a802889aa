using Akka.Configuration.Hocon;
using Akka.Remote;

namespace PresenceTracker.Tests.Library.Configuration;

public sealed class PresenceConfigTests : IDisposable
{
    private const string Quiet = "akka { stdout-loglevel = OFF, loggers = [] }";

    private readonly ActorSystem _defaults = ActorSystem.Create(
        "defaults",
        ConfigurationFactory.ParseString(
            Quiet
                + """
                 akka { actor.provider = remote, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
                """
        )
    );

    private readonly ActorSystem _ours = ActorSystem.Create("ours", NodeConfig());

    public static TheoryData<RemotingAddress, string> BadAddresses =>
        new()
        {
            { new RemotingAddress("", 1), "hostname =" },
            { new RemotingAddress("a b", 1), "hostname = a b" },
            { new RemotingAddress("\" port = 1", 1), "hostname = \" port = 1" },
            { new RemotingAddress("0.0.0.0", 1), "public-hostname = 0.0.0.0" },
            { new RemotingAddress("[::]", 1), "public-hostname = [::]" },
            {
                new RemotingAddress("0.0.0.0", 1) { PublicHost = "a/b" },
                "public-hostname = a/b"
            },
            { new RemotingAddress(new string('h', 250), 1), "public-hostname = hhh" },
            { new RemotingAddress("a", -1), "port = -1" },
            { new RemotingAddress("a", 65_536), "port = 65536" },
            {
                new RemotingAddress("a", 1) { PublicPort = 65_536 },
                "public-port = 65536"
            },
        };

    public void Dispose()
    {
        _ours.Dispose();
        _defaults.Dispose();
    }

    [Fact]
    public void Every_Akka_setting_that_we_override_exists()
    {
        var akka = _defaults.Settings.Config;
        Assert.All(KeysOf(NodeConfig()).Where(key => key.StartsWith("akka.", StringComparison.Ordinal)), key =>
            Assert.True(akka.HasPath(key), key)
        );
        Assert.All(RemotingSetting.All, setting => Assert.True(akka.HasPath(setting.Key), setting.Key));
    }

    [Fact]
    public void Akka_Remote_parses_our_settings_as_intended()
    {
        var remote = new RemoteSettings(_ours.Settings.Config);
        Assert.Equal(TimeSpan.FromMilliseconds(200), remote.RetryGateClosedFor);
        Assert.Equal(TimeSpan.FromDays(3650), remote.QuarantineSilentSystemTimeout);
        Assert.True(remote.UntrustedMode);
        Assert.Equal("OFF", remote.RemoteLifecycleEventsLogLevel, ignoreCase: true);

        var config = _ours.Settings.Config;
        Assert.Equal(TimeSpan.FromSeconds(2), config.GetTimeSpan("akka.remote.dot-netty.tcp.connection-timeout"));
        var detector = new DeadlineFailureDetector(config.GetConfig("akka.remote.transport-failure-detector"), _ours.EventStream);
        Assert.True(detector.IsAvailable);
        Assert.Equal(80_000, config.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size"));
    }

    [Fact]
    public void Akka_defaults_that_differ_from_our_recommendations_are_listed_with_their_effects()
    {
        // Akka.Remote's default is "off-for-windows".
        string[] reuseAddress = OperatingSystem.IsWindows() ? [] : ["akka.remote.dot-netty.tcp.tcp-reuse-addr"];
        var differences = PresenceConfig.DifferencesFrom(_defaults.Settings.Config);

        Assert.Equal(
            [
                "akka.remote.retry-gate-closed-for",
                "akka.remote.quarantine-after-silence",
                .. reuseAddress,
                "akka.remote.default-remote-dispatcher.executor",
            ],
            differences.Select(difference => difference.Key)
        );
        Assert.Contains(
            "akka.remote.retry-gate-closed-for is 5 s instead of 200ms: after a refused connection, messages to that node are "
                + "dropped for this"
                + " long, which delays recovery from a network partition",
            differences.Select(difference => difference.ToString())
        );
    }

    [Fact]
    public void Recommended_or_better_values_cause_no_differences()
    {
        Assert.Empty(PresenceConfig.DifferencesFrom(_ours.Settings.Config));
        var better = ConfigurationFactory.ParseString(
            """
            akka.remote {
              retry-gate-closed-for = 50 ms
              quarantine-after-silence = 9999 d
              dot-netty.tcp.maximum-frame-size = 1 MiB
              transport-failure-detector.heartbeat-interval = 500 ms
            }
            """
        );
        Assert.Empty(PresenceConfig.DifferencesFrom(better.WithFallback(_ours.Settings.Config)));
    }

    [Fact]
    public void Only_our_own_actor_systems_reject_system_messages()
    {
        Assert.True(PresenceConfig.RefusesSystemMessages(_ours.Settings.Config));
        Assert.False(PresenceConfig.RefusesSystemMessages(_defaults.Settings.Config));
    }

    // Akka.Cluster cannot work without actor selections and system messages.
    [Fact]
    public void Akka_Cluster_keeps_its_serializers_while_the_unsafe_ones_stay_disabled()
    {
        var file = ConfigurationFactory.ParseString(File.ReadAllText(Path.Combine(Repository.Root, "config", "cluster.conf")));
        var config = PresenceConfig.ForNewSystem(new RemotingAddress("127.0.0.1", 1), file);

        Assert.True(PresenceSettings.From(config).IsInAkkaCluster);
        Assert.False(PresenceConfig.RefusesSystemMessages(config));
        Assert.All(new[] { "akka-containers", "akka-misc", "akka-system-msg" }, name =>
            Assert.False(config.HasPath($"akka.actor.serializers.{name}"))
        );
        Assert.False(config.HasPath("akka.remote.untrusted-mode"));
        Assert.False(config.HasPath("akka.remote.transport-failure-detector"));
        Assert.False(config.HasPath("akka.remote.dot-netty.tcp.connection-timeout"));
        Assert.All(new[] { "json", "proto", "daemon-create" }, name =>
            Assert.Equal(HoconTypeNames.RefusingSerializer, config.GetString($"akka.actor.serializers.{name}"))
        );
    }

    [Fact]
    public void User_settings_override_ours()
    {
        var own = ConfigurationFactory.ParseString("presence.shards = 3, akka { loglevel = DEBUG, remote.retry-gate-closed-for = 1 s }");
        var config = PresenceConfig.ForNewSystem(new RemotingAddress("127.0.0.1", 1), own);

        Assert.Equal(3, PresenceSettings.From(config).ShardCount);
        Assert.Equal("DEBUG", config.GetString("akka.loglevel"));
        Assert.Equal("akka.remote.retry-gate-closed-for", Assert.Single(PresenceConfig.DifferencesFrom(config)).Key);
    }

    [Fact]
    public void The_bind_address_and_the_advertised_address_can_differ()
    {
        var address = new RemotingAddress("0.0.0.0", 4053) { PublicHost = "node-1.example", PublicPort = 14_053 };
        var tcp = PresenceConfig.ForNewSystem(address, "presence.token = \"sixteen bytes or more\"").GetConfig("akka.remote.dot-netty.tcp");

        Assert.Equal("0.0.0.0", tcp.GetString("hostname"));
        Assert.Equal(4053, tcp.GetInt("port"));
        Assert.Equal("node-1.example", tcp.GetString("public-hostname"));
        Assert.Equal(14_053, tcp.GetInt("public-port"));
    }

    [Fact]
    public void An_address_beyond_loopback_needs_a_token()
    {
        var refusal = Assert.Throws<PresenceConfigurationException>(() => PresenceConfig.ForNewSystem(new("10.0.0.5", 4053)));

        Assert.Equal("presence.token", Assert.Single(refusal.Faults).Key);
    }

    [Fact]
    public void A_node_on_any_free_port_advertises_the_one_it_got()
    {
        var address = ((ExtendedActorSystem)_ours).Provider.DefaultAddress;
        Assert.Equal("127.0.0.1", address.Host);
        Assert.InRange(address.Port ?? 0, 1, 65_535);
    }

    [Theory]
    [MemberData(nameof(BadAddresses))]
    public void An_invalid_address_is_reported_with_its_key(RemotingAddress address, string fault)
    {
        var refusal = Assert.Throws<PresenceConfigurationException>(() => PresenceConfig.ForNewSystem(address));
        Assert.Contains(refusal.Faults, found =>
            found.ToString().StartsWith($"akka.remote.dot-netty.tcp.{fault}", StringComparison.Ordinal)
        );
    }

    private static Config NodeConfig() =>
        PresenceConfig.ForNewSystem(new RemotingAddress("127.0.0.1", 0), ConfigurationFactory.ParseString(Quiet));

    private static IEnumerable<string> KeysOf(Config config) => KeysOf(config.Root, "");

    private static IEnumerable<string> KeysOf(HoconValue value, string path) =>
        value.IsObject()
            ? value.GetObject().Items.SelectMany(item => KeysOf(item.Value, path.Length == 0 ? item.Key : $"{path}.{item.Key}"))
            : [path];
}
