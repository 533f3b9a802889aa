namespace PresenceTracker.Protocol.Overlay;

/// <summary>
/// Chooses the neighbors of this node in a cluster that is too large for a full mesh: HyParView (Leitão, Pereira, Rodrigues, DSN 2007).
/// Each node has symmetric links to a few neighbors (its active view), and remembers more nodes (its passive view) to replace neighbors
/// that fail. A periodic shuffle exchanges some of these nodes with a random peer.
/// </summary>
/// <remarks>
/// Not thread-safe: one actor owns it. It does not detect failures itself: the membership reports them. A node is an address and an
/// incarnation, so a restarted node is a different node.
/// </remarks>
internal sealed class OverlayCore
{
    // Nodes that restart together must not keep shuffling at the same moment.
    private const double JitterShare = 0.2;

    private readonly OverlayOptions _options;
    private readonly NodeId _self;
    private readonly Prng _prng;
    private readonly TokenSource _tokens = new();
    private readonly Neighborhood _neighborhood;
    private readonly Shuffler _shuffler;
    private ulong? _shuffleDue;

    /// <exception cref="ArgumentOutOfRangeException">An option is out of its range.</exception>
    public OverlayCore(OverlayOptions options, NodeId self, Prng prng)
    {
        options.Validate();
        _options = options;
        _self = self;
        _prng = prng;
        var active = new PartialView(options.ActiveMax, prng);
        _neighborhood = new Neighborhood(options, active, new PassiveView(options, self, active, prng), _tokens);
        _shuffler = new Shuffler(options, self, _neighborhood, _tokens, prng);
    }

    /// <summary>The neighbors, in no particular order. The next input may change the list.</summary>
    public IReadOnlyList<NodeId> ActiveView => _neighborhood.Active.Nodes;

    /// <summary>The nodes that can replace neighbors. The next input may change the list.</summary>
    public IReadOnlyList<NodeId> PassiveView => _neighborhood.Passive.Nodes;

    private bool IsRunning => _shuffleDue is not null;

    /// <summary>Handles one input and appends its effects to <paramref name="effects"/>. The caller must execute them in order.</summary>
    /// <param name="now">Must not be earlier than in a previous call.</param>
    /// <exception cref="ArgumentException">The contact to join through has this node's own address.</exception>
    public void Handle(OverlayInput input, MonotonicTime now, List<OverlayEffect> effects)
    {
        var step = new OverlayStep(now, effects);
        switch (input)
        {
            case OverlayInput.Started when !IsRunning:
                ScheduleShuffle(_options.ShufflePeriod * _prng.NextDouble(), step);
                break;
            case OverlayInput.JoinVia(var contact) when contact.Address == _self.Address:
                throw new ArgumentException($"{_self} cannot join through {contact}, which has the same address.");
            case OverlayInput.JoinVia(var contact) when IsRunning:
                _neighborhood.Join(contact, step);
                break;
            case OverlayInput.PeerLost lost:
                _neighborhood.Remove(lost.Peer, step);
                break;
            case OverlayInput.PeerUnreachable unreachable:
                _neighborhood.RemoveAt(unreachable.Address, step);
                break;
            case OverlayInput.Left:
                _shuffleDue = null;
                _neighborhood.DisconnectAll(step);
                break;
            case OverlayInput.MessageReceived received:
                Receive(received.From, received.Message, step);
                break;
            case OverlayInput.TimerFired(OverlayTimer.ShuffleDue due) when due.Token == _shuffleDue:
                _neighborhood.BeginPeriod(step);
                _shuffler.Begin(step);
                var jitter = 1 + (JitterShare * ((2 * _prng.NextDouble()) - 1));
                ScheduleShuffle(_options.ShufflePeriod * jitter, step);
                break;
            case OverlayInput.TimerFired(OverlayTimer.RequestOverdue overdue):
                _neighborhood.OnOverdue(overdue.Peer, overdue.Token, step);
                break;
        }

        if (IsRunning)
            _neighborhood.Refill(step);
    }

    private void ScheduleShuffle(TimeSpan after, OverlayStep step)
    {
        _shuffleDue = _tokens.Next();
        step.Schedule(new OverlayTimer.ShuffleDue(_shuffleDue.Value), after);
    }

    private void Receive(NodeId from, OverlayMessage message, OverlayStep step)
    {
        if (!IsWellFormed(message))
        {
            step.Report(OverlayViolation.Malformed, from);
        }
        else if (from.Address == _self.Address || !CheckIncarnation(from, step))
        {
            step.Report(OverlayViolation.Superseded, from);
        }
        else if (!IsRunning)
        {
            Reject(from, message, step);
        }
        else
        {
            Dispatch(from, message, step);
        }
    }

