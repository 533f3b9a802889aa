using System.Net;
using System.Text.Json;
using Akka.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Configuration.Hocon;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker;

/// <summary>Options for starting a node. An option that is not set uses the default from <c>reference.conf</c>.</summary>
public sealed class PresenceTrackerOptions
{
    private const string WaitForPeersKey = "wait-for-peers";
    private const string WithoutTokenKey = "allow-nodes-without-token";
    private const string WithoutStoreKey = "allow-bans-without-store";
    private const string Multicast = "discovery.multicast";
    private const string LeaseHandoverKey = "lease-handover";

    // The options that were set explicitly, among those whose default value is not null.
    private ImmutableHashSet<string> _assigned = [];

    /// <summary>The host name or IP address to listen on for other nodes. Default: 127.0.0.1 (this machine only).</summary>
    public string NodeHost
    {
        get;
        set => field = Assign(NodeSection.Host, value);
    } = "127.0.0.1";

    /// <summary>
    /// The port to listen on for other nodes; 0 for any free port. Default: 4053. A node on a loopback address without a configured
    /// port, seeds or discovery uses a free port if 4053 is taken. In the Development environment, so does one on any other address.
    /// In other environments, the node then joins the process on port 4053 if that is the same application.
    /// </summary>
    public int NodePort
    {
        get;
        set => field = Assign(NodeSection.Port, value);
    } = 4053;

    /// <summary>
    /// Whether the node runs alone and opens no sockets, for example in tests with <c>WebApplicationFactory</c>. It then ignores its
    /// address, seeds, discovery, transport, token, TLS and Akka.Cluster settings, but not its <see cref="Store"/>. Default: false.
    /// </summary>
    /// <remarks>Always true while a tool runs the application to generate its OpenAPI document or its database migrations.</remarks>
    public bool InMemory
    {
        get => field || DesignTime.IsActive;
        set => field = Assign(NodeSection.InMemory, value);
    }

    /// <summary>
    /// The host to advertise to other nodes, if it differs from <see cref="NodeHost"/>. Use <c>auto</c> to advertise this machine's
    /// address, so that all replicas can share one configuration.
    /// </summary>
    public string? NodePublicHost { get; set; }

    /// <summary>The port to advertise to other nodes, if it differs from <see cref="NodePort"/>.</summary>
    public int? NodePublicPort { get; set; }

    /// <summary>The cluster name, which must be the same on all nodes. Nodes with different names do not connect.</summary>
    public string? ClusterName { get; set; }

    /// <summary>
    /// The nodes to contact at startup, each as <c>host:port</c> exactly as that node advertises it. Without seeds, the node starts a new
    /// cluster.
    /// </summary>
    public IList<string> Seeds { get; } = [];

    /// <summary>
    /// A shared secret that a node needs to join the cluster. 16 to 255 bytes of UTF-8. A node whose <see cref="NodeHost"/> is not a
    /// loopback address does not start without it, unless it uses TLS or <see cref="AllowNodesWithoutToken"/> is set.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>The old <see cref="Token"/>, which is still accepted during a rotation. Null or empty means none.</summary>
    public string? PreviousToken { get; set; }

    /// <summary>
    /// Whether nodes without a <see cref="Token"/> can join, which lets anything that reaches the node port read and change all data. Set
    /// it on a network that only your nodes can reach, or together with a token while you add that to a running cluster. Default: false.
    /// </summary>
    public bool AllowNodesWithoutToken
    {
        get;
        set => field = Assign(WithoutTokenKey, value);
    }

    /// <summary>
    /// DNS names that are resolved periodically to find nodes. Use <c>name:port</c> for A and AAAA records, such as those of a Kubernetes
    /// headless service, or <c>_service._proto.name</c> for SRV records.
    /// </summary>
    public IList<string> DiscoveryDns { get; } = [];

    /// <summary>The absolute path of a file with one node address per line. The file is reloaded when it changes.</summary>
    public string? DiscoveryFile { get; set; }

    /// <summary>Whether nodes on the same LAN discover each other by multicast. Default: false.</summary>
    public bool DiscoveryMulticast
    {
        get;
        set => field = Assign(Multicast, value);
    }

