using Microsoft.Extensions.Logging;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Diagnostics;

/// <summary>The log messages of a node. Never reuse or renumber an event id. 1030 and 1039 are retired.</summary>
internal static partial class NodeLog
{
    [LoggerMessage(1000, LogLevel.Information, "The presence tracker is starting at {Address} with Akka.Cluster membership.")]
    public static partial void TrackerStartingInAkkaCluster(this ILogger log, string address);

    [LoggerMessage(1001, LogLevel.Information, "The presence tracker is starting at {Address} in cluster {Cluster} with seeds [{Seeds}].")]
    public static partial void TrackerStarting(this ILogger log, string address, string cluster, string seeds);

    [LoggerMessage(1002, LogLevel.Information, "The presence tracker at {Address} is ready, with {Others} other nodes")]
    public static partial void TrackerReady(this ILogger log, string address, int others);

    [LoggerMessage(1003, LogLevel.Error, "The presence tracker at {Address} has stopped: {Reason}")]
    public static partial void TrackerFailed(this ILogger log, string address, string reason);

    [LoggerMessage(1004, LogLevel.Information, "The presence tracker at {Address} has left its cluster")]
    public static partial void TrackerLeft(this ILogger log, string address);

    [LoggerMessage(
        1008,
        LogLevel.Warning,
        "The actor system {System} has a tracker, and AddPresenceTracker() or AddPresence() started a second one. They do not "
            + "share presences. To use one tracker, call services.AddSingleton(system) with that actor system, and call "
            + "PresenceTrackerExtension.For(system) before the host starts. "
            + "To run two clusters on purpose, give them different names (presence.cluster-name)."
    )]
    public static partial void SeparateTrackers(this ILogger log, string system);

    [LoggerMessage(1010, LogLevel.Error, "Shard {Shard} stays down after repeated crashes. The node is not ready; restart it.")]
    public static partial void ShardDown(this ILogger log, int shard);

    [LoggerMessage(
        1011,
        LogLevel.Warning,
        "Node {Node} is ready: alone, because no other node has responded. It will keep trying to connect."
    )]
    public static partial void NodeReadyAlone(this ILogger log, string node);

    [LoggerMessage(1095, LogLevel.Warning, "Node {Node} is not ready. {Reason}")]
    public static partial void WaitingForPeers(this ILogger log, string node, string reason);

    [LoggerMessage(1012, LogLevel.Information, "Node {Node} is ready: joined and synced.")]
    public static partial void NodeReady(this ILogger log, string node);

    [LoggerMessage(
        1013,
        LogLevel.Warning,
        "Peers know a later incarnation at {Address}: a run of this node with a later start time, "
            + "for example because the clock went backwards. This node continues with the new id {Node}."
    )]
    public static partial void IncarnationRaised(this ILogger log, string address, NodeId node);

    [LoggerMessage(1014, LogLevel.Error, "The presence tracker is stopping: {Reason}")]
    public static partial void TrackerStopping(this ILogger log, string reason);

    [LoggerMessage(
        1015,
        LogLevel.Warning,
        "Node {Node} was rejected because it is not a member of this Akka.Cluster. "
            + "Use the same presence.membership.kind on all nodes, or add the node to the cluster."
    )]
    public static partial void PeerOutsideCluster(this ILogger log, string node);

    [LoggerMessage(1016, LogLevel.Information, "Node {Node} is up")]
    public static partial void PeerUp(this ILogger log, string node);

    [LoggerMessage(1017, LogLevel.Warning, "Node {Node} is down: it is not responding, so its presences are hidden")]
    public static partial void PeerDown(this ILogger log, string node);

    [LoggerMessage(1018, LogLevel.Information, "Node {Node} is back, and its presences are shown again once they are up to date")]
    public static partial void PeerReturned(this ILogger log, string node);

    [LoggerMessage(
        1043,
        LogLevel.Warning,
        "This node was paused for about {Seconds} s, so other nodes may have marked it down. "
            + "Check for a suspended process or virtual machine, CPU starvation, or a long garbage collection."
    )]
    public static partial void NodePaused(this ILogger log, long seconds);

    [LoggerMessage(1019, LogLevel.Information, "Node {Node} has left")]
    public static partial void PeerLeft(this ILogger log, string node);

    [LoggerMessage(1020, LogLevel.Information, "Node {Node} is removed, along with its presences")]
    public static partial void PeerRemoved(this ILogger log, string node);

    [LoggerMessage(
        1021,
        LogLevel.Warning,
        "Akka.Remote has quarantined the connection with node {Node}. "
            + "The two nodes will list different presences until one of them is restarted."
    )]
    public static partial void PeerQuarantined(this ILogger log, string node);

