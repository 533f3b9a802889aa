using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using PresenceTracker.Actors;
using PresenceTracker.Discovery;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;
using PresenceTracker.Reading;
using PresenceTracker.Subscriptions;
using PresenceTracker.Wire;

namespace PresenceTracker.Diagnostics;

/// <summary>
/// All metrics of the tracker, under the meter <c>PresenceTracker</c>. Observable instruments are read on demand from the state that the
/// node's components have published. Thread-safe.
/// </summary>
internal sealed class PresenceMetrics : IDisposable
{
    public const string MeterName = "PresenceTracker";

    // What a stranger calls itself must not become a series: it can call itself anything.
    private const string Stranger = "unknown";

    private static readonly LeaveReason[] Reasons = Enum.GetValues<LeaveReason>();

    private readonly NodeRuntime _runtime;
    private readonly Meter _meter;
    private readonly KeyValuePair<string, object?> _node;
    private readonly ConcurrentDictionary<IReaderQueue, int> _subscriptions = new();
    private readonly Counter<long> _gossipSent;
    private readonly Counter<long> _gossipReceived;
    private readonly Counter<long> _membershipSent;
    private readonly Counter<long> _membershipReceived;
    private readonly Counter<long> _overlaySent;
    private readonly Counter<long> _overlayReceived;
    private readonly Counter<long> _dots;
    private readonly Counter<long> _entries;
    private readonly Counter<long> _violations;
    private readonly Counter<long> _leases;
    private readonly Counter<long> _discoveryFaults;
    private readonly Counter<long> _endsForgotten;
    private readonly Counter<long> _lagged;
    private readonly Counter<long> _shardsDown;
    private readonly Counter<long> _messagesDropped;
    private readonly Counter<long> _messagesUnread;
    private readonly Counter<long> _bansRejected;
    private int _removedNodes;
    private int _neighbors;

    public PresenceMetrics(NodeRuntime runtime)
    {
        _runtime = runtime;
        _node = Tag("node", runtime.StartedAs.Address);

        // Tells the nodes of one process apart. Prometheus has what a measurement says of itself as it is, and what its meter says under
        // another name.
        _meter = new Meter(new MeterOptions(MeterName) { Tags = [_node] });
        ObserveReadable();
        ObserveSubscriptions();
        ObservePeers();
        ObserveTraffic();
        _gossipSent = _meter.CreateCounter<long>(
            "presence.gossip.sent",
            "{message}",
            "Presence replication (gossip) messages sent to other nodes, by kind and peer."
        );
        _gossipReceived = _meter.CreateCounter<long>(
            "presence.gossip.received",
            "{message}",
            "Presence replication (gossip) messages received from other nodes, by kind and peer."
        );
        _membershipSent = _meter.CreateCounter<long>(
            "presence.membership.sent",
            "{message}",
            "Cluster join and failure detection messages sent to other nodes, by kind."
        );
        _membershipReceived = _meter.CreateCounter<long>(
            "presence.membership.received",
            "{message}",
            "Cluster join and failure detection messages received from other nodes, by kind."
        );
        _overlaySent = _meter.CreateCounter<long>(
            "presence.overlay.sent",
            "{message}",
            "Messages sent on the overlay network that relays changes in a large cluster, by kind."
        );
        _overlayReceived = _meter.CreateCounter<long>(
            "presence.overlay.received",
            "{message}",
            "Messages received on the overlay network that relays changes in a large cluster, by kind."
        );
        _dots = _meter.CreateCounter<long>(
            "presence.dots.messages",
            "{message}",
            "Number of replication messages received from other nodes, by outcome (such as Applied or Stale)."
        );
        _entries = _meter.CreateCounter<long>(
            "presence.dots.entries",
            "{presence}",
            "Presences received in replication messages from other nodes."
        );
        _violations = _meter.CreateCounter<long>(
            "presence.violations",
            "{message}",
            "Messages from other nodes that violated the cluster protocol, by kind."
        );
        _leases = _meter.CreateCounter<long>(
            "presence.leases.forwarded",
            "{request}",
            "Requests to change a presence that were forwarded to the node that holds it, by outcome."
        );
        _discoveryFaults = _meter.CreateCounter<long>(
            "presence.discovery.faults",
            "{fault}",
            "DNS names, file lines and multicast datagrams that node discovery could not use."
        );
        _endsForgotten = _meter.CreateCounter<long>(
            "presence.leases.ends.forgotten",
            "{lease}",
            "Records of ended leases that this node discarded early because there were too many. "
                + "A node that missed the end of such a lease may list its presences until the lease expires."
        );
        _lagged = _meter.CreateCounter<long>(
            "presence.subscriptions.lagged",
            "{subscription}",
            "Times that a slow subscriber's queue overflowed, so that it skipped to the current presence list."
        );
        _bansRejected = _meter.CreateCounter<long>("presence.bans.rejected", "{ban}", "Bans rejected because the ban table is full.");
        _meter.CreateObservableGauge("presence.bans.size", () => Of(runtime.Bans.Bytes), "By", "Estimated memory of the ban table.");
        _meter.CreateObservableGauge(
            "presence.lastseen.keys",
            () => Of(runtime.LastSeen.KeyCount),
            "{key}",
            "Keys in the last-seen table."
        );
        _shardsDown = _meter.CreateCounter<long>("presence.shards.down", "{shard}", "Shards that stay down after repeated crashes.");
        _messagesDropped = _meter.CreateCounter<long>(
            "presence.delivery.dropped",
            "{message}",
            "Application messages dropped because the destination node was unreachable or this node stopped."
        );
        _messagesUnread = _meter.CreateCounter<long>(
            "presence.delivery.unread",
            "{message}",
            "Application messages dropped because a subscriber on this node read too slowly."
        );
    }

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