    private void Dispatch(NodeId from, OverlayMessage message, OverlayStep step)
    {
        switch (message)
        {
            case OverlayMessage.Join join:
                _neighborhood.OnJoin(from, join.Token, step);
                break;
            case OverlayMessage.ForwardJoin walk:
                OnForwardJoin(from, walk, step);
                break;
            case OverlayMessage.NeighborRequest request:
                _neighborhood.OnRequest(from, request.Token, request.Priority, step);
                break;
            case OverlayMessage.NeighborReply reply:
                _neighborhood.OnReply(from, reply, step);
                break;
            case OverlayMessage.Disconnect:
                _neighborhood.OnDisconnect(from, step);
                break;
            case OverlayMessage.KeepLink:
                _neighborhood.OnKeepLink(from, step);
                break;
            case OverlayMessage.Shuffle shuffle:
                _shuffler.OnShuffle(from, shuffle, step);
                break;
            case OverlayMessage.ShuffleReply reply:
                _shuffler.OnReply(from, reply, step);
                break;
            default:
                throw new InvariantViolationException($"Unknown overlay message type {message.GetType()}.");
        }
    }

    /// <summary>
    /// HyParView, join mechanism: a walk ends when no hops are left or there is no next node. The last node becomes a neighbor of the
    /// newcomer. The node with <c>PassiveWalkLength</c> hops to go adds the newcomer to its passive view. Deviation: the last node asks the
    /// newcomer first, so that the link is symmetric.
    /// </summary>
    private void OnForwardJoin(NodeId from, OverlayMessage.ForwardJoin walk, OverlayStep step)
    {
        var newcomer = walk.Newcomer;

        // The walk has returned to its newcomer, or names a superseded incarnation.
        if (newcomer.Address == _self.Address || IsSuperseded(newcomer))
            return;

        if (walk.HopsLeft > 0 && _neighborhood.Active.Pick(node => node != from && node.Address != newcomer.Address) is { } next)
        {
            if (walk.HopsLeft == _options.PassiveWalkLength)
                _neighborhood.Passive.Add(newcomer, []);

            step.Send(next, walk with { HopsLeft = walk.HopsLeft - 1 });
        }
        else
        {
            _neighborhood.OnWalkEnded(newcomer, step);
        }
    }

    private static void Reject(NodeId from, OverlayMessage message, OverlayStep step)
    {
        switch (message)
        {
            case OverlayMessage.Join join:
                step.Send(from, new OverlayMessage.NeighborReply(join.Token, IsGranted: false));
                break;
            case OverlayMessage.NeighborRequest request:
                step.Send(from, new OverlayMessage.NeighborReply(request.Token, IsGranted: false));
                break;
            case OverlayMessage.NeighborReply { IsGranted: true } or OverlayMessage.KeepLink:
                step.Send(from, new OverlayMessage.Disconnect());
                break;
        }
    }

    /// <summary>
    /// Whether the sender is the latest known incarnation at its address. If so, removes earlier incarnations from both views.
    /// </summary>
    private bool CheckIncarnation(NodeId from, OverlayStep step)
    {
        // A neighbor needs no further check. A later incarnation that other nodes report replaces it only when that incarnation sends a
        // message itself.
        var neighbor = _neighborhood.Active.At(from.Address);
        if (neighbor == from)
            return true;

        if (IsSuperseded(from))
            return false;

        var candidate = _neighborhood.Passive.At(from.Address);
        if (neighbor is not null)
            _neighborhood.Remove(neighbor, step);

        if (candidate is not null && candidate != from)
            _neighborhood.Remove(candidate, step);

        return true;
    }

    private bool IsSuperseded(NodeId node) =>
        _neighborhood.Active.At(node.Address)?.Supersedes(node) == true || _neighborhood.Passive.At(node.Address)?.Supersedes(node) == true;

    private bool IsWellFormed(OverlayMessage message) =>
        message switch
        {
            OverlayMessage.ForwardJoin walk => walk.HopsLeft >= 0 && walk.HopsLeft <= _options.WalkLength,
            OverlayMessage.NeighborRequest request => request.Priority is NeighborPriority.Low or NeighborPriority.High,
            OverlayMessage.Shuffle shuffle => shuffle.HopsLeft >= 0
                && shuffle.HopsLeft <= _options.WalkLength
                && shuffle.Nodes.Length < _options.ShuffleMax,
            OverlayMessage.ShuffleReply reply => reply.Nodes.Length <= _options.ShuffleMax,
            _ => true,
        };
}

/// <summary>The time of one input, and the list that collects its effects.</summary>
internal readonly record struct OverlayStep(MonotonicTime Now, List<OverlayEffect> Effects)
{
    public void Emit(OverlayEffect effect) => Effects.Add(effect);

    public void Send(NodeId to, OverlayMessage message) => Emit(new OverlayEffect.SendMessage(to, message));

    public void Schedule(OverlayTimer timer, TimeSpan after) => Emit(new OverlayEffect.ScheduleTimer(timer, after));

    public void Report(OverlayViolation violation, NodeId from) => Emit(new OverlayEffect.ReportViolation(violation, from));
}
