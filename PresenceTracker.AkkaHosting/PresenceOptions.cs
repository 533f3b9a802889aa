using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Akka.Configuration;
using PresenceTracker.Configuration;

namespace PresenceTracker.AkkaHosting;

/// <summary>
/// Options for a tracker that runs in your application's actor system. An option that is not set takes its value from the <c>presence</c>
/// section of the system's HOCON, or from <c>reference.conf</c>. Invalid values are reported at startup under their HOCON keys.
/// </summary>
public sealed class PresenceOptions
{
    /// <inheritdoc cref="PresenceSettings.ClusterName"/>
    public string? ClusterName { get; set; }

    /// <summary>A shared secret that a node needs to join the cluster. 16 to 255 bytes of UTF-8.</summary>
    public string? Token { get; set; }

    /// <summary>The old <see cref="Token"/>, which is still accepted during a rotation. Null or empty means none.</summary>
    public string? PreviousToken { get; set; }

    /// <inheritdoc cref="PresenceSettings.ShardCount"/>
    public int? Shards { get; set; }

    /// <summary>How long a presence stays listed after its connection is lost. At most 24 hours. Default: 3 seconds.</summary>
    public TimeSpan? LeaveGrace { get; set; }

    /// <inheritdoc cref="PresenceTrackerOptions.LeaseHandover"/>
    public bool? LeaseHandover { get; set; }

    /// <inheritdoc cref="PresenceTrackerOptions.JsonSerializerOptions"/>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <inheritdoc cref="PresenceTrackerOptions.Store"/>
    public ITrackerStore? Store { get; set; }

    /// <inheritdoc cref="PresenceTrackerOptions.AllowBansWithoutStore"/>
    public bool? AllowBansWithoutStore { get; set; }

    /// <summary>Whether the tracker or Akka.Cluster decides which nodes are in the cluster. Must be the same on all nodes.</summary>
    public PresenceMembership? Membership { get; set; }

    /// <summary>The Akka.Cluster role of the members that run a tracker. This node must have the role.</summary>
    public string? Role { get; set; }

    /// <summary>Whether programs outside the Akka.Cluster can use the tracker through <see cref="PresenceClient"/>.</summary>
    public bool? Gateway { get; set; }

    /// <summary>
    /// Whether a <c>PresenceClient</c> that connects from outside the Akka.Cluster (see <see cref="Gateway"/>) must have the shared secret
    /// in <see cref="Token"/>.
    /// </summary>
    public bool? GatewayRequiresToken { get; set; }

    /// <summary>
    /// The nodes to contact at startup, each as <c>host:port</c> exactly as that node advertises it. Seeds and the discovery options apply
    /// only when the tracker, not Akka.Cluster, decides which nodes are in the cluster (see <c>Membership</c>).
    /// </summary>
    public IList<string> Seeds { get; set; } = [];

    /// <inheritdoc cref="PresenceTrackerOptions.DiscoveryDns"/>
    public IList<string> DiscoveryDns { get; set; } = [];

    /// <summary>The service name to look up with the Akka.Discovery plugin selected by <c>akka.discovery.method</c>.</summary>
    public string? DiscoveryServiceName { get; set; }

    /// <summary>The name of the node-to-node port, for Akka.Discovery plugins that identify ports by name.</summary>
    public string? DiscoveryPortName { get; set; }

    /// <summary>The node-to-node port of discovered nodes. Overrides the port that the Akka.Discovery plugin returns.</summary>
    public int? DiscoveryPort { get; set; }

    /// <exception cref="PresenceConfigurationException">The token is empty.</exception>
    internal Config ToConfig()
    {
        var membershipKind = Membership switch
        {
            null => null,
            PresenceMembership.Own => "own",
            PresenceMembership.AkkaCluster => "akka-cluster",
            _ => "auto",
        };
        List<SettingValue> values = [];
        Add("cluster-name", ClusterName);
        Add("token", Token);
        Add("previous-token", PreviousToken);
        Add("shards", Shards?.ToString(CultureInfo.InvariantCulture), nameof(Shards));
        Add("leave-grace", LeaveGrace?.TotalMilliseconds.ToString("0 'ms'", CultureInfo.InvariantCulture), nameof(LeaveGrace));
        Add("lease-handover", LeaseHandover?.ToString().ToLowerInvariant(), nameof(LeaseHandover));
        Add("allow-bans-without-store", AllowBansWithoutStore?.ToString().ToLowerInvariant(), nameof(AllowBansWithoutStore));
        Add("membership.kind", membershipKind, nameof(Membership));
        Add("cluster.role", Role);
        Add("cluster.gateway", Gateway?.ToString().ToLowerInvariant(), nameof(Gateway));
        Add("cluster.gateway-requires-token", GatewayRequiresToken?.ToString().ToLowerInvariant(), nameof(GatewayRequiresToken));
        Add("discovery.akka.service-name", DiscoveryServiceName);
        Add("discovery.akka.port-name", DiscoveryPortName);
        Add("discovery.akka.port", DiscoveryPort?.ToString(CultureInfo.InvariantCulture), nameof(DiscoveryPort));
        if (Seeds.Count > 0)
            values.Add(SettingValue.Of("seeds", nameof(Seeds), Seeds));
        if (DiscoveryDns.Count > 0)
            values.Add(SettingValue.Of("discovery.dns", nameof(DiscoveryDns), DiscoveryDns));

        var faults = EmptySecret.FaultsIn(values).ToList();
        return faults.Count == 0 ? ConfigBuilder.From(values) : throw new PresenceConfigurationException([.. faults]);

        void Add(string key, string? text, [CallerArgumentExpression(nameof(text))] string origin = "")
        {
            if (text is not null)
                values.Add(SettingValue.Of(key, origin, text));
        }
    }
}

/// <summary>Specifies how the tracker learns which nodes are in the cluster.</summary>
public enum PresenceMembership
{
    /// <summary>Use Akka.Cluster if the actor system is a cluster member. Otherwise, use the tracker's own membership.</summary>
    Auto,

    /// <summary>Use the tracker's own membership, based on seeds and discovery, even in an Akka.Cluster.</summary>
    Own,

    /// <summary>Use Akka.Cluster. Startup fails if the actor system does not use the cluster provider.</summary>
    AkkaCluster,
}
