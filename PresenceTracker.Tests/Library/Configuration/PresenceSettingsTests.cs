using PresenceTracker.Actors;

namespace PresenceTracker.Tests.Library.Configuration;

public sealed class PresenceSettingsTests
{
    private const string GossipIntervals = "a duration from 10 ms to 1 min, such as 500 ms, 30 s, 5 m or 00:00:30";

    private const string ProbeTimeouts = "a duration from 10 ms to 900 ms, such as 500 ms, 30 s, 5 m or 00:00:30, or preset";

    private const string Groups = "an IPv4 address from 224.0.0.0 to 239.255.255.255 with a port from 1 to 65535";

    private const string RequiresCluster = "no value, unless akka.actor.provider is cluster and presence.membership.kind is not own";

    private static PresenceSettings Read(string hocon) => PresenceSettings.From(ConfigurationFactory.ParseString(hocon));

    private static IEnumerable<string> FaultsOf(string hocon) =>
        Assert.Throws<PresenceConfigurationException>(() => Read(hocon)).Faults.Select(fault => fault.ToString());

    /// <summary>Each row has a property, its default, the HOCON under <c>presence</c> that sets it, and the resulting value.</summary>
    public static TheoryData<string, string, string, string> Properties =>
        new()
        {
            { nameof(PresenceSettings.ClusterName), "presence", "cluster-name = \"Räume\"", "Räume" },
            { nameof(PresenceSettings.Token), "", "token = \"a secret, sixteen bytes and more\"", "(hidden)" },
            { nameof(PresenceSettings.TlsCertificate), "", "tls { certificate = /c, key = /k, authority = /a }", "/c" },
            { nameof(PresenceSettings.TlsKey), "", "tls { certificate = /c, key = /k, authority = /a }", "/k" },
            { nameof(PresenceSettings.TlsAuthority), "", "tls { certificate = /c, key = /k, authority = /a }", "/a" },
            {
                nameof(PresenceSettings.Seeds),
                "",
                "seeds = [\"a.example:4053\", \"127.0.0.1:4054\", \"[::1]:4055\"]",
                "a.example:4053 127.0.0.1:4054 [::1]:4055"
            },
            {
                nameof(PresenceSettings.DiscoveryDns),
                "",
                "discovery.dns = [\"presence.example:4053\", \"_node._tcp.presence.example\"]",
                "presence.example:4053 _node._tcp.presence.example"
            },
            { nameof(PresenceSettings.DiscoveryFile), "", "discovery.file = \"/etc/presence/nodes\"", "/etc/presence/nodes" },
            { nameof(PresenceSettings.WaitForPeers), "True", "wait-for-peers = off", "False" },
            { nameof(PresenceSettings.AllowNodesWithoutToken), "False", "allow-nodes-without-token = on", "True" },
            { nameof(PresenceSettings.AllowBansWithoutStore), "False", "allow-bans-without-store = on", "True" },
            { nameof(PresenceSettings.DiscoveryMulticast), "False", "discovery.multicast = on", "True" },
            {
                nameof(PresenceSettings.DiscoveryMulticastGroup),
                "239.255.40.53:4053",
                "discovery.multicast-group = \"224.1.2.3:4\"",
                "224.1.2.3:4"
            },
            { nameof(PresenceSettings.DiscoveryServiceName), "", "discovery.akka.service-name = chat", "chat" },
            { nameof(PresenceSettings.DiscoveryPortName), "", "discovery.akka { service-name = chat, port-name = remoting }", "remoting" },
            { nameof(PresenceSettings.DiscoveryPort), "0", "discovery.akka { service-name = chat, port = 5 }", "5" },
            { nameof(PresenceSettings.DiscoveryInterval), "00:00:05", "discovery.interval = 1 s", "00:00:01" },
            { nameof(PresenceSettings.ShardCount), "8", "shards = 256", "256" },
            { nameof(PresenceSettings.FlushWindow), "00:00:00.0050000", "flush-window = 0 ms", "00:00:00" },
            { nameof(PresenceSettings.RemovedAfter), "00:20:00", "removed-after = 10 s", "00:00:10" },
            { nameof(PresenceSettings.LeaveGrace), "00:00:03", "leave-grace = 0 s", "00:00:00" },
            { nameof(PresenceSettings.SubscriberQueue), "10000", "subscriber-queue = 1", "1" },
            { nameof(PresenceSettings.OperationLogBytesMax), "1048576", "operation-log-size = 64 KiB", "65536" },
            { nameof(PresenceSettings.MembershipKind), "auto", "membership.kind = own", "own" },
            { nameof(PresenceSettings.MembershipPreset), "lan", "membership.preset = wan", "wan" },
            {
                nameof(PresenceSettings.ProtocolPeriod),
                "00:00:01",
                "membership { preset = wan, protocol-period = 250 ms, probe-timeout = 225 ms }",
                "00:00:00.2500000"
            },
            {
                nameof(PresenceSettings.ProbeTimeout),
                "00:00:00.5000000",
                "membership { preset = wan, protocol-period = 250 ms, probe-timeout = 225 ms }",
                "00:00:00.2250000"
            },
            { nameof(PresenceSettings.IndirectProbes), "3", "membership { preset = wan, indirect-probes = 0 }", "0" },
            { nameof(PresenceSettings.SuspicionAlpha), "4", "membership { preset = wan, suspicion-alpha = 1 }", "1" },
            { nameof(PresenceSettings.SuspicionBeta), "6", "membership { preset = wan, suspicion-beta = 2 }", "2" },
            { nameof(PresenceSettings.TransmitMultiplier), "4", "membership { preset = wan, transmit-multiplier = 3 }", "3" },
            { nameof(PresenceSettings.LocalHealthMax), "8", "membership { preset = wan, local-health-max = 5 }", "5" },
            {
                nameof(PresenceSettings.ClusterRole),
                "",
                "cluster.role = chat, akka.actor.provider = cluster, akka.cluster.roles = [chat]",
                "chat"
            },
            {
                nameof(PresenceSettings.ClusterGateway),
                "False",
                "cluster.gateway = on, akka.actor.provider = cluster, akka.cluster.roles = [chat]",
                "True"
            },
            {
                nameof(PresenceSettings.ClusterGatewayRequiresToken),
                "False",
                "token = sixteen-bytes-and-more\npresence.cluster "
                    + "{ gateway = on, gateway-requires-token = on }\nakka.actor.provider = cluster",
                "True"
            },
            {
                nameof(PresenceSettings.ClusterDiffs),
                "False",
                "cluster.diffs = on, akka.actor.provider = cluster, akka.cluster.roles = [chat]",
                "True"
            },
            { nameof(PresenceSettings.GossipInterval), "00:00:00.2000000", "gossip.interval = 10 s", "00:00:10" },
            { nameof(PresenceSettings.GossipFanOut), "2", "gossip.fan-out = 3", "3" },
            { nameof(PresenceSettings.PushEnabled), "True", "gossip.push-enabled = off", "False" },
            { nameof(PresenceSettings.FullMeshLimit), "50", "overlay.full-mesh-limit = 7", "7" },
            { nameof(PresenceSettings.TopicBytesMax), "512", "limits.topic = 100 b", "100" },
            { nameof(PresenceSettings.KeyBytesMax), "256", "limits.key = 1 b", "1" },
            { nameof(PresenceSettings.OwnerBytesMax), "256", "limits.owner = 16 b", "16" },
            { nameof(PresenceSettings.MetaBytesMax), "4096", "limits.meta = 2 b", "2" },
            { nameof(PresenceSettings.PresencesMax), "0", "limits.presences = 9", "9" },
            { nameof(PresenceSettings.LastSeenRetention), "", "last-seen-retention = 30 d", "30.00:00:00" },
            { nameof(PresenceSettings.BansBytesMax), "33554432", "limits.bans-size = 16 KiB", "16384" },
            { nameof(PresenceSettings.RoomsBytesMax), "67108864", "limits.rooms-size = 16 KiB", "16384" },
            { nameof(PresenceSettings.MessageBytesMax), "1048576", "messages.size = 2 KB", "2000" },
            { nameof(PresenceSettings.MessageSubscriberQueueBytesMax), "4194304", "messages.subscriber-queue = 3 KiB", "3072" },
            { nameof(PresenceSettings.MessageSendQueueBytesMax), "67108864", "messages.send-queue = 8 MiB", "8388608" },
            { nameof(PresenceSettings.LeaseHandover), "True", "lease-handover = off", "False" },
            { nameof(PresenceSettings.LeaseHandoverTimeout), "00:00:08", "lease-handover-timeout = 1 m", "00:01:00" },
            { nameof(PresenceSettings.OverloadProtection), "True", "overload-protection = off", "False" },
        };

