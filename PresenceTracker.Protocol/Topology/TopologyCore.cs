using PresenceTracker.Protocol.Broadcast;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Overlay;

namespace PresenceTracker.Protocol.Topology;

/// <summary>
/// Decides from the number of live nodes whether this node talks to all others (full mesh) or only to a few neighbors. Owns two state
/// machines (cores): the overlay (HyParView) chooses those neighbors, its <c>ActiveView</c>, and the broadcast relays data through them.
/// </summary>
/// <remarks>
/// Not thread-safe: one actor owns it. Nodes need not switch at the same time. A node in full-mesh mode may miss a broadcast, and periodic
/// gossip repairs that. After a node returns to the full mesh, it still forwards the broadcasts of others for a while.
/// </remarks>
internal sealed class TopologyCore
{
    private readonly TopologyOptions _options;
    private readonly Prng _prng;
    private readonly TokenSource _tokens = new();
    private readonly SortedSet<NodeId> _members = []; // The other live nodes.
    private readonly Queue<OverlayInput> _pending = []; // Inputs caused by the overlay's own effects wait until all of those are executed.
    private readonly List<OverlayEffect> _overlayEffects = [];
    private readonly List<BroadcastEffect> _broadcastEffects = [];
    private BroadcastCore _broadcast;
    private bool _isRunning; // This node takes part in the overlay, possibly while it still uses the full mesh.
    private bool _isLarge; // The cluster has exceeded the full-mesh limit, and has not shrunk enough since.
    private bool _isSettled; // This node has had neighbors for long enough in a large cluster, and talks only to them.
    private ulong? _settleDue; // The token of the timer that sets _isSettled. A timer with another token is stale.
    private ulong? _leaveDue; // The token of the timer after which this node leaves the overlay of a cluster that has shrunk.
    private MonotonicTime? _lastJoinAt;
    private ImmutableArray<NodeId>? _neighbors; // As last reported in NeighborsChanged. Null means the full mesh.

    /// <exception cref="ArgumentOutOfRangeException">An option is out of its range.</exception>
    public TopologyCore(TopologyOptions options, NodeId self, Prng prng)
    {
        options.Validate();
        _options = options;
        _prng = prng;
        Self = self;
        Overlay = new OverlayCore(options.Overlay, self, new Prng(prng.NextUInt64()));
        _broadcast = new BroadcastCore(options.Broadcast, self);
    }

    /// <summary>This node's id. It changes when membership raises the node's incarnation counter, which starts a new incarnation.</summary>
    public NodeId Self { get; private set; }

    /// <summary>The overlay of the present incarnation. It may have neighbors even in full-mesh mode.</summary>
    public OverlayCore Overlay { get; private set; }

    /// <summary>Handles one input and appends its effects to <paramref name="effects"/>. The caller must execute them in order.</summary>
    /// <param name="now">Must not be earlier than in a previous call.</param>
    public void Handle(TopologyInput input, MonotonicTime now, List<TopologyEffect> effects)
    {
        switch (input)
        {
            case TopologyInput.FromMembership(var effect):
                OnMembershipChange(effect, now, effects);
                break;
            case TopologyInput.PeerUnreachable(var address):
                Dispatch(new OverlayInput.PeerUnreachable(address), now, effects);
                break;
            case TopologyInput.Publish publish:
                Dispatch(new BroadcastInput.Publish(publish.Payload), now, effects);
                break;
            case TopologyInput.OverlayReceived(var from, var message) when _members.Contains(from):
                Dispatch(new OverlayInput.MessageReceived(from, message), now, effects);
                break;
            case TopologyInput.BroadcastReceived(var from, var message) when _members.Contains(from):
                Dispatch(new BroadcastInput.MessageReceived(from, message), now, effects);
                break;
            case TopologyInput.OverlayReceived(var from, _):
                effects.Add(new TopologyEffect.ReportOverlay(OverlayViolation.NotAMember, from));
                break;
            case TopologyInput.BroadcastReceived(var from, _):
                effects.Add(new TopologyEffect.ReportOverlay(OverlayViolation.NotAMember, from));
                break;
            case TopologyInput.TimerFired(var timer):
                OnTimer(timer, now, effects);
                break;
        }

        UpdateMode(now, effects);
    }