    public void Misaddressed() => _violations.Add(1, _node, Tag("kind", "Misaddressed"), Tag("peer", Stranger));

    public void OverlayViolated(string violation, NodeId from) => _violations.Add(1, _node, Tag("kind", violation), Peer(from));

    /// <summary>So many neighbours the node speaks to alone; none if it speaks to all.</summary>
    public void Neighbors(int count) => Volatile.Write(ref _neighbors, count);

    public void DotsDelivered(ApplyVerdict verdict, int entryCount)
    {
        _dots.Add(1, _node, Tag("verdict", verdict.ToString()));
        _entries.Add(entryCount, _node);
    }

    public void GossipViolated(GossipViolation violation, NodeId from) =>
        _violations.Add(1, _node, Tag("kind", violation.ToString()), Peer(from));

    public void LeaseViolated(LeaseViolation violation, NodeId from) =>
        _violations.Add(1, _node, new KeyValuePair<string, object?>("kind", violation.ToString()), Peer(from));

    public void LeaseForwarded(LeaseOutcome outcome) =>
        _leases.Add(1, _node, new KeyValuePair<string, object?>("outcome", outcome.ToString()));

    public void LeaseEndsForgotten(int count) => _endsForgotten.Add(count, _node);

    public void MembershipViolated(MembershipViolation violation) =>
        _violations.Add(
            1,
            _node,
            Tag("kind", violation.Kind.ToString()),
            Tag("peer", violation.Address is { } address && _runtime.Directory.Knows(address) ? address : Stranger)
        );

    public void DiscoveryFailed(DiscoverySource source, DiscoveryFault fault) =>
        _discoveryFaults.Add(fault.Count, _node, Tag("source", source.ToString()), Tag("kind", fault.Kind.ToString()));

    /// <summary>So many removed nodes are remembered.</summary>
    public void RemovedNodes(int count) => Volatile.Write(ref _removedNodes, count);

    /// <summary>Also each time that it has been resynchronised: one that lags stays open.</summary>
    public void SubscriptionBegan(IReaderQueue subscription) => _subscriptions[subscription] = 0;

    public void SubscriptionEnded(IReaderQueue subscription) => _subscriptions.TryRemove(subscription, out _);

    public void SubscriberLagged() => _lagged.Add(1, _node);