    [Theory]
    [MemberData(nameof(Properties))]
    public void Each_setting_has_its_default_and_can_be_overridden(string property, string byDefault, string line, string set)
    {
        Assert.Equal((byDefault, set), (ValueIn(""), ValueIn($"presence.{line}")));

        string ValueIn(string hocon) =>
            typeof(PresenceSettings).GetProperty(property)!.GetValue(Read(hocon)) switch
            {
                ImmutableArray<string> addresses => string.Join(' ', addresses),
                var value => $"{value}",
            };
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("presence.flush-window = Auto", true)]
    [InlineData("presence.flush-window = 5 ms", false)]
    public void The_flush_window_adapts_unless_a_duration_is_set(string hocon, bool adapts)
    {
        var options = ShardActor.OptionsOf(Read(hocon));

        Assert.Equal((TimeSpan.FromMilliseconds(5), adapts), (options.FlushWindow, options.DeltasPerSecondMax is not null));
    }

    [Fact]
    public void The_property_table_covers_every_setting() =>
        Assert.Equal(
            typeof(PresenceSettings).GetProperties().Select(property => property.Name).Order(),
            Properties.Select(row => (string)row[0]).Order()
        );

    [Theory]
    [InlineData("shards = 0", "presence.shards = 0: expected a whole number from 1 to 256")]
    [InlineData(
        "flush-window = 2 s",
        "presence.flush-window = 2 s: expected a duration from 0 ms to 1 s, such as 500 ms, 30 s, 5 m or 00:00:30, or auto"
    )]
    [InlineData("shards = 257", "presence.shards = 257: expected a whole number from 1 to 256")]
    [InlineData("shards = eight", "presence.shards = eight: expected a whole number from 1 to 256")]
    [InlineData("shards = 99999999999999999999", "presence.shards = 99999999999999999999: expected a whole number from 1 to 256")]
    [InlineData("cluster-name = \"\"", "presence.cluster-name = : expected text of 1 to 255 bytes of UTF-8")]
    [InlineData("gossip.interval = 200", "presence.gossip.interval = 200: expected " + GossipIntervals)]
    [InlineData("gossip.interval = soon", "presence.gossip.interval = soon: expected " + GossipIntervals)]
    [InlineData("gossip.interval = infinite", "presence.gossip.interval = infinite: expected " + GossipIntervals)]
    [InlineData("gossip.interval = -1 s", "presence.gossip.interval = -1 s: expected " + GossipIntervals)]
    [InlineData("gossip.push-enabled = maybe", "presence.gossip.push-enabled = maybe: expected on or off, true or false")]
    [InlineData("limits.topic = 513 b", "presence.limits.topic = 513 b: expected 1 b to 512 b, such as 512 b or 4 KiB")]
    [InlineData("limits.meta = a lot", "presence.limits.meta = a lot: expected 2 b to 4096 b, such as 512 b or 4 KiB")]
    [InlineData("membership.preset = metro", "presence.membership.preset = metro: expected lan, local, wan")]
    [InlineData("membership.kind = raft", "presence.membership.kind = raft: expected auto, own, akka-cluster")]
    [InlineData(
        "membership.kind = akka-cluster",
        "presence.membership.kind = akka-cluster: expected auto or own, unless akka.actor.provider is cluster"
    )]
    [InlineData("cluster.role = chat", "presence.cluster.role = chat: expected " + RequiresCluster)]
    [InlineData("cluster.gateway = on", "presence.cluster.gateway = on: expected " + RequiresCluster)]
    [InlineData("cluster.diffs = on", "presence.cluster.diffs = on: expected " + RequiresCluster)]
    [InlineData(
        "membership.suspicion-alpha = 0",
        "presence.membership.suspicion-alpha = 0: expected a whole number from 1 to 100 or preset"
    )]
    [InlineData("membership.probe-timeout = 1 s", "presence.membership.probe-timeout = 1 s: expected " + ProbeTimeouts)]
    [InlineData(
        "membership.protocol-period = 200 ms",
        "presence.membership.probe-timeout = 500 ms: expected a duration from 10 ms to 180 ms, such as 500 ms, 30 s, 5 m or "
            + "00:00:30, or preset"
    )]
    [InlineData("token = \"too short\"", "presence.token = (hidden): expected no value, or text of 16 to 255 bytes of UTF-8")]
    [InlineData("token = \" \"", "presence.token = (hidden): expected no value, or text of 16 to 255 bytes of UTF-8")]
    [InlineData(
        "token = [\"a secret, sixteen bytes and more\"]",
        "presence.token = (hidden): expected no value, or text of 16 to 255 bytes of UTF-8"
    )]
    [InlineData(
        "discovery.dns = [\"presence.example\"]",
        "presence.discovery.dns = presence.example: expected a list of at most 16 addresses, each "
            + NodeAddress.Form
            + ", or _service._proto.name"
    )]
    [InlineData(
        @"discovery.file = ""C:\temp\nodes""",
        @"presence.discovery.file = C:\u0009emp\u000aodes: expected a file path without control characters; write a backslash as \\ or /"
    )]
    [InlineData("discovery.file = nodes", "presence.discovery.file = nodes: expected no value, or an absolute file path")]
    [InlineData("discovery.file = /etc/", "presence.discovery.file = /etc/: expected no value, or an absolute file path")]
    [InlineData("discovery.multicast-group = \"10.0.0.1:4053\"", "presence.discovery.multicast-group = 10.0.0.1:4053: expected " + Groups)]
    [InlineData("discovery.multicast-group = \"239.0.0.1\"", "presence.discovery.multicast-group = 239.0.0.1: expected " + Groups)]
    [InlineData(
        "discovery.multicast-group = \"[ff02::1]:4053\"",
        "presence.discovery.multicast-group = [ff02::1]:4053: expected " + Groups
    )]
    [InlineData("shards = null", "presence.shards = null: expected a whole number from 1 to 256")]
    [InlineData("limits.topic = \"\"", "presence.limits.topic = : expected 1 b to 512 b, such as 512 b or 4 KiB")]
    public void An_invalid_setting_is_reported_with_its_value_and_the_allowed_values(string line, string fault) =>
        Assert.Equal([fault], FaultsOf("presence { " + line + " }"));