    private void OnMembershipChange(MembershipEffect effect, MonotonicTime now, List<TopologyEffect> effects)
    {
        switch (effect)
        {
            case MembershipEffect.NodeLive(var record):
                AddMember(record.Node, now, effects);
                break;
            case MembershipEffect.NodeSuspected(var node):
                Dispatch(new BroadcastInput.SuspicionChanged(node, IsSuspect: true), now, effects);
                break;
            case MembershipEffect.NodeTrusted(var node):
                Dispatch(new BroadcastInput.SuspicionChanged(node, IsSuspect: false), now, effects);
                break;
            case MembershipEffect.NodeDown(var node):
                RemoveMember(node, now, effects);
                break;
            case MembershipEffect.NodeRemoved(var node, _):
                RemoveMember(node, now, effects);
                break;
            case MembershipEffect.NodeRenamed(var old, var record):
                RemoveMember(old, now, effects);
                _members.Add(record.Node);
                break;
            case MembershipEffect.StateHashDiffers(var node) when _isRunning && _members.Contains(node):
                // The presence data of both nodes has stopped changing, yet it differs. The overlay may have no path between them.
                Dispatch(new OverlayInput.JoinVia(node), now, effects);
                break;
            case MembershipEffect.IncarnationRaised(_, var self):
                Reincarnate(self);
                break;
        }
    }

    /// <summary>
    /// Adds a member that has joined or returned, and sometimes joins the overlay through it. After a partition, the nodes on both sides
    /// have all the neighbors they need, so the overlay protocol (HyParView) alone would never merge the sides. The probability is chosen
    /// so that the member gets about as many requests as it can have neighbors, at any cluster size. Each node sends at most one such
    /// request per <see cref="OverlayOptions.ShufflePeriod"/>.
    /// </summary>
    private void AddMember(NodeId node, MonotonicTime now, List<TopologyEffect> effects)
    {
        _members.Add(node);
        var isChosen = _prng.NextDouble() * _members.Count < _options.Overlay.ActiveMax;
        if (!_isRunning || !isChosen || _lastJoinAt is { } last && now - last < _options.Overlay.ShufflePeriod)
            return;

        _lastJoinAt = now;
        Dispatch(new OverlayInput.JoinVia(node), now, effects);
    }

    private void RemoveMember(NodeId node, MonotonicTime now, List<TopologyEffect> effects)
    {
        _members.Remove(node);
        Dispatch(new OverlayInput.PeerLost(node), now, effects);
    }

    /// <summary>Restarts both cores under the new incarnation, because the other nodes have dropped the old one and its links.</summary>
    private void Reincarnate(NodeId self)
    {
        Self = self;
        Overlay = new OverlayCore(_options.Overlay, self, new Prng(_prng.NextUInt64()));
        _broadcast = new BroadcastCore(_options.Broadcast, self);
        _isRunning = false;
    }

    private void OnTimer(TopologyTimer timer, MonotonicTime now, List<TopologyEffect> effects)
    {
        switch (timer)
        {
            case TopologyTimer.OfOverlay(var counter, var inner) when counter == Self.Incarnation.Counter:
                Dispatch(new OverlayInput.TimerFired(inner), now, effects);
                break;
            case TopologyTimer.OfBroadcast(var counter, var inner) when counter == Self.Incarnation.Counter:
                Dispatch(new BroadcastInput.TimerFired(inner), now, effects);
                break;
            case TopologyTimer.SettleDue(var token) when token == _settleDue:
                _isSettled = true;
                break;
            case TopologyTimer.LeaveDue(var token) when token == _leaveDue:
                _leaveDue = null;
                _isRunning = false;
                Dispatch(new OverlayInput.Left(), now, effects);
                break;
        }
    }

    /// <summary>Starts or leaves the overlay as the cluster size requires, and reports changed neighbors.</summary>
    private void UpdateMode(MonotonicTime now, List<TopologyEffect> effects)
    {
        var nodes = _members.Count + 1;
        if (_options.CanLeaveOverlay(nodes))
        {
            _isLarge = false;
            if (_isRunning)
                _leaveDue ??= Schedule(token => new TopologyTimer.LeaveDue(token), _options.LeaveAfter, effects);
        }
        else
        {
            // The overlay also runs just below the full-mesh limit, where neither CanLeaveOverlay nor NeedsOverlay holds. Nodes that have
            // seen a larger cluster may still talk only to their neighbors, so this node must be one to receive their broadcasts.
            _isLarge |= _options.NeedsOverlay(nodes);
            _leaveDue = null;
            if (!_isRunning)
            {
                _isRunning = true;
                Dispatch(new OverlayInput.Started(), now, effects);
            }
        }

        UpdateNeighbors(effects);
    }

