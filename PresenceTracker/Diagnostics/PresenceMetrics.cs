using System.Diagnostics.Metrics;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Diagnostics;

/// <summary>The counters of a node. Its gauges are in <see cref="Actors.NodeGauges"/>. Thread-safe.</summary>
internal sealed class PresenceMetrics : NodeMeter
{
    // The peer tag for all senders that are not members. They can claim any address, which would create unbounded time series.
    public const string UnknownPeer = "unknown";

    private readonly NodeDirectory _nodes;
    private readonly Counter<long> _gossipSent;
    private readonly Counter<long> _gossipReceived;
    private readonly Counter<long> _membershipSent;
    private readonly Counter<long> _membershipReceived;
    private readonly Counter<long> _overlaySent;
    private readonly Counter<long> _overlayReceived;
    private readonly Counter<long> _replicationMessages;
    private readonly Counter<long> _replicatedPresences;
    private readonly Counter<long> _violations;
    private readonly Counter<long> _leases;
    private readonly Counter<long> _discoveryFaults;
    private readonly Counter<long> _leaseEndsForgotten;
    private readonly Counter<long> _lagged;
    private readonly Counter<long> _bansRejected;
    private readonly Counter<long> _backgroundFailures;
    private readonly Counter<long> _shardsDown;
    private readonly Counter<long> _messagesDropped;
    private readonly Counter<long> _messagesUnread;

    public PresenceMetrics(NodeDirectory nodes)
        : base(nodes.Self.Address)
    {
        _nodes = nodes;
        _gossipSent = Counter(
            "presence.gossip.sent",
            "{message}",
            "Presence replication (gossip) messages sent to other nodes, by kind and peer."
        );
        _gossipReceived = Counter(
            "presence.gossip.received",
            "{message}",
            "Presence replication (gossip) messages received from other nodes, by kind and peer."
        );
        _membershipSent = Counter(
            "presence.membership.sent",
            "{message}",
            "Cluster join and failure detection messages sent to other nodes, by kind."
        );
        _membershipReceived = Counter(
            "presence.membership.received",
            "{message}",
            "Cluster join and failure detection messages received from other nodes, by kind."
        );
        _overlaySent = Counter(
            "presence.overlay.sent",
            "{message}",
            "Messages sent on the overlay network that relays changes in a large cluster, by kind."
        );
        _overlayReceived = Counter(
            "presence.overlay.received",
            "{message}",
            "Messages received on the overlay network that relays changes in a large cluster, by kind."
        );
        _replicationMessages = Counter(
            "presence.dots.messages",
            "{message}",
            "Number of replication messages received from other nodes, by outcome (such as Applied or Stale)."
        );
        _replicatedPresences = Counter(
            "presence.dots.entries",
            "{presence}",
            "Presences received in replication messages from other nodes."
        );
        _violations = Counter("presence.violations", "{message}", "Messages from other nodes that violated the cluster protocol, by kind.");
        _leases = Counter(
            "presence.leases.forwarded",
            "{request}",
            "Requests to change a presence that were forwarded to the node that holds it, by outcome."
        );
        _discoveryFaults = Counter(
            "presence.discovery.faults",
            "{fault}",
            "DNS names, file lines and multicast datagrams that node discovery could not use."
        );
        _leaseEndsForgotten = Counter(
            "presence.leases.ends.forgotten",
            "{lease}",
            "Records of ended leases that this node discarded early because there were too many. "
                + "A node that missed the end of such a lease may list its presences until the lease expires."
        );
        _lagged = Counter(
            "presence.subscriptions.lagged",
            "{subscription}",
            "Times that a slow subscriber's queue overflowed, so that it skipped to the current presence list."
        );
        _bansRejected = Counter("presence.bans.rejected", "{ban}", "Bans rejected because the ban table is full.");
        _backgroundFailures = Counter(
            "presence.background.failures",
            "{failure}",
            "Unexpected exceptions in background tasks, by task. A failed loop is restarted."
        );
        _shardsDown = Counter("presence.shards.down", "{shard}", "Shards that stay down after repeated crashes.");
        _messagesDropped = Counter(
            "presence.delivery.dropped",
            "{message}",
            "Application messages dropped because the destination node was unreachable or this node stopped."
        );
        _messagesUnread = Counter(
            "presence.delivery.unread",
            "{message}",
            "Application messages dropped because a subscriber on this node read too slowly."
        );
    }

    public void MessagesDropped(NodeId to, int count) => _messagesDropped.Add(count, Node, Peer(to));

    public void BanRejected() => _bansRejected.Add(1, Node);

    public void MessagesUnread(int count) => _messagesUnread.Add(count, Node);

    public void Violated(string kind, NodeId from) => _violations.Add(1, Node, Tag("kind", kind), Peer(from));

    public void GossipSent(NodeId to, GossipMessage message) => _gossipSent.Add(1, Node, Kind(message), Tag("peer", to.Address));

    public void GossipReceived(NodeId from, GossipMessage message) => _gossipReceived.Add(1, Node, Kind(message), Peer(from));

    public void MembershipSent(MembershipMessage message) => _membershipSent.Add(1, Node, Kind(message));

    public void MembershipReceived(MembershipMessage message) => _membershipReceived.Add(1, Node, Kind(message));

    public void OverlaySent(object message) => _overlaySent.Add(1, Node, Kind(message));

    public void OverlayReceived(object message) => _overlayReceived.Add(1, Node, Kind(message));

    public void Misaddressed() => _violations.Add(1, Node, Tag("kind", "Misaddressed"), Tag("peer", UnknownPeer));

    public void ChangesDelivered(ApplyVerdict verdict, int entryCount)
    {
        _replicationMessages.Add(1, Node, Tag("verdict", verdict.ToString()));
        _replicatedPresences.Add(entryCount, Node);
    }

    public void LeaseForwarded(LeaseOutcome outcome) => _leases.Add(1, Node, Tag("outcome", outcome.ToString()));

    public void BackgroundTaskFailed(string task) => _backgroundFailures.Add(1, Node, new("task", task));

    public void LeaseEndsForgotten(int count) => _leaseEndsForgotten.Add(count, Node);

    public void MembershipViolated(MembershipViolation violation) =>
        _violations.Add(1, Node, Tag("kind", violation.Kind.ToString()), Peer(violation.Address));

    public void DiscoveryFailed(string source, string kind, long count) =>
        _discoveryFaults.Add(count, Node, Tag("source", source), Tag("kind", kind));

    public void SubscriberLagged() => _lagged.Add(1, Node);

    public void ShardStaysDown(int shard) => _shardsDown.Add(1, Node, Tag("shard", shard));

    public static KeyValuePair<string, object?> Tag(string name, object value) => new(name, value);

    private static KeyValuePair<string, object?> Kind(object message) => Tag("kind", message.GetType().Name);

    private KeyValuePair<string, object?> Peer(NodeId node) => Tag("peer", _nodes.Knows(node) ? node.Address : UnknownPeer);

    private KeyValuePair<string, object?> Peer(string? address) =>
        Tag("peer", address is not null && _nodes.Knows(address) ? address : UnknownPeer);
}
