using System.Diagnostics.Metrics;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Diagnostics;

/// <summary>
/// The meter <c>PresenceTracker</c> of a node, and its counters. The gauges are in <see cref="Actors.NodeGauges"/>. Thread-safe.
/// </summary>
internal sealed class PresenceMetrics(NodeDirectory nodes, Meter meter) : IDisposable
{
    public const string MeterName = "PresenceTracker";

    // The peer tag for all senders that are not members. They can claim any address, which would create unbounded time series.
    public const string UnknownPeer = "unknown";

    private readonly KeyValuePair<string, object?> _node = Tag("node", nodes.Self.Address);
    private readonly Counter<long> _gossipSent = meter.CreateCounter<long>(
        "presence.gossip.sent",
        "{message}",
        "Presence replication (gossip) messages sent to other nodes, by kind and peer."
    );
    private readonly Counter<long> _gossipReceived = meter.CreateCounter<long>(
        "presence.gossip.received",
        "{message}",
        "Presence replication (gossip) messages received from other nodes, by kind and peer."
    );
    private readonly Counter<long> _membershipSent = meter.CreateCounter<long>(
        "presence.membership.sent",
        "{message}",
        "Cluster join and failure detection messages sent to other nodes, by kind."
    );
    private readonly Counter<long> _membershipReceived = meter.CreateCounter<long>(
        "presence.membership.received",
        "{message}",
        "Cluster join and failure detection messages received from other nodes, by kind."
    );
    private readonly Counter<long> _overlaySent = meter.CreateCounter<long>(
        "presence.overlay.sent",
        "{message}",
        "Messages sent on the overlay network that relays changes in a large cluster, by kind."
    );
    private readonly Counter<long> _overlayReceived = meter.CreateCounter<long>(
        "presence.overlay.received",
        "{message}",
        "Messages received on the overlay network that relays changes in a large cluster, by kind."
    );
    private readonly Counter<long> _replicationMessages = meter.CreateCounter<long>(
        "presence.dots.messages",
        "{message}",
        "Number of replication messages received from other nodes, by outcome (such as Applied or Stale)."
    );
    private readonly Counter<long> _replicatedPresences = meter.CreateCounter<long>(
        "presence.dots.entries",
        "{presence}",
        "Presences received in replication messages from other nodes."
    );
    private readonly Counter<long> _violations = meter.CreateCounter<long>(
        "presence.violations",
        "{message}",
        "Messages from other nodes that violated the cluster protocol, by kind."
    );
    private readonly Counter<long> _leases = meter.CreateCounter<long>(
        "presence.leases.forwarded",
        "{request}",
        "Requests to change a presence that were forwarded to the node that holds it, by outcome."
    );
    private readonly Counter<long> _discoveryFaults = meter.CreateCounter<long>(
        "presence.discovery.faults",
        "{fault}",
        "DNS names, file lines and multicast datagrams that node discovery could not use."
    );
    private readonly Counter<long> _leaseEndsForgotten = meter.CreateCounter<long>(
        "presence.leases.ends.forgotten",
        "{lease}",
        "Records of ended leases that this node discarded early because there were too many. "
            + "A node that missed the end of such a lease may list its presences until the lease expires."
    );
    private readonly Counter<long> _lagged = meter.CreateCounter<long>(
        "presence.subscriptions.lagged",
        "{subscription}",
        "Times that a slow subscriber's queue overflowed, so that it skipped to the current presence list."
    );
    private readonly Counter<long> _bansRejected = meter.CreateCounter<long>(
        "presence.bans.rejected",
        "{ban}",
        "Bans rejected because the ban table is full."
    );
    private readonly Counter<long> _backgroundFailures = meter.CreateCounter<long>(
        "presence.background.failures",
        "{failure}",
        "Unexpected exceptions in background tasks, by task. A failed loop is restarted."
    );
    private readonly Counter<long> _shardsDown = meter.CreateCounter<long>(
        "presence.shards.down",
        "{shard}",
        "Shards that stay down after repeated crashes."
    );
    private readonly Counter<long> _messagesDropped = meter.CreateCounter<long>(
        "presence.delivery.dropped",
        "{message}",
        "Application messages dropped because the destination node was unreachable or this node stopped."
    );
    private readonly Counter<long> _messagesUnread = meter.CreateCounter<long>(
        "presence.delivery.unread",
        "{message}",
        "Application messages dropped because a subscriber on this node read too slowly."
    );