    private void UpdateNeighbors(List<TopologyEffect> effects)
    {
        if (!_isLarge || Overlay.ActiveView.Count == 0)
        {
            _isSettled = false;
            _settleDue = null;
        }
        else if (_settleDue is null)
        {
            _settleDue = Schedule(token => new TopologyTimer.SettleDue(token), _options.SettleTime, effects);
        }

        ImmutableArray<NodeId>? neighbors = _isSettled ? [.. Overlay.ActiveView.Order()] : null;
        if (neighbors is null ? _neighbors is null : _neighbors is { } known && known.SequenceEqual(neighbors.Value))
            return;

        _neighbors = neighbors;
        effects.Add(new TopologyEffect.NeighborsChanged(neighbors));
    }

    private ulong Schedule(Func<ulong, TopologyTimer> timer, TimeSpan after, List<TopologyEffect> effects)
    {
        var token = _tokens.Next();
        effects.Add(new TopologyEffect.ScheduleTimer(timer(token), after));
        return token;
    }

    private void Dispatch(OverlayInput input, MonotonicTime now, List<TopologyEffect> effects)
    {
        _pending.Enqueue(input);
        while (_pending.TryDequeue(out var next))
        {
            Overlay.Handle(next, now, _overlayEffects);
            foreach (var effect in _overlayEffects)
            {
                Execute(effect, now, effects);
            }

            _overlayEffects.Clear();
        }
    }

    private void Execute(OverlayEffect effect, MonotonicTime now, List<TopologyEffect> effects)
    {
        switch (effect)
        {
            case OverlayEffect.SendMessage(var to, var message) when _members.Contains(to):
                effects.Add(new TopologyEffect.SendOverlay(to, message));
                break;
            case OverlayEffect.SendMessage(var to, _):
                // Other nodes may name any address. This node sends only to nodes that have proved by a handshake that they belong to the
                // cluster.
                _pending.Enqueue(new OverlayInput.PeerLost(to));
                break;
            case OverlayEffect.ScheduleTimer(var timer, var after):
                effects.Add(new TopologyEffect.ScheduleTimer(new TopologyTimer.OfOverlay(Self.Incarnation.Counter, timer), after));
                break;
            case OverlayEffect.NeighborUp(var peer):
                Dispatch(new BroadcastInput.NeighborUp(peer), now, effects);
                break;
            case OverlayEffect.NeighborDown(var peer):
                Dispatch(new BroadcastInput.NeighborDown(peer), now, effects);
                break;
            case OverlayEffect.ContactWanted:
                var candidates = _members.Except(Overlay.ActiveView).ToList();
                if (candidates.Count > 0)
                    _pending.Enqueue(new OverlayInput.JoinVia(candidates[_prng.Next(candidates.Count)]));
                break;
            case OverlayEffect.ReportViolation(var violation, var from):
                effects.Add(new TopologyEffect.ReportOverlay(violation, from));
                break;
        }
    }

    private void Dispatch(BroadcastInput input, MonotonicTime now, List<TopologyEffect> effects)
    {
        _broadcast.Handle(input, now, _broadcastEffects);
        foreach (var effect in _broadcastEffects)
        {
            effects.Add(Translate(effect));
        }

        _broadcastEffects.Clear();
    }

    private TopologyEffect Translate(BroadcastEffect effect) =>
        effect switch
        {
            BroadcastEffect.SendMessage(var to, var message) => new TopologyEffect.SendBroadcast(to, message),
            BroadcastEffect.ScheduleTimer(var timer, var after) => new TopologyEffect.ScheduleTimer(
                new TopologyTimer.OfBroadcast(Self.Incarnation.Counter, timer),
                after
            ),
            BroadcastEffect.Deliver deliver => new TopologyEffect.Deliver(deliver.Id.Origin, deliver.From, deliver.Payload),
            BroadcastEffect.ReportViolation(var violation, var from) => new TopologyEffect.ReportBroadcast(violation, from),
        };
}