    /// <summary>
    /// Whether a starting node stays unready while a lookup fails or the nodes that it expects do not respond, so that a rolling deployment
    /// cannot replace a cluster that it cannot reach. Default: true. If false, the node becomes ready alone after 10 seconds.
    /// </summary>
    /// <remarks>
    /// A node that is among its own <see cref="Seeds"/> also becomes ready alone after 10 seconds. Otherwise the wait has no timeout.
    /// The log names what the node waits for.
    /// </remarks>
    public bool WaitForPeers
    {
        get;
        set => field = Assign(WaitForPeersKey, value);
    } = true;

    /// <summary>
    /// A callback that discovers nodes by returning their addresses as <c>host:port</c>, for example from your database. Its argument is
    /// this node's advertised address, which you can store for other nodes to find. The result can include this node's address. Only the
    /// first 1,000 addresses are used.
    /// </summary>
    /// <remarks>
    /// The node calls it about once a second for the first ten calls, and then at <c>presence.discovery.interval</c>. Calls never overlap.
    /// If it throws or takes longer than 10 seconds, the node logs a warning and keeps the previous result.
    /// </remarks>
    public Func<string, CancellationToken, Task<IEnumerable<string>>>? DiscoveryCallback { get; set; }

    /// <summary>
    /// A server through which the nodes find each other and exchange all messages, such as a <c>RedisTransport</c>. The node then opens no
    /// port, so its host and port options have no effect. Seeds, discovery, node TLS and Akka.Cluster are rejected. Default: null, which
    /// connects the nodes directly.
    /// </summary>
    public NodeTransport? Transport { get; set; }

    /// <summary>
    /// How long a presence stays listed after its connection is lost, so that a page reload does not cause a leave. At most 24 hours. Does
    /// not apply to leases. Default: 3 seconds.
    /// </summary>
    public TimeSpan? LeaveGrace { get; set; }

    /// <summary>
    /// Whether this node's leases move to another node when it stops or crashes, where they last until they expire. With false,
    /// they end with the node, and it receives no leases from other nodes either, which suits a short-lived job. Default: true.
    /// </summary>
    /// <remarks>To list the server itself, use <see cref="Owners.Owner.UntilDisposed"/>, because a lease outlives it.</remarks>
    public bool LeaseHandover
    {
        get;
        set => field = Assign(LeaseHandoverKey, value);
    } = true;

    /// <summary>How long a shutdown waits at most for the handover of leases. 1 second to 10 minutes. Default: 8 seconds.</summary>
    public TimeSpan? LeaseHandoverTimeout { get; set; }

    /// <summary>
    /// The options for reading and writing all typed metas and message payloads, such as those of a source-generated context. They are
    /// copied at startup. Default: the web defaults, which use camelCase.
    /// </summary>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <summary>
    /// Where bans and last-seen times are kept across restarts, such as a <c>SqliteTrackerStore</c> or a <c>PostgreSqlTrackerStore</c>.
    /// Default: null, which keeps them only in memory, and limits a ban to one hour.
    /// </summary>
    public ITrackerStore? Store { get; set; }

    /// <summary>
    /// Whether a node without a <see cref="Store"/> accepts bans of more than an hour, which are lost if every node stops. Default: false.
    /// An in-memory node accepts any ban.
    /// </summary>
    public bool AllowBansWithoutStore
    {
        get;
        set => field = Assign(WithoutStoreKey, value);
    }

    /// <summary>The logger factory for the node. Default: the host's logging, or the console if there is no host.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// The clock for all timers of this node, such as lease expiry and the delay before a disconnected user leaves. Default: the system
    /// clock. In tests, use a <c>FakeTimeProvider</c> to advance time without waiting. Other nodes are not affected.
    /// </summary>
    public TimeProvider? TimeProvider { get; set; }

    /// <summary>
    /// The path of a HOCON file with additional settings. All other options override these settings. The file can contain at most 524,288
    /// characters. Included files are resolved relative to this file.
    /// </summary>
    public string? HoconFile { get; set; }

    /// <summary>Additional settings in HOCON. They override all options except <see cref="InMemory"/> and <c>Transport</c>.</summary>
    public string? Hocon { get; set; }

    /// <summary>The content of <see cref="HoconFile"/>, if the caller has already read it: a pipe can be read only once.</summary>
    internal HoconDocument? HoconDocument { get; set; }

