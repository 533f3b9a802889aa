using System.Net;
using Akka.Configuration;
using PresenceTracker.Load;
using static System.TimeSpan;

namespace PresenceTracker.Configuration;

/// <summary>
/// The validated settings of a node. Immutable and thread-safe. See <c>reference.conf</c> for the key and the effects of each setting.
/// </summary>
internal sealed partial class PresenceSettings
{
    // Leaves part of the protocol period for the indirect probes.
    private const double ProbeShareMax = 0.9;

    private const int DiscoveryNamesMax = 16;

    // Akka.Discovery defines no limit. We assume that no plugin uses longer names.
    private const int ServiceNameBytesMax = 255;

    private static readonly TimeSpan BulkFlushWindow = FromMilliseconds(5);

    private PresenceSettings(SettingsReader reader)
    {
        ClusterName = reader.Text("cluster-name", 1, WireLimits.ClusterNameBytesMax);
        Token = reader.Token("token", "previous-token");
        AllowNodesWithoutToken = reader.Flag("allow-nodes-without-token");
        Seeds = reader.Addresses("seeds", WireLimits.NodesMax, NodeAddress.Form, address => NodeAddress.IsValid(address));
        WaitForPeers = reader.Flag("wait-for-peers");
        TlsCertificate = reader.AbsolutePath("tls.certificate");
        TlsKey = reader.AbsolutePath("tls.key");
        TlsAuthority = reader.AbsolutePath("tls.authority");
        reader.AllOrNone("tls.certificate", "tls.key", "tls.authority");
        DiscoveryDns = reader.Addresses("discovery.dns", DiscoveryNamesMax, $"{NodeAddress.Form}, or _service._proto.name", name =>
            NodeAddress.IsValid(name) || SrvName.IsValid(name)
        );
        DiscoveryFile = reader.AbsolutePath("discovery.file");
        DiscoveryMulticast = reader.Flag("discovery.multicast");
        DiscoveryMulticastGroup = reader.MulticastGroup("discovery.multicast-group");
        DiscoveryServiceName = reader.Text("discovery.akka.service-name", 0, ServiceNameBytesMax);
        DiscoveryPortName = reader.Text("discovery.akka.port-name", 0, ServiceNameBytesMax);
        DiscoveryPort = reader.Integer("discovery.akka.port", 0, ushort.MaxValue);
        reader.OnlyWith("discovery.akka.service-name", "discovery.akka.port-name", "discovery.akka.port");
        DiscoveryInterval = reader.Duration("discovery.interval", FromSeconds(1), FromMinutes(1));
        ShardCount = reader.Integer("shards", 1, WireLimits.ShardsMax);
        FixedFlushWindow = reader.DurationOrAuto("flush-window", TimeSpan.Zero, FromSeconds(1));
        RemovedAfter = reader.Duration("removed-after", FromSeconds(1), FromDays(30));
        LeaveGrace = reader.Duration("leave-grace", TimeSpan.Zero, WireLimits.LeaveGraceMax);
        LastSeenRetention = reader.DurationOrAuto("last-seen-retention", FromDays(1), FromDays(36_500));
        AllowBansWithoutStore = reader.Flag("allow-bans-without-store");
        SubscriberQueue = reader.Integer("subscriber-queue", 1, 1_000_000);
        LeaseHandover = reader.Flag("lease-handover");
        LeaseHandoverTimeout = reader.Duration("lease-handover-timeout", FromSeconds(1), FromMinutes(10));
        OverloadProtection = reader.Flag("overload-protection");
        OperationLogBytesMax = reader.Bytes("operation-log-size", 4 * 1024, 1024 * 1024 * 1024);

        MembershipKind = reader.Choice("membership.kind", "auto", "own", "akka-cluster");
        MembershipPreset = reader.Choice("membership.preset", "lan", "local", "wan");
        var preset = MembershipPreset switch
        {
            "local" => SwimOptions.Local,
            "wan" => SwimOptions.Wan,
            _ => SwimOptions.Lan,
        };
        ProtocolPeriod = reader.Duration("membership.protocol-period", FromMilliseconds(100), FromMinutes(1), preset.ProtocolPeriod);
        var probeTimeoutMax = ProtocolPeriod * ProbeShareMax;
        ProbeTimeout = reader.Duration("membership.probe-timeout", FromMilliseconds(10), probeTimeoutMax, preset.ProbeTimeout);
        IndirectProbes = reader.Integer("membership.indirect-probes", 0, 16, preset.IndirectProbes);
        SuspicionAlpha = reader.Integer("membership.suspicion-alpha", 1, 100, preset.SuspicionAlpha);
        SuspicionBeta = reader.Integer("membership.suspicion-beta", 1, 100, preset.SuspicionBeta);
        TransmitMultiplier = reader.Integer("membership.transmit-multiplier", 1, 100, preset.TransmitMultiplier);
        LocalHealthMax = reader.Integer("membership.local-health-max", 1, 16, preset.LocalHealthMax);

        ClusterRole = reader.Text("cluster.role", 0, WireLimits.ClusterNameBytesMax);
        ClusterGateway = reader.Flag("cluster.gateway");
        ClusterGatewayRequiresToken = reader.Flag("cluster.gateway-requires-token");
        if (ClusterGatewayRequiresToken)
            reader.Requires("cluster.gateway-requires-token", "on", "cluster.gateway", ClusterGateway);
        if (ClusterGatewayRequiresToken)
            reader.Requires("cluster.gateway-requires-token", "on", "token", Token is not null);
        ClusterDiffs = reader.Flag("cluster.diffs");

        GossipInterval = reader.Duration("gossip.interval", FromMilliseconds(10), FromMinutes(1));
        GossipFanOut = reader.Integer("gossip.fan-out", 1, 16);
        PushEnabled = reader.Flag("gossip.push-enabled");
        FullMeshLimit = reader.Integer("overlay.full-mesh-limit", 2, 1_000);

        TopicBytesMax = reader.Bytes("limits.topic", 1, WireLimits.TopicBytesMax);
        KeyBytesMax = reader.Bytes("limits.key", 1, WireLimits.KeyBytesMax);
        OwnerBytesMax = reader.Bytes("limits.owner", 16, WireLimits.OwnerBytesMax);
        MetaBytesMax = reader.Bytes("limits.meta", 2, WireLimits.MetaBytesMax);
        PresencesMax = reader.Integer("limits.presences", 0, int.MaxValue);
        BansBytesMax = reader.Bytes("limits.bans-size", 16 * 1024, 1024 * 1024 * 1024);
        RoomsBytesMax = reader.BytesOrAuto("limits.rooms-size", 16 << 10, 1 << 30) ?? Math.Min(64 << 20, MemoryBudget.Fit(128 << 20));

        MessageBytesMax = reader.Bytes("messages.size", 1024, WireLimits.TopicMessageBytesMax);
        MessageSendQueueBytesMax = reader.BytesOrAuto("messages.send-queue", 8 << 20, 1 << 30)
            ?? Math.Min(64 << 20, MemoryBudget.Fit(256 << 20));
        MessageSubscriberQueueBytesMax = reader.Bytes("messages.subscriber-queue", 1024, 1024 * 1024 * 1024);
    }

