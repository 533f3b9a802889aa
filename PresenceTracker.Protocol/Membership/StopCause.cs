namespace PresenceTracker.Protocol.Membership;

/// <summary>Why a node cannot be part of its cluster.</summary>
internal closed record StopCause
{
    private StopCause() { }

    /// <summary>A setting of this node differs from that of the cluster, which was there first.</summary>
    /// <param name="Setting">One of <see cref="SettingName"/>, unless the peer is of a later version.</param>
    /// <param name="Expected">The peer's value. It comes from the wire, so do not trust it.</param>
    /// <param name="Actual">This node's value, as the peer has read it.</param>
    /// <param name="Peer">The node that rejected this one, or whose release is too old.</param>
    public sealed record SettingDiffers(string Setting, string Expected, string Actual, string Peer) : StopCause;

    /// <summary>Another live process advertises this node's address, and this node gives way to it.</summary>
    public sealed record AddressTaken(string Address) : StopCause;

    /// <summary>The surrounding Akka.Cluster has removed this node.</summary>
    public sealed record Expelled(string Address) : StopCause;
}

/// <summary>The settings that must match on all nodes of a cluster, named as in a rejection on the wire.</summary>
internal static class SettingName
{
    public const string ProtocolVersion = "protocol version";

    public const string Release = "release";

    public const string ClusterName = "cluster name";

    /// <summary>A rejection says only whether a token is set, and never shows the token.</summary>
    public const string Token = "token";

    public const string ShardCount = "shard count";

    /// <summary>A copy of the application in another folder holds the default port, and has peers.</summary>
    internal const string ApplicationFolder = "application's folder";
}