    /// <summary>The values from a configuration section or from the standalone server's options. The properties override them.</summary>
    internal SettingValues SectionValues { get; private set; } = new();

    /// <summary>The errors in the configuration section that these options were read from.</summary>
    internal List<ConfigurationFault> SectionFaults { get; private set; } = [];

    /// <summary>Whether the options were read from a section, which then replaces the default <c>Presence</c> section.</summary>
    internal bool HasSection { get; set; }

    /// <summary>Tells applications apart that run the same program from the same folder. See <c>FreePortFallback</c>.</summary>
    internal string ApplicationKey { get; set; } = "";

    /// <summary>How long a forwarded call waits for the node that holds the presence. Only tests change it.</summary>
    internal TimeSpan ForwardingTimeout { get; set; } = new LeaseOptions().AnswerWait;

    /// <inheritdoc cref="INodeContext.SystemClock"/>
    internal TimeProvider? SystemClock { get; set; }

    /// <summary>The name of the actor system. It is part of every actor address, so it must be the same on all nodes.</summary>
    internal const string SystemName = "presence";

    /// <summary>
    /// Validates these options and the files that they refer to. Returns every problem found, or an empty array if they are valid.
    /// </summary>
    public ImmutableArray<ConfigurationFault> Faults()
    {
        List<ConfigurationFault> faults = [];
        Read(faults, opensPort: true);
        return [.. faults];
    }

    /// <param name="opensPort">False if the caller turns remoting off.</param>
    /// <exception cref="PresenceConfigurationException">One or more options are invalid. The exception lists all of them.</exception>
    internal NodeConfiguration Read(bool opensPort = true)
    {
        List<ConfigurationFault> faults = [];
        return Read(faults, opensPort) ?? throw new PresenceConfigurationException([.. faults]);
    }

    internal PresenceTrackerOptions Copy()
    {
        var copy = (PresenceTrackerOptions)MemberwiseClone();
        copy.SectionValues = new SettingValues().Override(SectionValues);
        copy.SectionFaults = [.. SectionFaults];
        return copy;
    }

    /// <summary>Returns a copy in which these options count as not set in code. They keep their values.</summary>
    internal PresenceTrackerOptions Unassigned(params string[] keys)
    {
        var copy = Copy();
        copy._assigned = _assigned.Except(keys);
        return copy;
    }

    /// <param name="key">One of <see cref="NodeSection.Names"/>.</param>
    internal bool IsSetInCode(string key) =>
        key switch
        {
            NodeSection.PublicHost => NodePublicHost is not null,
            NodeSection.PublicPort => NodePublicPort is not null,
            NodeSection.Hocon => Hocon is not null,
            NodeSection.HoconFile => HoconFile is not null,
            _ => _assigned.Contains(key) || ValuesInCode().Any(value => value.Key == key),
        };

    private NodeConfiguration? Read(List<ConfigurationFault> faults, bool opensPort)
    {
        var transport = InMemory ? null : Transport;
        var hasPort = !InMemory && transport is null;
        var address = hasPort ? ReadAddress(faults) : new RemotingAddress($"{IPAddress.Loopback}", 0);
        faults.AddRange(SectionFaults);
        List<SettingValue> values = [.. SectionValues, .. ValuesInCode()];
        if (!InMemory)
            faults.AddRange(EmptySecret.FaultsIn(values));

        var file = HoconDocument ?? (HoconFile is null ? null : Configuration.Hocon.HoconDocument.Load(HoconFile, faults));
        if (file is not null && hasPort)
            Contradictions.CheckFile(file, address, faults);

        var text = Hocon is null ? null : Configuration.Hocon.HoconDocument.Parse(Hocon, nameof(Hocon), faults);
        var options = ConfigBuilder.From(values);
        var own = new[] { text?.Config, options, file?.Config }.OfType<Config>().Aggregate((over, under) => over.WithFallback(under));
        if (InMemory)
            own = InMemoryConfig.Over(own);
        if (transport is not null)
            own = TransportConfig.Over(own, transport);

        List<ConfigurationFault> found = [];
        var callback = InMemory ? null : DiscoveryCallback;
        var settings = PresenceSettings.Read(own, found, SystemName, discoveryCallback: callback, transport: transport);
        NodeTls? tls = null;
        if (transport is null)
        {
            tls = NodeTls.Load(settings, found);
            NodeTls.CheckAkkaCertificate(own, settings, found);
            Contradictions.Check(address, own, settings, found);
            if (hasPort && opensPort)
                NodePortProtection.Check(address, own, settings, found);
        }
        else
        {
            TransportConfig.Check(own, settings, transport, found);
        }

        // Add the file and line to an error only if the value came from the file.
        faults.AddRange(found.Select(fault => IsOverridden(fault.Key) ? fault : fault with { Source = file?.SourceOf(fault.Key) }));
        if (faults.Count > 0)
            return null;

        var hasPortInCode = _assigned.Contains(NodeSection.Port) || NodePublicPort is not null;
        var hasConfiguredPort = hasPortInCode || own.HasPath(PresenceConfig.BindPort) || own.HasPath(PresenceConfig.PublicPort);
        return new NodeConfiguration(PresenceConfig.WithRemoting(address, own), settings, tls, hasConfiguredPort);

        bool IsOverridden(string key) => text?.SourceOf(key) is not null || options.HasPath(key);
    }