    /// <summary>The cluster name, which must be the same on all nodes. 1 to 255 bytes of UTF-8. Default: <c>presence</c>.</summary>
    public string ClusterName { get; }

    /// <summary>The shared secret that a node needs to join the cluster. 16 to 255 bytes of UTF-8. Default: null.</summary>
    public SharedToken? Token { get; }

    /// <inheritdoc cref="PresenceTrackerOptions.AllowNodesWithoutToken"/>
    public bool AllowNodesWithoutToken { get; }

    /// <summary>The absolute path of the PEM file with this node's certificate. Default: null, which disables TLS.</summary>
    public string? TlsCertificate { get; }

    /// <summary>The absolute path of the PEM file with the private key of <see cref="TlsCertificate"/>.</summary>
    public string? TlsKey { get; }

    /// <summary>The absolute path of the PEM file with the trusted certificate authorities.</summary>
    public string? TlsAuthority { get; }

    /// <summary>The nodes to contact at startup, as <c>host:port</c>. At most 1,000. Default: empty, which starts a new cluster.</summary>
    public ImmutableArray<string> Seeds { get; }

    /// <inheritdoc cref="PresenceTrackerOptions.WaitForPeers"/>
    public bool WaitForPeers { get; }

    /// <summary>DNS names that resolve to nodes, as <c>name:port</c> or <c>_service._proto.name</c>. At most 16. Default: empty.</summary>
    public ImmutableArray<string> DiscoveryDns { get; }

