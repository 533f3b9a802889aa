namespace PresenceTracker.Errors;

/// <summary>
/// Thrown when this node's tracker has stopped. A call that was in progress when it stopped may still have taken effect. Other nodes
/// remove this node's presences.
/// </summary>
public class TrackerStoppedException(string reason) : PresenceException(MessageOf(reason))
{
    // Tracker.Stopped returns this reason, so programs may compare it. Do not reword it.
    internal const string RequestedReason = "it was asked to";

    internal const string ClientDisposedReason = "the client was disposed";

    /// <summary>Why the tracker stopped.</summary>
    public string Reason { get; } = reason;

    /// <summary>The host's clock if the tracker stopped because the host is shutting down; otherwise null.</summary>
    internal TimeProvider? HostClock { get; init; }

    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Unavailable;

    internal OperationCanceledException ToCancellation() => new("The call was canceled because the node is stopping.", this);

    private static string MessageOf(string reason) =>
        reason switch
        {
            RequestedReason => "The node was disposed or is shutting down, so the presence tracker has stopped.",
            ClientDisposedReason => "The PresenceClient was disposed, so the presence tracker has stopped.",
            _ => $"the presence tracker has stopped: {reason}",
        };
}

/// <summary>The tracker stopped because one of its cluster-wide settings differs from that of the cluster it tried to join.</summary>
public sealed class ClusterMismatchException(string setting, string expected, string actual, string? peer)
    : TrackerStoppedException(
        $"rejected by {peer ?? "a seed"}: the {setting} is {expected} in the cluster, but {actual} on this node"
            + (OptionOf(setting) is { } option ? $" (option: {option})" : "")
            + (setting == SettingName.Release && expected == ReleaseNumber.Unsupported ? $". {ReleaseNumber.Advice}" : "")
            + (setting == SettingName.Token && expected == SharedToken.NotSet ? AddTokenAdvice : "")
            + (setting == SettingName.ApplicationFolder ? DefaultPortAdvice : "")
    )
{
    private const string DefaultPortAdvice =
        ". That cluster holds the default node port. Set NodePort (--node-port) to 0. To join that cluster, also list its nodes in Seeds";

    private const string AddTokenAdvice =
        ". To add a token to a running cluster, also set AllowNodesWithoutToken (--allow-nodes-without-token) until all nodes have it";

    /// <summary>
    /// The name of the setting that differs between this node and the cluster: <c>cluster name</c>, <c>token</c>, <c>shard count</c>,
    /// <c>protocol version</c> or <c>release</c>.
    /// </summary>
    public string Setting { get; } = setting;

    /// <summary>
    /// The cluster's value of the mismatched setting, as reported by the node that rejected this one. For a token, it shows only whether
    /// one is set.
    /// </summary>
    public string Expected { get; } = expected;

    /// <summary>This node's value of the setting that differs from the cluster's.</summary>
    public string Actual { get; } = actual;

    /// <summary>
    /// The configuration key of the mismatched setting, such as <c>presence.shards</c>. Null for the protocol version and the release,
    /// which depend on the library version.
    /// </summary>
    public string? Option { get; } = OptionOf(setting);

    /// <summary>The advertised address of the node that rejected this one.</summary>
    public string? Peer { get; } = peer;

    private static string? OptionOf(string setting) =>
        setting switch
        {
            SettingName.ClusterName => "presence.cluster-name",
            SettingName.Token => "presence.token",
            SettingName.ShardCount => "presence.shards",
            _ => null,
        };
}

/// <summary>The tracker has stopped because another live process advertises this node's address.</summary>
public sealed class AddressTakenException(string address)
    : TrackerStoppedException($"another process advertises {address} (options: {AddressOptions})")
{
    private const string AddressOptions = "akka.remote.dot-netty.tcp.public-hostname, akka.remote.dot-netty.tcp.public-port";

    /// <summary>The address that both this node and another process advertise, as <c>host:port</c>.</summary>
    public string Address { get; } = address;

    /// <summary>The options that set the advertised host and port.</summary>
    public string Option { get; } = AddressOptions;
}

/// <summary>
/// The tracker stopped because Akka.Cluster removed its node, either after a leave or because it was downed. Restart the process to rejoin.
/// </summary>
public sealed class RemovedFromClusterException(string address)
    : TrackerStoppedException($"Akka.Cluster has removed {address}; restart the process to rejoin")
{
    /// <summary>The address of the node that Akka.Cluster removed, as <c>host:port</c>.</summary>
    public string Address { get; } = address;
}
