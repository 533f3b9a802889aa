using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Subscriptions;
using PresenceTracker.Wire;
using static PresenceTracker.Diagnostics.PresenceMetrics;

namespace PresenceTracker.Actors;

/// <summary>The observable instruments of a node. They are read on demand from the state that its actors publish. Thread-safe.</summary>
internal sealed class NodeGauges
{
    private static readonly LeaveReason[] Reasons = Enum.GetValues<LeaveReason>();

    private readonly NodeRuntime _runtime;
    private readonly Meter _meter;
    private readonly KeyValuePair<string, object?> _node;
    private readonly ConcurrentDictionary<ISubscription, int> _subscriptions = new();

    public NodeGauges(NodeRuntime runtime)
    {
        _runtime = runtime;
        _meter = runtime.Metrics.Meter;
        _node = Tag("node", runtime.StartedAs.Address);
        ObservePresencesAndNodes();
        ObserveSubscriptions();
        ObservePeers();
        ObserveTraffic();
        ObserveStore();
        ObserveLoad();
        Gauge("presence.bans.size", "By", "Estimated memory of the ban table.", () => runtime.Bans.Bytes);
        Gauge("presence.lastseen.keys", "{key}", "Keys in the last-seen table.", () => runtime.LastSeen.KeyCount);
    }

    /// <summary>The number of nodes that this one relays changes to. It is 0 if all nodes connect directly.</summary>
    public int NeighborCount { get; set; }

    /// <summary>The number of removed nodes that membership still remembers.</summary>
    public int RemovedNodeCount { get; set; }

    /// <summary>Idempotent, because a subscription begins again after each overflow.</summary>
    public void SubscriptionBegan(ISubscription subscription) => _subscriptions[subscription] = 0;

    public void SubscriptionEnded(ISubscription subscription) => _subscriptions.TryRemove(subscription, out _);

    /// <summary>Adds the counter of malformed messages that the serializer has rejected.</summary>
    public void Observe(PresenceSerializer serializer) =>
        Counter("presence.wire.refused", "{message}", "Malformed messages rejected at the node port.", () => serializer.Refused);

    private void ObservePresencesAndNodes()
    {
        Gauge("presence.presences", "{presence}", "Presences listed on this node, including those held by other nodes.", () =>
            _runtime.Views.Sum(view => view.PresenceCount)
        );
        Gauge("presence.presences.own", "{presence}", "Presences held by this node.", () => NodeStatuses.OwnPresenceCount(_runtime));
        Gauge("presence.topics", "{topic}", "Topics with at least one presence.", () =>
            _runtime.Views.Sum(view => (long)view.ApplicationTopicCount)
        );
        _meter.CreateObservableCounter(
            "presence.changes",
            Changes,
            "{change}",
            "Joins, updates and leaves applied on this node, with leaves by reason."
        );
        _meter.CreateObservableGauge("presence.nodes", NodesByState, "{node}", "Other nodes, by their state as seen from this node.");
        Gauge("presence.nodes.quarantined", "{node}", "Nodes quarantined by Akka.Remote. Restart this node or the quarantined node.", () =>
            _runtime.Quarantines.Processes.Count
        );
        _meter.CreateObservableGauge(
            "presence.shards.queued",
            MailboxSizes,
            "{message}",
            "Messages waiting for a shard, the actor that processes a subset of the topics."
        );
    }

    private void ObserveLoad()
    {
        Gauge("presence.load.delay", "s", "How long received data waits for the thread pool or a pause.", () =>
            _runtime.Load.Latest.Delay.TotalSeconds
        );
        _meter.CreateObservableGauge("presence.overloaded", OverloadByCause, "{node}", "1 while this node is overloaded, by cause.");
    }

    private void ObserveStore()
    {
        Gauge(
            "presence.store.failing",
            "{store}",
            "1 while this node cannot use its store for bans and last-seen times; otherwise 0.",
            () => _runtime.StoreHealth.IsFailing ? 1 : 0
        );
        Gauge("presence.store.queued", "{row}", "Bans and last-seen times that wait to be written to the store.", () =>
            _runtime.Store?.PendingCount ?? 0
        );
        Counter("presence.store.dropped", "{row}", "Last-seen times that were not stored because the write queue was full.", () =>
            _runtime.LastSeen.Backlog.DroppedCount
        );
    }

    private void ObserveSubscriptions()
    {
        Gauge("presence.subscriptions", "{subscription}", "Open subscriptions to presence changes on this node.", () =>
            _subscriptions.Count
        );
        Gauge(
            "presence.subscriptions.queued",
            "{diff}",
            "Batches of presence changes that subscribers on this node have not read yet.",
            () => Queued().Sum()
        );
        Gauge(
            "presence.subscriptions.queued.max",
            "{diff}",
            "Batches of presence changes that the slowest subscriber has not read yet.",
            () => Queued().DefaultIfEmpty().Max()
        );
    }