    private RemotingAddress ReadAddress(List<ConfigurationFault> faults)
    {
        var publicHost = MachineAddress.IsAuto(NodePublicHost) ? MachineAddress.Find() : NodePublicHost;
        if (MachineAddress.IsAuto(NodePublicHost) && Contradictions.IsLoopback(NodeHost))
        {
            faults.Add(PresenceConfig.BindHost, NodeHost, "0.0.0.0, because other nodes must reach this node at the machine's address");
        }

        if (publicHost is null && NodePublicHost is not null)
        {
            const string allowed =
                "the address at which other nodes reach this node, because auto needs a machine with exactly one network";
            faults.Add(PresenceConfig.PublicHost, NodePublicHost, allowed);
            publicHost = IPAddress.Loopback.ToString();
        }

        var address = new RemotingAddress(NodeHost, NodePort) { PublicHost = publicHost, PublicPort = NodePublicPort };
        faults.AddRange(PresenceConfig.FaultsOf(address));
        return address;
    }

    private IEnumerable<SettingValue> ValuesInCode()
    {
        if (ClusterName is not null)
            yield return SettingValue.Of("cluster-name", nameof(ClusterName), ClusterName);
        if (Token is not null)
            yield return SettingValue.Of("token", nameof(Token), Token);
        if (!string.IsNullOrWhiteSpace(PreviousToken))
            yield return SettingValue.Of("previous-token", nameof(PreviousToken), PreviousToken);
        if (AllowNodesWithoutToken)
            yield return SettingValue.Of(WithoutTokenKey, nameof(AllowNodesWithoutToken), "on");
        if (Seeds.Count > 0)
            yield return SettingValue.Of("seeds", nameof(Seeds), Seeds);
        if (!WaitForPeers)
            yield return SettingValue.Of(WaitForPeersKey, nameof(WaitForPeers), "off");
        if (DiscoveryDns.Count > 0)
            yield return SettingValue.Of("discovery.dns", nameof(DiscoveryDns), DiscoveryDns);
        if (DiscoveryFile is not null)
            yield return SettingValue.Of("discovery.file", nameof(DiscoveryFile), DiscoveryFile);
        if (DiscoveryMulticast)
            yield return SettingValue.Of(Multicast, nameof(DiscoveryMulticast), "on");
        if (_assigned.Contains(LeaseHandoverKey))
            yield return SettingValue.Of(LeaseHandoverKey, nameof(LeaseHandover), LeaseHandover ? "on" : "off");
        if (LeaseHandoverTimeout is { } timeout)
            yield return SettingValue.Of("lease-handover-timeout", nameof(LeaseHandoverTimeout), $"{timeout:c}");
        if (AllowBansWithoutStore || InMemory)
            yield return SettingValue.Of(WithoutStoreKey, nameof(AllowBansWithoutStore), "on");
        if (LeaveGrace is { } grace)
            yield return SettingValue.Of("leave-grace", nameof(LeaveGrace), $"{grace:c}");
    }

    private T Assign<T>(string key, T value)
    {
        _assigned = _assigned.Add(key);
        return value;
    }
}