    [LoggerMessage(
        1022,
        LogLevel.Warning,
        "No answer from the seed {Seed}. "
            + "It is unreachable, advertises a different address, or only one of the two nodes uses TLS. Retrying."
    )]
    public static partial void SeedNotResponding(this ILogger log, string seed);

    [LoggerMessage(1023, LogLevel.Warning, "Node discovery using {Method}: {Status}")]
    public static partial void DiscoveryStatusChanged(this ILogger log, string method, string status);

    [LoggerMessage(1024, LogLevel.Information, "Discovered node addresses: [{Addresses}]")]
    public static partial void NodesDiscovered(this ILogger log, string addresses);

    [LoggerMessage(
        1025,
        LogLevel.Warning,
        "{Situation}, but no other machine can reach this node, because it advertises {Address}. "
            + "Configure this machine's network address (--node-host, NodeHost, {Setting})"
    )]
    public static partial void LoopbackAdvertised(this ILogger log, string situation, string address, string setting);

    [LoggerMessage(1026, LogLevel.Warning, "The seed {Seed} does not resolve, and the lookup will be retried: {Error}")]
    public static partial void SeedNotResolved(this ILogger log, string seed, string error);

    [LoggerMessage(
        1027,
        LogLevel.Information,
        "An application or operator on node {Node} applied the action {Action} to {Count} presences that this node holds."
    )]
    public static partial void HolderRequestReceived(this ILogger log, NodeId node, HolderAction action, int count);

    [LoggerMessage(1028, LogLevel.Warning, "Failed to handle a request from node {Node} for {Count} presences: {Error}")]
    public static partial void PeerRequestFailed(this ILogger log, NodeId node, int count, string? error);

    [LoggerMessage(1029, LogLevel.Warning, "This node has stopped publishing presence changes (PresenceNews) for some topics: {Error}")]
    public static partial void PublishingStopped(this ILogger log, string error);

    [LoggerMessage(
        1031,
        LogLevel.Warning,
        "This node lists only its own presences until another node uses it as a seed. "
            + "presence.seeds is empty, and Akka.Cluster members are ignored because presence.membership.kind is 'own'. "
            + "Set it to 'auto', or configure seeds."
    )]
    public static partial void NoPeersConfigured(this ILogger log);

    [LoggerMessage(
        1032,
        LogLevel.Warning,
        "Akka's ClusterClientReceptionist may direct clients to cluster members that run no presence tracker, where they fail to connect. "
            + "Add this line to the HOCON of the actor system: {Line}"
    )]
    public static partial void ReceptionistRoleMissing(this ILogger log, string line);

    [LoggerMessage(
        1033,
        LogLevel.Warning,
        "The single quotes around {Key} are part of its value, because HOCON only recognizes double quotes."
    )]
    public static partial void SingleQuotesInSetting(this ILogger log, string key);

    [LoggerMessage(1034, LogLevel.Information, "Some Akka.NET settings differ from the values recommended for presence: {Differences}")]
    public static partial void AkkaSettingsDiffer(this ILogger log, string differences);

    [LoggerMessage(
        1035,
        LogLevel.Warning,
        "TLS handshake failed with node {Node}, so nothing is sent to it until a handshake succeeds: {Error}"
    )]
    public static partial void TlsHandshakeFailed(this ILogger log, string node, string error);

    [LoggerMessage(
        1036,
        LogLevel.Warning,
        "The certificate {Subject} expires at {Expiry:u}. Replace it and restart this node before then."
    )]
    public static partial void CertificateExpiring(this ILogger log, string subject, DateTime expiry);

    [LoggerMessage(1037, LogLevel.Error, "A handler of Tracker.{Name} threw an exception.")]
    public static partial void EventHandlerFailed(this ILogger log, Exception error, string name);

    [LoggerMessage(1038, LogLevel.Error, "A scheduled action failed.")]
    public static partial void ScheduledActionFailed(this ILogger log, Exception error);

    [LoggerMessage(
        1040,
        LogLevel.Warning,
        "The seed {Seed} has no {Family} address, and this node resolves names to {Family} only. See the setting {Setting}."
    )]
    public static partial void SeedAddressFamilyMismatch(this ILogger log, string seed, string family, string setting);

    [LoggerMessage(1041, LogLevel.Error, "Failed to remove the presences of the banned key {Key}.")]
    public static partial void BanEnforcementFailed(this ILogger log, Exception error, string key);

    [LoggerMessage(
        1042,
        LogLevel.Warning,
        "Timed out loading last-seen times from other nodes. This node continues without the missing times and adds any that arrive later."
    )]
    public static partial void LastSeenTimedOut(this ILogger log);

    [LoggerMessage(
        1056,
        LogLevel.Warning,
        "The link to node {Node} is broken: the node is not down, but it does not respond to this node. "
            + "Messages for it are dropped until it responds. Check the network between the two nodes."
    )]
    public static partial void LinkBroken(this ILogger log, string node);