    /// <summary>The absolute path of a file with one node address per line. Default: null.</summary>
    public string? DiscoveryFile { get; }

    /// <summary>Whether nodes on the same LAN discover each other by multicast. Default: false.</summary>
    public bool DiscoveryMulticast { get; }

    /// <summary>The multicast group and port for discovery. Default: 239.255.40.53:4053.</summary>
    public IPEndPoint DiscoveryMulticastGroup { get; }

    /// <summary>The service name to look up with Akka.Discovery. At most 255 bytes of UTF-8. Default: empty (disabled).</summary>
    public string DiscoveryServiceName { get; }

    /// <summary>
    /// The name of the node-to-node port, for Akka.Discovery plugins that identify ports by name. At most 255 bytes of UTF-8. Default:
    /// empty.
    /// </summary>
    public string DiscoveryPortName { get; }

    /// <summary>
    /// The port of the nodes that Akka.Discovery finds. 0 to 65,535. Default: 0, which uses the port that the plugin returns, or else the
    /// port that this node advertises.
    /// </summary>
    public int DiscoveryPort { get; }

    /// <summary>
    /// How often the configured discovery methods, such as DNS, look for other nodes. 1 second to 1 minute. Default: 5 seconds.
    /// </summary>
    public TimeSpan DiscoveryInterval { get; }

    /// <summary>
    /// The number of shards, the actors that each process a subset of the topics. 1 to 256, and the same on all nodes. Default: 8.
    /// </summary>
    public int ShardCount { get; }

    /// <summary>
    /// How long a burst of presence changes is batched before it is sent to other nodes. 0 to 1 second. Default: <c>auto</c>, which batches
    /// only while the cluster makes thousands of changes per second, or hundreds in one topic, for at most 400 ms. With <c>auto</c>, a node
    /// with a backlog of work also collects the changes for each peer for up to 40 ms, and this property returns 5 ms, the window during a
    /// bulk load.
    /// </summary>
    public TimeSpan FlushWindow => FixedFlushWindow ?? BulkFlushWindow;

    /// <summary>Null if the flush window adapts to the load.</summary>
    internal TimeSpan? FixedFlushWindow { get; }

    /// <summary>
    /// How long the presences of a node that is down are kept in memory, unlisted, in case that node returns. 1 second to 30 days. Default:
    /// 20 minutes.
    /// </summary>
    public TimeSpan RemovedAfter { get; }

    /// <summary>
    /// How long a presence stays listed after its connection is lost, unless the caller that tracks it specifies another time. 0 to 1 day.
    /// Default: 3 seconds.
    /// </summary>
    public TimeSpan LeaveGrace { get; }

    /// <summary>
    /// How long a last-seen time is kept. 1 to 36,500 days. Default: null, which means 365 days with a store and no time limit without one.
    /// </summary>
    public TimeSpan? LastSeenRetention { get; }

    /// <inheritdoc cref="PresenceTrackerOptions.AllowBansWithoutStore"/>
    public bool AllowBansWithoutStore { get; }

