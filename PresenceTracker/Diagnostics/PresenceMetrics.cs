using System.Collections.Frozen;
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

    private static readonly (string Name, string Unit, string Description)[] Definitions =
    [
        ("presence.gossip.sent", "{message}", "Presence replication (gossip) messages sent to other nodes, by kind and peer."),
        ("presence.gossip.received", "{message}", "Presence replication (gossip) messages received from other nodes, by kind and peer."),
        ("presence.membership.sent", "{message}", "Cluster join and failure detection messages sent to other nodes, by kind."),
        ("presence.membership.received", "{message}", "Cluster join and failure detection messages received from other nodes, by kind."),
        ("presence.overlay.sent", "{message}", "Messages sent on the overlay network that relays changes in a large cluster, by kind."),
        (
            "presence.overlay.received",
            "{message}",
            "Messages received on the overlay network that relays changes in a large cluster, by kind."
        ),
        (
            "presence.dots.messages",
            "{message}",
            "Number of replication messages received from other nodes, by outcome (such as Applied or Stale)."
        ),
        ("presence.dots.entries", "{presence}", "Presences received in replication messages from other nodes."),
        ("presence.violations", "{message}", "Messages from other nodes that violated the cluster protocol, by kind."),
        (
            "presence.leases.forwarded",
            "{request}",
            "Requests to change a presence that were forwarded to the node that holds it, by outcome."
        ),
        ("presence.discovery.faults", "{fault}", "DNS names, file lines and multicast datagrams that node discovery could not use."),
        (
            "presence.leases.ends.forgotten",
            "{lease}",
            "Records of ended leases that this node discarded early because there were too many. "
                + "A node that missed the end of such a lease may list its presences until the lease expires."
        ),
        (
            "presence.subscriptions.lagged",
            "{subscription}",
            "Times that a slow subscriber's queue overflowed, so that it skipped to the current presence list."
        ),
        ("presence.bans.rejected", "{ban}", "Bans rejected because the ban table is full."),
        ("presence.background.failures", "{failure}", "Unexpected exceptions in background tasks, by task. A failed loop is restarted."),
        ("presence.shards.down", "{shard}", "Shards that stay down after repeated crashes."),
        (
            "presence.delivery.dropped",
            "{message}",
            "Application messages dropped because the destination node was unreachable or this node stopped."
        ),
        ("presence.delivery.unread", "{message}", "Application messages dropped because a subscriber on this node read too slowly."),
    ];

    private readonly NodeDirectory _nodes;
    private readonly FrozenDictionary<string, Counter<long>> _counters;

    public PresenceMetrics(NodeDirectory nodes)
        : base(nodes.Self.Address)
    {
        _nodes = nodes;
        _counters = Definitions.ToFrozenDictionary(row => row.Name, row => Counter(row.Name, row.Unit, row.Description));
    }

    public void MessagesDropped(NodeId to, int count) => _counters["presence.delivery.dropped"].Add(count, Node, Peer(to));

    public void BanRejected() => _counters["presence.bans.rejected"].Add(1, Node);

    public void MessagesUnread(int count) => _counters["presence.delivery.unread"].Add(count, Node);

    public void Violated(string kind, NodeId from) => _counters["presence.violations"].Add(1, Node, Tag("kind", kind), Peer(from));

    public void GossipSent(NodeId to, GossipMessage message) =>
        _counters["presence.gossip.sent"].Add(1, Node, Kind(message), Tag("peer", to.Address));

    public void GossipReceived(NodeId from, GossipMessage message) =>
        _counters["presence.gossip.received"].Add(1, Node, Kind(message), Peer(from));

    public void MembershipSent(MembershipMessage message) => _counters["presence.membership.sent"].Add(1, Node, Kind(message));

    public void MembershipReceived(MembershipMessage message) => _counters["presence.membership.received"].Add(1, Node, Kind(message));

    public void OverlaySent(object message) => _counters["presence.overlay.sent"].Add(1, Node, Kind(message));

    public void OverlayReceived(object message) => _counters["presence.overlay.received"].Add(1, Node, Kind(message));

    public void Misaddressed() => _counters["presence.violations"].Add(1, Node, Tag("kind", "Misaddressed"), Tag("peer", UnknownPeer));

    public void ChangesDelivered(ApplyVerdict verdict, int entryCount)
    {
        _counters["presence.dots.messages"].Add(1, Node, Tag("verdict", verdict.ToString()));
        _counters["presence.dots.entries"].Add(entryCount, Node);
    }

    public void LeaseForwarded(LeaseOutcome outcome) =>
        _counters["presence.leases.forwarded"].Add(1, Node, Tag("outcome", outcome.ToString()));

    public void BackgroundTaskFailed(string task) => _counters["presence.background.failures"].Add(1, Node, new("task", task));

    public void LeaseEndsForgotten(int count) => _counters["presence.leases.ends.forgotten"].Add(count, Node);

    public void MembershipViolated(MembershipViolation violation) =>
        _counters["presence.violations"].Add(1, Node, Tag("kind", violation.Kind.ToString()), Peer(violation.Address));

    public void DiscoveryFailed(string source, string kind, long count) =>
        _counters["presence.discovery.faults"].Add(count, Node, Tag("source", source), Tag("kind", kind));

    public void SubscriberLagged() => _counters["presence.subscriptions.lagged"].Add(1, Node);

    public void ShardStaysDown(int shard) => _counters["presence.shards.down"].Add(1, Node, Tag("shard", shard));

    public static KeyValuePair<string, object?> Tag(string name, object value) => new(name, value);

    private static KeyValuePair<string, object?> Kind(object message) => Tag("kind", message.GetType().Name);

    private KeyValuePair<string, object?> Peer(NodeId node) => Tag("peer", _nodes.Knows(node) ? node.Address : UnknownPeer);

    private KeyValuePair<string, object?> Peer(string? address) =>
        Tag("peer", address is not null && _nodes.Knows(address) ? address : UnknownPeer);
}