    private void ObservePeers()
    {
        Counter(
            "presence.gossip.rounds",
            "{round}",
            "Rounds in which this node compared its state with other nodes to find missed changes.",
            () => _runtime.Gossip.Rounds
        );
        Gauge(
            "presence.overlay.neighbors",
            "{node}",
            "Nodes that this node relays changes to in a large cluster. 0 in a small cluster, where all nodes connect directly.",
            () => NeighborCount
        );
        Gauge(
            "presence.peers.blocked",
            "{node}",
            "Nodes to which this node has paused sending presence changes until they acknowledge earlier ones.",
            () => _runtime.Gossip.Peers.Count(peer => peer.IsBlocked)
        );
        PeerGauge(
            "presence.pushes.unacknowledged",
            "{message}",
            "Messages with presence changes that another node has not acknowledged yet, by peer.",
            peer => peer.UnacknowledgedPushes
        );
        PeerGauge(
            "presence.pushes.unacknowledged.bytes",
            "By",
            "Estimated size of the presence changes that another node has not acknowledged yet, by peer.",
            peer => peer.UnacknowledgedBytes
        );
        PeerGauge(
            "presence.lag.operations",
            "{operation}",
            "Replication lag: presence changes made on another node that this node has not applied yet, by peer.",
            peer => (long)peer.Lag
        );
        PeerGauge(
            "presence.lag.time",
            "s",
            "Replication lag: how long this node has been waiting for a presence change made on another node, by peer.",
            peer => peer.Behind.TotalSeconds
        );
    }

    private void ObserveTraffic()
    {
        Gauge("presence.delivery.queued", "By", "Size of the application messages that are queued for the slowest other node.", () =>
            _runtime.Messages.QueuedBytes
        );
        _meter.CreateObservableGauge(
            "presence.links.broken",
            BrokenLinks,
            "{link}",
            "1 if this node cannot reach the peer directly although the peer is not marked down; otherwise 0."
        );
        TrafficCounter("presence.messages.sent", "{message}", "Messages sent to a peer.", peer => peer.Sent.Messages);
        TrafficCounter("presence.messages.received", "{message}", "Messages received from a peer.", peer => peer.Received.Messages);
        TrafficCounter("presence.bytes.sent", "By", "Encoded bytes sent to a peer.", peer => peer.Sent.Bytes);
        TrafficCounter("presence.bytes.received", "By", "Encoded bytes received from a peer.", peer => peer.Received.Bytes);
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

    private IEnumerable<Measurement<int>> NodesByState() =>
        _runtime
            .Directory.Nodes.CountBy(entry => entry.State)
            .Select(state => Of(state.Value, Tag("state", state.Key.ToString())))
            .Append(Of(RemovedNodeCount, Tag("state", nameof(MemberState.Removed))));

    private IEnumerable<Measurement<int>> OverloadByCause() =>
        [
            Of(_runtime.Load.Latest.IsSlow ? 1 : 0, Tag("cause", "ThreadPool")),
            Of(_runtime.Load.Latest.IsFull ? 1 : 0, Tag("cause", "Memory")),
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

    private void Gauge<T>(string name, string unit, string description, Func<T> read)
        where T : struct => _meter.CreateObservableGauge(name, () => Of(read()), unit, description);

    private void Counter(string name, string unit, string description, Func<long> read) =>
        _meter.CreateObservableCounter(name, () => Of(read()), unit, description);

    private void PeerGauge<T>(string name, string unit, string description, Func<PeerProgress, T> read)
        where T : struct => _meter.CreateObservableGauge(name, () => PerPeer(read), unit, description);

    private void TrafficCounter(string name, string unit, string description, Func<PeerTraffic, long> read) =>
        _meter.CreateObservableCounter(name, () => Traffic(read), unit, description);

    private IEnumerable<Measurement<T>> PerPeer<T>(Func<PeerProgress, T> value)
        where T : struct => _runtime.Gossip.Peers.Select(peer => Of(value(peer), Tag("peer", peer.Peer.Address)));

    private IEnumerable<Measurement<long>> Traffic(Func<PeerTraffic, long> value) =>
        _runtime
            .Traffic.Peers.Append(new(UnknownPeer, _runtime.Traffic.UnknownPeers))
            .Select(peer => Of(value(peer.Value), Tag("peer", peer.Key)));

    private Measurement<T> Of<T>(T value, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
        where T : struct => new(value, [_node, .. tags]);
}