    [LoggerMessage(1057, LogLevel.Information, "The link to node {Node} works again.")]
    public static partial void LinkRestored(this ILogger log, string node);

    [LoggerMessage(
        1058,
        LogLevel.Warning,
        "This node is stopping, and node {Node} has not acknowledged {Count} messages. They may be lost."
    )]
    public static partial void MessagesAbandoned(this ILogger log, string node, long count);

    [LoggerMessage(1059, LogLevel.Error, "A handler passed to Tracker.HandleMessagesAsync failed")]
    public static partial void MessageHandlerFailed(this ILogger log, Exception error);

    [LoggerMessage(1060, LogLevel.Warning, "The gateway rejected {Client}: its token is missing or wrong")]
    public static partial void GatewayTokenRejected(this ILogger log, IActorRef client);

    [LoggerMessage(1061, LogLevel.Warning, "Failed to serve a request of gateway client {Client}, which will retry it: {Error}")]
    public static partial void GatewayRequestFailed(this ILogger log, IActorRef client, string error);

    [LoggerMessage(1062, LogLevel.Information, "This node can no longer serve all topics. Gateway clients will move to other nodes")]
    public static partial void GatewayStopped(this ILogger log);

    [LoggerMessage(
        1063,
        LogLevel.Warning,
        "Rejected a subscription from the PresenceClient at {Client}: this node already serves its maximum of {Limit} such clients"
    )]
    public static partial void GatewayFull(this ILogger log, IActorRef client, int limit);

    [LoggerMessage(
        1064,
        LogLevel.Warning,
        "No gateway is responding: no contact point is up, or none has presence.cluster.gateway = on. Retrying"
    )]
    public static partial void GatewaySilent(this ILogger log);

    [LoggerMessage(1065, LogLevel.Information, "The gateway is not responding. Resubscribing to {Count} topics")]
    public static partial void GatewayResubscribing(this ILogger log, int count);

    [LoggerMessage(1066, LogLevel.Information, "An update from the gateway was lost. Resubscribing to {Count} topics")]
    public static partial void GatewayUpdateLost(this ILogger log, int count);

    [LoggerMessage(1067, LogLevel.Warning, "Failed to renew the lease of {Lease}")]
    public static partial void LeaseRenewalRejected(this ILogger log, string lease);

    [LoggerMessage(
        1068,
        LogLevel.Warning,
        "This node is stopping before it has joined its cluster. {Count} messages were not sent to other nodes."
    )]
    public static partial void HeldMessagesAbandoned(this ILogger log, int count);

    [LoggerMessage(1070, LogLevel.Warning, "Cannot form a cluster with node {Node}: {Difference}.")]
    public static partial void PeerSettingDiffers(this ILogger log, string node, string difference);

    [LoggerMessage(1071, LogLevel.Warning, "Node {Node} was rejected because it runs release {Release}. {Advice}.")]
    public static partial void PeerReleaseUnsupported(this ILogger log, string node, string release, string advice);

    [LoggerMessage(
        1075,
        LogLevel.Warning,
        "A function passed to UpdateAsync in topic {Topic} is unfinished after {Seconds} s. Later writes to its key no longer wait for it."
    )]
    public static partial void UpdateFunctionOverdue(this ILogger log, string topic, double seconds);

    [LoggerMessage(1076, LogLevel.Warning, "Calls to the tracker are being rejected because too many are waiting. {Error}")]
    public static partial void WaitingCallsRejected(this ILogger log, string error);

    [LoggerMessage(
        1085,
        LogLevel.Warning,
        "Failed to hand over up to {Count} leases, because no staying node confirmed them in time. The remaining nodes adopt them, as "
            + "after a crash. To allow more time, raise presence.lease-handover-timeout."
    )]
    public static partial void LeaseHandoverFailed(this ILogger log, int count);

    [LoggerMessage(1080, LogLevel.Error, "The background task {Task} failed with an unexpected exception.")]
    public static partial void BackgroundTaskFailed(this ILogger log, Exception error, string task);

    [LoggerMessage(
        1090,
        LogLevel.Warning,
        "This node is overloaded: work keeps waiting for the thread pool. "
            + "If the process is at its CPU limit, {RuntimeRemedy}raise the limit or add nodes. "
            + "If it is not, remove the calls that block its threads. {Protection}"
    )]
    public static partial void ThreadPoolOverloaded(this ILogger log, string runtimeRemedy, string protection);

    [LoggerMessage(
        1091,
        LogLevel.Warning,
        "This node is overloaded: its heap is near the limit of {Megabytes} MB. Raise the memory limit or add nodes. {Protection}"
    )]
    public static partial void HeapNearlyFull(this ILogger log, long megabytes, string protection);
}