    // The tag distinguishes several nodes in one process. Each measurement repeats it, because the Prometheus exporter renames a meter's
    // tags.
    public PresenceMetrics(NodeDirectory nodes)
        : this(nodes, new Meter(new MeterOptions(MeterName) { Tags = [Tag("node", nodes.Self.Address)] })) { }

    public Meter Meter { get; } = meter;

    public void MessagesDropped(NodeId to, int count) => _messagesDropped.Add(count, _node, Peer(to));

    public void BanRejected() => _bansRejected.Add(1, _node);

    public void MessagesUnread(int count) => _messagesUnread.Add(count, _node);

    public void DeliveryViolated(string violation, NodeId from) => _violations.Add(1, _node, Tag("kind", violation), Peer(from));

    public void GossipSent(NodeId to, GossipMessage message) => _gossipSent.Add(1, _node, Kind(message), Tag("peer", to.Address));

    public void GossipReceived(NodeId from, GossipMessage message) => _gossipReceived.Add(1, _node, Kind(message), Peer(from));

    public void MembershipSent(MembershipMessage message) => _membershipSent.Add(1, _node, Kind(message));

    public void MembershipReceived(MembershipMessage message) => _membershipReceived.Add(1, _node, Kind(message));

    public void OverlaySent(object message) => _overlaySent.Add(1, _node, Kind(message));

    public void OverlayReceived(object message) => _overlayReceived.Add(1, _node, Kind(message));

    public void Misaddressed() => _violations.Add(1, _node, Tag("kind", "Misaddressed"), Tag("peer", UnknownPeer));

    public void OverlayViolated(string violation, NodeId from) => _violations.Add(1, _node, Tag("kind", violation), Peer(from));

    public void ChangesDelivered(ApplyVerdict verdict, int entryCount)
    {
        _replicationMessages.Add(1, _node, Tag("verdict", verdict.ToString()));
        _replicatedPresences.Add(entryCount, _node);
    }

    public void GossipViolated(GossipViolation violation, NodeId from) =>
        _violations.Add(1, _node, Tag("kind", violation.ToString()), Peer(from));

    public void LeaseViolated(LeaseViolation violation, NodeId from) =>
        _violations.Add(1, _node, Tag("kind", violation.ToString()), Peer(from));

    public void LeaseForwarded(LeaseOutcome outcome) => _leases.Add(1, _node, Tag("outcome", outcome.ToString()));

    public void BackgroundTaskFailed(string task) => _backgroundFailures.Add(1, _node, new("task", task));

    public void LeaseEndsForgotten(int count) => _leaseEndsForgotten.Add(count, _node);

    public void MembershipViolated(MembershipViolation violation) =>
        _violations.Add(
            1,
            _node,
            Tag("kind", violation.Kind.ToString()),
            Tag("peer", violation.Address is { } address && nodes.Knows(address) ? address : UnknownPeer)
        );

    public void DiscoveryFailed(string source, string kind, long count) =>
        _discoveryFaults.Add(count, _node, Tag("source", source), Tag("kind", kind));

    public void SubscriberLagged() => _lagged.Add(1, _node);

    public void ShardStaysDown(int shard) => _shardsDown.Add(1, _node, Tag("shard", shard));

    public void Dispose() => Meter.Dispose();

    private KeyValuePair<string, object?> Peer(NodeId node) => Tag("peer", nodes.Knows(node) ? node.Address : UnknownPeer);

    public static KeyValuePair<string, object?> Tag(string name, object value) => new(name, value);

    private static KeyValuePair<string, object?> Kind(object message) => Tag("kind", message.GetType().Name);
}