    /// <summary>
    /// The maximum number of events queued for one subscriber, unless they are in fewer than 1,024 diffs (batches of changes). A subscriber
    /// that falls further behind skips to the current state. 1 to 1,000,000. Default: 10,000.
    /// </summary>
    public int SubscriberQueue { get; }

    /// <summary>
    /// The memory in bytes for each shard's log of recent changes from all nodes. A node that has missed changes catches up from this log,
    /// or needs a larger transfer if the log no longer has them. 4 KiB to 1 GiB. Default: 1 MiB.
    /// </summary>
    public int OperationLogBytesMax { get; }

    /// <summary>
    /// How the tracker learns which nodes are in the cluster: <c>own</c> for its own seeds and discovery, <c>akka-cluster</c> for
    /// Akka.Cluster, or <c>auto</c>. Default: <c>auto</c>, which uses Akka.Cluster if the actor system is a cluster member.
    /// </summary>
    public string MembershipKind { get; }

    /// <summary>The Akka.Cluster role of the members that run a tracker. Default: empty, which means all members.</summary>
    public string ClusterRole { get; }

    /// <summary>
    /// Whether programs outside the Akka.Cluster can use the tracker through <see cref="PresenceClient"/>. Default: false.
    /// </summary>
    public bool ClusterGateway { get; }

    /// <summary>Whether a <see cref="PresenceClient"/> must present the cluster's <see cref="Token"/>. Default: false.</summary>
    public bool ClusterGatewayRequiresToken { get; }

    /// <summary>
    /// Whether presence changes are published as <c>PresenceNews</c> messages to subscribed actors anywhere in the Akka.Cluster. Default:
    /// false.
    /// </summary>
    public bool ClusterDiffs { get; }

    /// <summary>
    /// The set of default timings for detecting failed nodes: <c>lan</c> for one network, <c>local</c> for one machine, or <c>wan</c> for
    /// distant regions. Default: <c>lan</c>.
    /// </summary>
    public string MembershipPreset { get; }

    /// <summary>
    /// How often this node pings another node to check that it is alive. 100 ms to 1 minute. Default: 1 second with the default
    /// <see cref="MembershipPreset"/>, <c>lan</c>; 5 seconds with <c>wan</c>.
    /// </summary>
    public TimeSpan ProtocolPeriod { get; }

    /// <summary>
    /// How long this node waits for the response to a ping before it asks other nodes to ping the same node. 10 ms to 90% of
    /// <see cref="ProtocolPeriod"/>. Default: 500 ms with the default <see cref="MembershipPreset"/>, <c>lan</c>; 200 ms with <c>local</c>,
    /// and 3 seconds with <c>wan</c>.
    /// </summary>
    public TimeSpan ProbeTimeout { get; }

    /// <summary>
    /// How many other nodes are asked to ping a node that has not responded to this node's ping. 0 to 16. Default: 3 with the default
    /// <see cref="MembershipPreset"/>, <c>lan</c>; 1 with <c>local</c>.
    /// </summary>
    public int IndirectProbes { get; }

    /// <summary>
    /// How long an unresponsive node is suspected before it is marked down, if other nodes cannot reach it either. The time is this value
    /// times <see cref="ProtocolPeriod"/>, and grows logarithmically above ten nodes. 1 to 100. Default: 4, or 3 if
    /// <see cref="MembershipPreset"/> is <c>local</c> and 6 if it is <c>wan</c>.
    /// </summary>
    public int SuspicionAlpha { get; }

    /// <summary>
    /// How many times longer it takes to mark an unresponsive node down if only one node suspects it, compared with the time that
    /// <see cref="SuspicionAlpha"/> sets. 1 to 100. Default: 6.
    /// </summary>
    public int SuspicionBeta { get; }

    /// <summary>
    /// How many times each node passes on a membership change, such as a node failure, in a cluster of up to 9 nodes. The count is twice
    /// this value for up to 99 nodes, and three times for up to 999. 1 to 100. Default: 4 with the default <see cref="MembershipPreset"/>,
    /// <c>lan</c>; 2 with <c>local</c>.
    /// </summary>
    public int TransmitMultiplier { get; }

