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
    private readonly ConcurrentDictionary<IReaderQueue, int> _subscriptions = new();
    private int _removedNodes;
    private int _neighbors;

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
        _meter.CreateObservableGauge("presence.bans.size", () => Of(runtime.Bans.Bytes), "By", "Estimated memory of the ban table.");
        _meter.CreateObservableGauge(
            "presence.lastseen.keys",
            () => Of(runtime.LastSeen.KeyCount),
            "{key}",
            "Keys in the last-seen table."
        );
    }

    /// <summary>Sets the number of nodes that this one relays changes to. It is 0 if all nodes connect directly.</summary>
    public void Neighbors(int count) => Volatile.Write(ref _neighbors, count);

    /// <summary>Sets the number of removed nodes that membership still remembers.</summary>
    public void RemovedNodes(int count) => Volatile.Write(ref _removedNodes, count);

    /// <summary>Idempotent, because a subscription begins again after each overflow.</summary>
    public void SubscriptionBegan(IReaderQueue subscription) => _subscriptions[subscription] = 0;

    public void SubscriptionEnded(IReaderQueue subscription) => _subscriptions.TryRemove(subscription, out _);

    /// <summary>Adds the counter of malformed messages that the serializer has rejected.</summary>
    public void Observe(PresenceSerializer serializer) =>
        _meter.CreateObservableCounter(
            "presence.wire.refused",
            () => Of(serializer.Refused),
            "{message}",
            "Malformed messages rejected at the node port."
        );

    private void ObservePresencesAndNodes()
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
            () => Of(_runtime.Views.Sum(view => (long)view.ApplicationTopicCount)),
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

    private void ObserveStore()
    {
        _meter.CreateObservableGauge(
            "presence.store.failing",
            () => Of(_runtime.StoreHealth.IsFailing ? 1 : 0),
            "{store}",
            "1 while this node cannot use its store for bans and last-seen times; otherwise 0."
        );
        _meter.CreateObservableGauge(
            "presence.store.queued",
            () => Of(_runtime.Store?.PendingCount ?? 0),
            "{row}",
            "Bans and last-seen times that wait to be written to the store."
        );
        _meter.CreateObservableCounter(
            "presence.store.dropped",
            () => Of(_runtime.LastSeen.Backlog.DroppedCount),
            "{row}",
            "Last-seen times that were not stored because the write queue was full."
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
            .Traffic.Peers.Append(new(UnknownPeer, _runtime.Traffic.UnknownPeers))
            .Select(peer => Of(value(peer.Value), Tag("peer", peer.Key)));

    private Measurement<T> Of<T>(T value, params ReadOnlySpan<KeyValuePair<string, object?>> tags)
        where T : struct => new(value, [_node, .. tags]);
}