    public void ShardStaysDown(int shard) => _shardsDown.Add(1, _node, Tag("shard", shard));

    /// <summary>Measures how many messages at the node port were refused as malformed.</summary>
    public void Observe(PresenceSerializer serializer) =>
        _meter.CreateObservableCounter(
            "presence.wire.refused",
            () => Of(serializer.Refused),
            "{message}",
            "Malformed messages rejected at the node port."
        );

    public void Dispose() => _meter.Dispose();

    private void ObserveReadable()
    {
        _meter.CreateObservableGauge(
            "presence.presences",
            () => Of(_runtime.Views.Sum(view => view.PresenceCount)),
            "{presence}",
            "Presences listed on this node, including those held by other nodes."
        );
        _meter.CreateObservableGauge(
            "presence.presences.own",
            () => Of(NodeStatuses.OwnPresenceCount(_runtime)),
            "{presence}",
            "Presences held by this node."
        );
        _meter.CreateObservableGauge(
            "presence.topics",
            () => Of(_runtime.Views.Sum(view => (long)view.TopicCount)),
            "{topic}",
            "Topics with at least one presence."
        );
        _meter.CreateObservableCounter(
            "presence.changes",
            Changes,
            "{change}",
            "Joins, updates and leaves applied on this node, with leaves by reason."
        );
        _meter.CreateObservableGauge(
            "presence.nodes",
            () =>
                _runtime
                    .Directory.Nodes.CountBy(entry => entry.State)
                    .Select(state => Of(state.Value, Tag("state", state.Key.ToString())))
                    .Append(Of(Volatile.Read(ref _removedNodes), Tag("state", nameof(MemberState.Removed)))),
            "{node}",
            "Other nodes, by their state as seen from this node."
        );
        _meter.CreateObservableGauge(
            "presence.nodes.quarantined",
            () => Of(_runtime.Quarantines.Processes.Count),
            "{node}",
            "Nodes quarantined by Akka.Remote. Restart this node or the quarantined node."
        );
        _meter.CreateObservableGauge(
            "presence.shards.queued",
            MailboxSizes,
            "{message}",
            "Messages waiting for a shard, the actor that processes a subset of the topics."
        );
    }

    private void ObserveSubscriptions()
    {
        _meter.CreateObservableGauge(
            "presence.subscriptions",
            () => Of(_subscriptions.Count),
            "{subscription}",
            "Open subscriptions to presence changes on this node."
        );
        _meter.CreateObservableGauge(
            "presence.subscriptions.queued",
            () => Of(Queued().Sum()),
            "{diff}",
            "Batches of presence changes that subscribers on this node have not read yet."
        );
        _meter.CreateObservableGauge(
            "presence.subscriptions.queued.max",
            () => Of(Queued().DefaultIfEmpty().Max()),
            "{diff}",
            "Batches of presence changes that the slowest subscriber has not read yet."
        );
    }

    private void ObservePeers()
    {
        _meter.CreateObservableCounter(
            "presence.gossip.rounds",
            () => Of(_runtime.Gossip.Rounds),
            "{round}",
            "Rounds in which this node compared its state with other nodes to find missed changes."
        );
        _meter.CreateObservableGauge(
            "presence.overlay.neighbors",
            () => Of(Volatile.Read(ref _neighbors)),
            "{node}",
            "Nodes that this node relays changes to in a large cluster. 0 in a small cluster, where all nodes connect directly."
        );
        _meter.CreateObservableGauge(
            "presence.peers.blocked",
            () => Of(_runtime.Gossip.Peers.Count(peer => peer.IsBlocked)),
            "{node}",
            "Nodes to which this node has paused sending presence changes until they acknowledge earlier ones."
        );
        _meter.CreateObservableGauge(
            "presence.pushes.unacknowledged",
            () => PerPeer(peer => peer.UnacknowledgedPushes),
            "{message}",
            "Messages with presence changes that another node has not acknowledged yet, by peer."
        );
        _meter.CreateObservableGauge(
            "presence.pushes.unacknowledged.bytes",
            () => PerPeer(peer => peer.UnacknowledgedBytes),
            "By",
            "Estimated size of the presence changes that another node has not acknowledged yet, by peer."
        );
        _meter.CreateObservableGauge(
            "presence.lag.operations",
            () => PerPeer(peer => (long)peer.Lag),
            "{operation}",
            "Replication lag: presence changes made on another node that this node has not applied yet, by peer."
        );
        _meter.CreateObservableGauge(
            "presence.lag.time",
            () => PerPeer(peer => peer.Behind.TotalSeconds),
            "s",
            "Replication lag: how long this node has been waiting for a presence change made on another node, by peer."
        );
    }