    /// <summary>
    /// The maximum factor by which an overloaded node extends <see cref="ProtocolPeriod"/> and <see cref="ProbeTimeout"/>, so that it does
    /// not mistake its own delays for failures of other nodes. 1 to 16. Default: 8.
    /// </summary>
    public int LocalHealthMax { get; }

    /// <summary>
    /// How often this node compares its state with other nodes to find missed changes (anti-entropy). 10 ms to 1 minute. Default: 200 ms.
    /// </summary>
    public TimeSpan GossipInterval { get; }

    /// <summary>
    /// How many randomly chosen nodes this node compares its state with in each <see cref="GossipInterval"/>. 1 to 16. Default: 2.
    /// </summary>
    public int GossipFanOut { get; }

    /// <summary>
    /// Whether presence changes are sent to other nodes immediately. Default: true. If false, they spread only through the periodic state
    /// comparison, which is useful only in tests.
    /// </summary>
    public bool PushEnabled { get; }

    /// <summary>
    /// The number of nodes above which a node sends presence changes to a few neighbors that relay them, instead of directly to every node.
    /// 2 to 1,000. Default: 50.
    /// </summary>
    public int FullMeshLimit { get; }

    /// <summary>The maximum length of a topic name in bytes of UTF-8. 1 to 512. Default: 512.</summary>
    public int TopicBytesMax { get; }

    /// <summary>The maximum length of a presence key, usually a user id, in bytes of UTF-8. 1 to 256. Default: 256.</summary>
    public int KeyBytesMax { get; }

    /// <summary>
    /// The maximum length of the id of a presence's owner (its connection, actor or lease) in bytes of UTF-8. 16 to 256. Default: 256.
    /// </summary>
    public int OwnerBytesMax { get; }

    /// <summary>The maximum size of a presence's metadata (its meta) in bytes of JSON. 2 to 4,096. Default: 4,096.</summary>
    public int MetaBytesMax { get; }

    /// <summary>
    /// The maximum number of presences that can be tracked on this node, not counting those of other nodes. Default: 0, which means no
    /// limit.
    /// </summary>
    public int PresencesMax { get; }

    /// <summary>
    /// The maximum memory for active bans, in bytes. Above it, this node rejects new bans. 16 KiB to 1 GiB. Default: 32 MiB, about 100,000
    /// bans.
    /// </summary>
    public int BansBytesMax { get; }

    /// <summary>The maximum memory for the states of rooms, in bytes. Above it, this node rejects new rooms.</summary>
    public int RoomsBytesMax { get; }

    /// <summary>The maximum size of a message payload in bytes. 1 KiB to 16 MiB. Default: 1 MiB.</summary>
    public int MessageBytesMax { get; }

    /// <summary>The maximum size in bytes of the messages queued for one subscriber. 1 KiB to 1 GiB. Default: 4 MiB.</summary>
    public int MessageSubscriberQueueBytesMax { get; }

    /// <summary>
    /// The maximum size in bytes of the messages that wait for one other node. 8 MiB to 1 GiB. Default: 64 MiB, or down to a third of that
    /// with a heap limit below 384 MiB.
    /// </summary>
    public int MessageSendQueueBytesMax { get; }

    /// <summary>Whether an overloaded node sheds frequent updates, slows message floods and rejects new clients. Default: true.</summary>
    public bool OverloadProtection { get; }

    /// <inheritdoc cref="PresenceTrackerOptions.LeaseHandover"/>
    public bool LeaseHandover { get; }

    /// <inheritdoc cref="PresenceTrackerOptions.LeaseHandoverTimeout"/>
    public TimeSpan LeaseHandoverTimeout { get; }

    internal bool IsAkkaTlsEnabled { get; private set; }

    internal bool IsInAkkaCluster { get; private set; }

