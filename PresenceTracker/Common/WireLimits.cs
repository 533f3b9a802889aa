using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker;

/// <summary>
/// The limits of the node-to-node protocol. Every node rejects messages that exceed them, so they are not configurable. The options
/// under <c>presence.limits</c> can only be lower.
/// </summary>
internal static class WireLimits
{
    /// <summary>Half of Akka.Remote's default frame size, so that one message never delays failure detection for long.</summary>
    public const int MessageBytesMax = 64 * 1024;

    public const int TopicBytesMax = 512;

    public const int KeyBytesMax = 256;

    public const int OwnerBytesMax = 256;

    public const int RefBytesMax = 32;

    public const int MetaBytesMax = 4 * 1024;

    /// <summary>The payload of a topic message, which is split across frames.</summary>
    public const int TopicMessageBytesMax = 16 * 1024 * 1024;

    /// <summary>The name or sender of a topic message, or the name of a channel.</summary>
    public const int MessageNameBytesMax = 256;

    /// <summary>
    /// The size limit for the reason given when a presence is removed by a caller other than its owner: one or two readable lines.
    /// </summary>
    public const int RemovalTextBytesMax = 256;

    /// <summary>The number of application messages, or parts of them, in one frame.</summary>
    public const int MessagePartsMax = 4_096;

    public const int AddressBytesMax = NodeAddress.BytesMax;

    public const int ClusterNameBytesMax = 255;

    /// <summary>The name or value of a mismatched setting in a rejected handshake.</summary>
    public const int SettingBytesMax = 255;

    /// <summary>
    /// The size limit for the error sent to a program outside the cluster for a rejected call. It names a limit, its value and the option.
    /// </summary>
    public const int RefusalBytesMax = 1024;

    /// <summary>All error texts in one response. They double in size when decoded, and must leave room for the other results.</summary>
    public const int RefusalsBytesMax = 32 * 1024;

    /// <summary>A leave grace bridges a reconnect. For periods as long as a day, use a lease.</summary>
    public static readonly TimeSpan LeaveGraceMax = TimeSpan.FromDays(1);

    /// <summary>The number of presences in one message. A sender budgets 48 bytes for each, plus its texts.</summary>
    public const int EntriesMax = MessageBytesMax / 48;

    public const int RemovalsMax = MessageBytesMax / Removal.EncodedBytesMax;

    /// <summary>The number of lease calls in one message.</summary>
    public const int LeaseCallsMax = 1_000;

    public const int ShardsMax = 256;

    public const int BucketsPerShardMax = 1024;

    /// <summary>The number of hashes that fit in one digest, the message with which nodes compare their states bucket by bucket.</summary>
    public const int BucketsMax = MessageBytesMax / sizeof(ulong);

    /// <summary>
    /// The number of replication progress counters (contexts) in one digest. A sender budgets 48 bytes for each, plus its address.
    /// </summary>
    public const int ContextsMax = MessageBytesMax / 48;

    /// <summary>The number of membership updates in one message.</summary>
    public const int UpdatesMax = MembershipOptions.UpdatesPerMessageMax;

    /// <summary>The number of neighbors, the nodes that relay changes in a large cluster, listed in one reply to a ping.</summary>
    public const int NeighborsMax = MembershipOptions.NeighborsMax;

    /// <summary>The number of nodes in one exchange of known peers (a HyParView shuffle), with the largest allowed settings.</summary>
    public const int ShuffledNodesMax = 201;

    /// <summary>The number of broadcast ids in one IHave message, which lists the broadcasts that a node has received.</summary>
    public const int AnnouncementsMax = BroadcastOptions.AnnouncementsMax;

    /// <summary>More hops than any random walk or broadcast needs.</summary>
    public const int HopsMax = 1_000;

    /// <summary>The number of addresses that membership can track.</summary>
    public const int NodesMax = 1000;

    /// <summary>
    /// The member list in a Welcome, the response to a handshake. A sender budgets 32 bytes for each member, plus its address.
    /// </summary>
    public const int MembersBytesMax = 56 * 1024;
}