    private void ObserveTraffic()
    {
        _meter.CreateObservableGauge(
            "presence.delivery.queued",
            () => Of(_runtime.Messages.QueuedBytes),
            "By",
            "Size of the application messages that are queued for the slowest other node."
        );
        _meter.CreateObservableGauge(
            "presence.links.broken",
            BrokenLinks,
            "{link}",
            "1 if this node cannot reach the peer directly although the peer is not marked down; otherwise 0."
        );
        _meter.CreateObservableCounter(
            "presence.messages.sent",
            () => Traffic(peer => peer.Sent.Messages),
            "{message}",
            "Messages sent to a peer."
        );
        _meter.CreateObservableCounter(
            "presence.messages.received",
            () => Traffic(peer => peer.Received.Messages),
            "{message}",
            "Messages received from a peer."
        );
        _meter.CreateObservableCounter(
            "presence.bytes.sent",
            () => Traffic(peer => peer.Sent.Bytes),
            "By",
            "Encoded bytes sent to a peer."
        );
        _meter.CreateObservableCounter(
            "presence.bytes.received",
            () => Traffic(peer => peer.Received.Bytes),
            "By",
            "Encoded bytes received from a peer."
        );
    }

    private IEnumerable<Measurement<long>> Changes() =>
        [
            Of(_runtime.Views.Sum(view => view.Changes.Joined), Tag("change", nameof(PresenceEventKind.Joined))),
            Of(_runtime.Views.Sum(view => view.Changes.Updated), Tag("change", nameof(PresenceEventKind.Updated))),
            .. Reasons.Select(reason =>
                Of(
                    _runtime.Views.Sum(view => view.Changes.Left(reason)),
                    Tag("change", nameof(PresenceEventKind.Left)),
                    Tag("reason", reason.ToString())
                )
            ),
        ];

    private IEnumerable<Measurement<int>> MailboxSizes() =>
        !_runtime.Shards.IsCompletedSuccessfully
            ? []
            : _runtime
                .Shards.Result.OfType<ActorRefWithCell>()
                .Select((shard, index) => Of(shard.Underlying.NumberOfMessages, Tag("shard", index)));

    private IEnumerable<Measurement<int>> BrokenLinks() =>
        from node in _runtime.Directory.Nodes
        select Of(_runtime.Messages.BrokenLinks.Contains(node.Record.Node) ? 1 : 0, Tag("peer", node.Record.Node.Address));

    private IEnumerable<int> Queued() => _subscriptions.Select(entry => entry.Key.Queued);

    private IEnumerable<Measurement<T>> PerPeer<T>(Func<PeerProgress, T> value)
        where T : struct => _runtime.Gossip.Peers.Select(peer => Of(value(peer), Tag("peer", peer.Peer.Address)));

    private IEnumerable<Measurement<long>> Traffic(Func<PeerTraffic, long> value) =>
        _runtime
            .Traffic.Peers.Append(new(Stranger, _runtime.Traffic.Strangers))
            .Select(peer => Of(value(peer.Value), Tag("peer", peer.Key)));

    private Measurement<T> Of<T>(T value, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
        where T : struct => new(value, [_node, .. tags]);

    private KeyValuePair<string, object?> Peer(NodeId node) => Tag("peer", _runtime.Directory.Knows(node) ? node.Address : Stranger);

    private static KeyValuePair<string, object?> Tag(string name, object value) => new(name, value);

    private static KeyValuePair<string, object?> Kind(object message) => Tag("kind", message.GetType().Name);
}