    [Theory]
    [InlineData("cluster", "auto")]
    [InlineData("cluster", "akka-cluster")]
    [InlineData("\"Akka.Cluster.ClusterActorRefProvider, Akka.Cluster\"", "auto")]
    public void Akka_Cluster_accepts_cluster_settings_and_rejects_seeds_and_discovery(string provider, string kind)
    {
        var hocon = $"akka.actor.provider = {provider}, presence.membership.kind = {kind}\n";

        var settings = Read(hocon + "presence.cluster { role = chat, gateway = on, diffs = on }\nakka.cluster.roles = [web, chat]");

        Assert.Equal(("chat", true, true), (settings.ClusterRole, settings.ClusterGateway, settings.ClusterDiffs));
        Assert.All(new[] { "seeds = [\"a:1\"]", "discovery.dns = [\"a:1\"]", "discovery.file = /a", "discovery.multicast = on" }, line =>
            Assert.Contains("Akka.Cluster provides the peers", Assert.Single(FaultsOf($"{hocon}presence.{line}")), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void All_invalid_Akka_Cluster_seed_nodes_are_reported() =>
        Assert.Equal(
            ["10.0.0.4:4053", "akka.tcp://presence@a b:1", "akka.tcp://presence@a"],
            FaultsOf(
                    """
                    akka.actor.provider = cluster
                    akka.cluster.seed-nodes = ["10.0.0.4:4053", "akka.tcp://presence@a b:1", "akka.tcp://presence@a", "akka.tcp://presence@a:1", "akka.tcp://presence@[::1]:1"]
                    """
                )
                .Select(fault =>
                    fault[
                        "akka.cluster.seed-nodes = ".Length..fault.IndexOf(
                            ": expected akka.tcp://SYSTEM@HOST:PORT",
                            StringComparison.Ordinal
                        )
                    ]
                )
        );

    /// <summary>Seeds must match the advertised form, so that a node can recognize itself and the seeds that responded.</summary>
    [Fact]
    public async Task Uppercase_seeds_are_normalized_to_the_advertised_address()
    {
        var port = FreePorts.Take();
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = port,
                NodePublicHost = "LOCALHOST",
                Seeds = { $"LOCALHOST:{port}" },
                Hocon = "akka.loglevel = OFF",
            }
        );

        Assert.Equal([node.Tracker.Self.Address], node.Tracker.Settings.Seeds.AsEnumerable());
    }

    [Fact]
    public void A_DNS_name_can_have_a_trailing_dot() =>
        Assert.Equal(["nodes.example.:4053"], Read("presence.discovery.dns = [\"nodes.example.:4053\"]").DiscoveryDns.AsEnumerable());

    /// <summary>HOCON treats single quotes as ordinary characters.</summary>
    [Fact]
    public void Single_quotes_are_stripped_unless_they_can_be_part_of_the_value()
    {
        var settings = Read(
            """
            presence { leave-grace = '5 s', shards = '16', limits.meta = '2 KiB', membership.preset = 'wan', seeds = "'a:1', 'b:2'", cluster-name = 'tis, token = 'a secret of 16 bytes' }
            presence.discovery { multicast = 'on', file = '/etc/nodes', dns = ["'a:1'"], multicast-group = "'239.0.0.1:5'" }
            """
        );

        Assert.Equal(
            (TimeSpan.FromSeconds(5), 16, 2048, "wan", "a:1 b:2", true, "/etc/nodes", "a:1", "239.0.0.1:5"),
            (
                settings.LeaveGrace,
                settings.ShardCount,
                settings.MetaBytesMax,
                settings.MembershipPreset,
                string.Join(' ', settings.Seeds),
                settings.DiscoveryMulticast,
                settings.DiscoveryFile,
                string.Join(' ', settings.DiscoveryDns),
                $"{settings.DiscoveryMulticastGroup}"
            )
        );

        // Single quotes are part of the value in HOCON, and all nodes must agree on the cluster name.
        Assert.Equal("'tis", settings.ClusterName);
        Assert.Equal("'tis", Read("presence.cluster-name = 'tis // note: it's ours").ClusterName);
        Assert.Equal("'chat'", Read("presence.cluster-name = 'chat'").ClusterName);
        Assert.Equal(["presence.shards = '0': expected a whole number from 1 to 256"], FaultsOf("presence.shards = '0'"));
    }

    [Fact]
    public void An_empty_token_followed_by_a_comment_is_not_set() => Assert.Null(Read("presence.token = \"\" # none").Token);

    [Fact]
    public void An_invalid_TLS_switch_is_reported_with_the_other_errors() =>
        Assert.Equal(
            [
                "presence.shards = 0: expected a whole number from 1 to 256",
                "akka.remote.dot-netty.tcp.enable-ssl = maybe: expected on or off",
            ],
            FaultsOf("presence.shards = 0\nakka.remote.dot-netty.tcp.enable-ssl = maybe")
        );

    [Fact]
    public void A_role_that_the_node_lacks_is_reported() =>
        Assert.Equal(
            ["presence.cluster.role = chat: expected no value, or one of akka.cluster.roles of this node"],
            FaultsOf("akka.actor.provider = cluster, akka.cluster.roles = [web], presence.cluster.role = chat")
        );

    [Theory]
    [InlineData("presence.tls { certificate = /c, key = /k, authority = /a }")]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl = on")]
    public void With_TLS_the_Akka_Cluster_seed_nodes_must_use_the_ssl_scheme(string tls)
    {
        var hocon = $"akka.actor.provider = cluster\n{tls}\nakka.cluster.seed-nodes = ";

        Assert.Equal(
            ["akka.cluster.seed-nodes = akka.tcp://presence@a:1: expected akka.ssl.tcp://SYSTEM@HOST:PORT, because the nodes speak TLS"],
            FaultsOf(hocon + "[\"akka.tcp://presence@a:1\", \"akka.ssl.tcp://presence@b:1\"]")
        );
    }

    [Fact]
    public void Own_membership_in_an_Akka_Cluster_accepts_seeds_and_rejects_the_gateway()
    {
        const string hocon = "akka.actor.provider = cluster, presence.membership.kind = own\n";

        Assert.Equal(["a:1"], Read(hocon + "presence.seeds = [\"a:1\"]").Seeds.ToArray());
        Assert.Equal([$"presence.cluster.gateway = on: expected {RequiresCluster}"], FaultsOf(hocon + "presence.cluster.gateway = on"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a")]
    [InlineData("a:")]
    [InlineData(":1")]
    [InlineData("a:0")]
    [InlineData("a:65536")]
    [InlineData("a:+1")]
    [InlineData("a b:1")]
    [InlineData("a/b:1")]
    [InlineData("user@a:1")]
    [InlineData("akka.tcp://system@a:1")]
    public void An_invalid_seed_is_reported(string seed) =>
        Assert.StartsWith(
            $"presence.seeds = {seed}: ",
            Assert.Single(FaultsOf($"presence.seeds = [\"good:1\", \"{seed}\"]")),
            StringComparison.Ordinal
        );

    [Fact]
    public void All_errors_are_reported_together() =>
        Assert.Equal(
            [
                "presence.tokn",
                "presence.tls",
                "presence.overlay.limit",
                "presence.seeds",
                "presence.shards",
                "presence.membership.protocol-period",
                "presence.limits.key",
            ],
            Assert
                .Throws<PresenceConfigurationException>(() =>
                    Read(
                        """
                        presence { limits.key = 300 b, membership.protocol-period = 1 ms, shards = -1, seeds = ["nowhere"] }
                        presence { tls = on, tokn = "a secret, sixteen bytes and more", overlay.limit = 8 }
                        """
                    )
                )
                .Faults.Select(fault => fault.Key)
        );
}