    /// <inheritdoc cref="PresenceTrackerOptions.DiscoveryCallback"/>
    internal Func<string, CancellationToken, Task<IEnumerable<string>>>? DiscoveryCallback { get; private init; }

    /// <inheritdoc cref="PresenceTrackerOptions.Transport"/>
    internal NodeTransport? Transport { get; private init; }

    /// <summary>Returns the seed and discovery settings that are set, with their values.</summary>
    internal ImmutableArray<(string Key, string Value)> DiscoverySettings() =>
        NonEmpty(
            ("presence.seeds", string.Join(", ", Seeds)),
            ("presence.discovery.dns", string.Join(", ", DiscoveryDns)),
            ("presence.discovery.file", DiscoveryFile ?? ""),
            ("presence.discovery.multicast", DiscoveryMulticast ? "on" : ""),
            ("presence.discovery.akka.service-name", DiscoveryServiceName),
            (nameof(DiscoveryCallback), DiscoveryCallback is null ? "" : "(a callback)"),
            (TransportConfig.Option, Transport?.Name ?? "")
        );

    /// <summary>Whether <see cref="WaitForPeers"/> is on, and a setting names other nodes to wait for.</summary>
    internal bool ExpectsPeers => WaitForPeers && (IsInAkkaCluster || !DiscoverySettings().IsEmpty);

    /// <summary>Whether a lookup can name all running nodes. Fixed seeds and multicast cannot.</summary>
    internal bool HasLookup => DiscoverySettings().Any(setting => setting.Key is not ("presence.seeds" or "presence.discovery.multicast"));

    /// <summary>Returns the settings that are set and that require Akka.Cluster, with their values.</summary>
    internal ImmutableArray<(string Key, string Value)> AkkaClusterSettings() =>
        NonEmpty(
            ("presence.cluster.role", ClusterRole),
            ("presence.cluster.gateway", ClusterGateway ? "on" : ""),
            ("presence.cluster.diffs", ClusterDiffs ? "on" : "")
        );

    private static ImmutableArray<(string Key, string Value)> NonEmpty(params ImmutableArray<(string Key, string Value)> settings) =>
        settings.RemoveAll(setting => setting.Value.Length == 0);

    /// <summary>Reads and validates the <c>presence</c> section. Missing settings take their defaults from <c>reference.conf</c>.</summary>
    /// <param name="config">The configuration of the actor system.</param>
    /// <exception cref="PresenceConfigurationException">One or more settings are invalid. The exception lists all of them.</exception>
    public static PresenceSettings From(Config config)
    {
        List<ConfigurationFault> faults = [];
        var settings = Read(config, faults);
        return faults.Count == 0 ? settings : throw new PresenceConfigurationException([.. faults]);
    }

    /// <summary>
    /// Like <see cref="From"/>, but adds errors to a list instead of throwing. The result must not be used if there are any.
    /// </summary>
    /// <param name="system">The name of the actor system; null if it is not known yet.</param>
    /// <param name="hasCluster">
    /// Whether the system is a member of an Akka.Cluster; null to infer that from <paramref name="config"/>.
    /// </param>
    internal static PresenceSettings Read(
        Config config,
        List<ConfigurationFault> faults,
        string? system = null,
        bool? hasCluster = null,
        Func<string, CancellationToken, Task<IEnumerable<string>>>? discoveryCallback = null,
        NodeTransport? transport = null
    )
    {
        var withDefaults = SettingsShape.Check(config, faults);
        var reader = new SettingsReader(key => HoconSource.ValueOf(withDefaults, key), faults);
        var settings = new PresenceSettings(reader) { DiscoveryCallback = discoveryCallback, Transport = transport };
        settings.IsAkkaTlsEnabled = PresenceConfig.IsOn(config, PresenceConfig.EnableTls, faults);
        var hasProvider = hasCluster ?? ClusterMembership.HasProvider(config);
        settings.IsInAkkaCluster = ClusterMembership.UsesAkkaCluster(config, settings, system, hasProvider, faults);
        return settings;
    }
}
