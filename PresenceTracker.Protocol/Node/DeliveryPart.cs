using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Messages;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Runs <see cref="DeliveryCore"/>, which sends application messages to peers in numbered streams of batches (frames), and feeds it the
/// membership changes. It is the logic of an actor: <c>context.Tell</c> and <c>Schedule</c> send to its own mailbox, and <c>Execute</c> has
/// the actor do I/O. A leaving peer marks its last frame. Removing it before that arrives reports missed messages, so the removal waits.
/// </summary>
/// <param name="self">This node's id at startup. The handshake with its peers may still change the id.</param>
internal sealed class DeliveryPart(DeliveryOptions options, NodeId self)
{
    private readonly List<DeliveryEffect> _effects = [];
    private readonly SortedSet<NodeId> _reachable = [];
    private readonly LookupTable<NodeId, ulong> _leaving = new(); // The token of each peer's pending RemovalDue.
    private readonly TokenSource _tokens = new();
    private readonly TimeSpan _lastFrameWait = options.SilenceMax;
    private bool _isFlushQueued;

    // Each process starts at a different stream number, so that it ignores responses meant for an earlier process at this address.
    public DeliveryCore Core { get; } = new(options, lastStream: (self.Incarnation.ProcessId & 0xffff) << 12);

    /// <summary>The sender id. It changes only when the streams restart: a peer treats a message resent with another id as new.</summary>
    public NodeId Self { get; private set; } = self;

    /// <summary>The other nodes that callers can send to.</summary>
    public IReadOnlyCollection<NodeId> Reachable => _reachable;

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case DeliveryInput input:
                Handle(input, context);
                break;
            case MembershipEffect.NodeLive(var node):
                AddPeer(node.Node, context);
                break;
            case MembershipEffect.NodeSuspected(var peer):
                Handle(new DeliveryInput.PeerSuspected(peer), context);
                break;
            case MembershipEffect.NodeTrusted(var peer):
                Handle(new DeliveryInput.PeerTrusted(peer), context);
                break;
            case MembershipEffect.Stalled:
                Handle(new DeliveryInput.Stalled(Peer: null), context);
                break;
            case MembershipEffect.PeerStalled(var peer):
                Handle(new DeliveryInput.Stalled(peer), context);
                break;
            case MembershipEffect.NodeDown(var peer):
                OnPeerGone(peer, mayReturn: true, context);
                break;
            case MembershipEffect.NodeRemoved(var peer, var reason):
                RemoveAfterLastMessages(peer, hasLeft: reason == LeaveReason.NodeLeft, context);
                break;
            case RemovalDue(var peer, var token) when _leaving.TryGet(peer, out var awaited) && awaited == token:
                OnPeerGone(peer, mayReturn: false, context);
                break;
            case MembershipEffect.NodeRenamed(var old, var node):
                OnPeerGone(old, mayReturn: false, context);
                AddPeer(node.Node, context);
                break;
            case MembershipEffect.IdentityConfirmed(var confirmed) when confirmed != Self:
                // The handshake has raised the incarnation, but some peers may already have streams for the initial id.
                Reincarnate(confirmed, context);
                break;
            case MembershipEffect.IncarnationRaised(_, var raised):
                Reincarnate(raised, context);
                break;
            case MembershipEffect or RemovalDue:
                // Irrelevant to delivery, or a stale timer.
                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    private void Reincarnate(NodeId id, IPartContext context)
    {
        Self = id;
        Handle(new DeliveryInput.SelfRenamed(), context);
    }

    private void AddPeer(NodeId peer, IPartContext context)
    {
        _leaving.Remove(peer);
        Handle(new DeliveryInput.PeerUp(peer), context);
        if (_reachable.Add(peer))
            context.Execute(new ReachabilityChanged(peer, IsReachable: true));
    }

    /// <summary>Removes the peer after the messages that are already in the mailbox, which may include its last ones.</summary>
    private void RemoveAfterLastMessages(NodeId peer, bool hasLeft, IPartContext context)
    {
        if (hasLeft && Core.IsDown(peer))
            context.Execute(new DeliveryEffect.MessagesMissed()); // It was running behind a partition, and will not return to report a gap.
        Handle(new DeliveryInput.PeerSuspected(peer), context); // So that senders stop waiting for it in the meantime.
        var removal = new RemovalDue(peer, _tokens.Next());
        _leaving[peer] = removal.Token;

        // Gossip about a leave can overtake the peer's last frame.
        if (hasLeft && Core.AwaitsEndOf(peer))
            context.Schedule(removal, _lastFrameWait);
        else
            context.Tell(Part.Delivery, removal);
    }

    private void OnPeerGone(NodeId peer, bool mayReturn, IPartContext context)
    {
        _leaving.Remove(peer);
        Handle(new DeliveryInput.PeerGone(peer, mayReturn), context);
        if (_reachable.Remove(peer))
            context.Execute(new ReachabilityChanged(peer, IsReachable: false));
    }

    private void Handle(DeliveryInput input, IPartContext context)
    {
        if (input is DeliveryInput.Flush)
        {
            _isFlushQueued = false;
        }
        else if (!_isFlushQueued && input is DeliveryInput.Send or DeliveryInput.Join or DeliveryInput.Find)
        {
            // Requests that reach the mailbox before the flush are sent together.
            _isFlushQueued = true;
            context.Tell(Part.Delivery, new DeliveryInput.Flush());
        }

        Core.Handle(input, context.Now, _effects);
        foreach (var effect in _effects)
        {
            Execute(effect, context);
        }

        _effects.Clear();
    }

    private void Execute(DeliveryEffect effect, IPartContext context)
    {
        switch (effect)
        {
            case DeliveryEffect.ScheduleTick(var after):
                context.Schedule(new DeliveryInput.Tick(), after);
                break;
            case DeliveryEffect.Interrupted(var peer) when !_reachable.Contains(peer):
                // Callers that were waiting for that node were already notified when it became unreachable.
                break;
            case DeliveryEffect.LinkChanged(var peer, var isBroken):
                context.Execute(effect);
                if (isBroken ? _reachable.Remove(peer) : _reachable.Add(peer))
                    context.Execute(new ReachabilityChanged(peer, !isBroken));
                break;
            default:
                context.Execute(effect);
                break;
        }
    }

    /// <summary>Sent to this actor when the wait for a removed peer's last messages is over. Ignored if the token is outdated.</summary>
    private sealed record RemovalDue(NodeId Peer, ulong Token);
}

/// <summary>Reports that a peer has become reachable or unreachable, for the callers that wait for its responses.</summary>
internal sealed record ReachabilityChanged(NodeId Peer, bool IsReachable);
