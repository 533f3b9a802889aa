using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// The state machine that tracks the cluster's members with SWIM and Lifeguard. It routes each input to the helper for handshakes, probes,
/// suspicions, spreading updates, or refuting claims that this node is down. It does no I/O. Not thread-safe: one actor owns it.
/// </summary>
/// <remarks>A node's record also lists each shard's epoch: the number of its current run, which rises when the shard restarts. In a large
/// cluster, a node probes and gossips to only a few members, its neighbors. Seeds are the addresses it contacts to find members.</remarks>
internal sealed class MembershipCore
{
    // A node stops if the transport has reported another process at its address, and no member has sent anything for this many periods.
    // A heuristic: twice the shortest suspicion on a LAN.
    private const int SilentPeriodsMax = 8;

    private readonly MembershipState _state;
    private readonly Dissemination _dissemination;
    private readonly PeerContacts _contacts;
    private readonly Refuter _refuter;
    private readonly Suspicions _suspicions;
    private readonly UpdateReceiver _receiver;
    private readonly Handshake _handshake;
    private readonly DefaultPort _defaultPort;
    private readonly FailureDetector _detector;
    private readonly IndirectProbes _indirectProbes;
    private bool _isStarted;
    private bool _hasEnded;

    /// <exception cref="ArgumentException">An option or the address is invalid. The message names every invalid option.</exception>
    public MembershipCore(MembershipOptions options, NodeId self, Prng prng)
    {
        options.Validate();
        if (!RecordCheck.IsValidNode(self))
            throw new ArgumentException($"Invalid node id {self}. Expected host:port and a valid incarnation counter.", nameof(self));

        _state = new MembershipState(options, self, prng);
        _dissemination = new Dissemination(_state);
        _contacts = new PeerContacts(_state);
        _refuter = new Refuter(_state, _dissemination, _contacts);
        _suspicions = new Suspicions(_state, _dissemination);
        _receiver = new UpdateReceiver(_state, _dissemination, _suspicions, _contacts, _refuter);
        _defaultPort = new DefaultPort(_state, _contacts);
        _handshake = new Handshake(_state, _contacts, _refuter, _receiver);
        _detector = new FailureDetector(_state, _dissemination, _suspicions);
        _indirectProbes = new IndirectProbes(_state, _dissemination);
    }

    /// <summary>The record in which this node describes itself to others.</summary>
    public NodeRecord Self => _state.Self.Record;

    /// <summary>All other known nodes, including the removed ones, in address order.</summary>
    public IReadOnlyList<MemberView> Members => _state.Members.Views();

    internal bool HasMemberAt(string address) => _state.Members.FindLive(address) is not null;

    /// <summary>Handles one input and appends its effects to the list.</summary>
    /// <exception cref="InvalidOperationException"><see cref="MembershipInput.Started"/> did not come first, or came twice.</exception>
    /// <exception cref="ArgumentException">A seed or an epoch is outside its limits; nothing was changed.</exception>
    public void Handle(MembershipInput input, MonotonicTime now, List<MembershipEffect> effects)
    {
        if (_isStarted == input is MembershipInput.Started)
        {
            throw new InvalidOperationException(
                $"Unexpected input {input}. {nameof(MembershipInput.Started)} must be the first input, and must not be repeated."
            );
        }

        _isStarted = true;
        if (_hasEnded)
            return;

        var first = effects.Count;
        var step = new MembershipStep(now, effects);

        // In an application's actor system, timers stop during a stall. That is one pause, not one for each report.
        if (input is not (MembershipInput.Started or MembershipInput.Stalled))
            DetectLocalPause(step);
        Dispatch(input, step);
        if (!_hasEnded)
            _dissemination.AfterInput(step);

        // Any helper may have emitted these effects, so the failure detector and this class learn of them here.
        for (var i = first; i < effects.Count; i++)
        {
            switch (effects[i])
            {
                case MembershipEffect.NodeLive(var record):
                    _detector.OnUp(record.Node.Address);
                    break;
                case MembershipEffect.NodeDown:
                    _detector.OnMemberDown();
                    break;
                case MembershipEffect.StopNode:
                    _hasEnded = true;
                    break;
            }
        }
    }

    // Lifeguard §IV-A makes a slow member distrust its own verdicts. Deviation: if this node notices the end of a period more than one
    // period late, it concludes that its process was paused. It extends every suspicion by the whole pause, and lets each run for at least
    // one more period, so that it first handles the messages that arrived meanwhile. It also repeats the unanswered probes.
    private void DetectLocalPause(MembershipStep step)
    {
        var late = step.Now - _detector.Due;
        var period = _state.Options.Swim.ProtocolPeriod;
        if (late <= period)
            return;

        foreach (var member in _state.Members.All)
        {
            member.DiscountPause(late, step.Now, notBefore: step.Now + period);
        }

        _detector.AbandonProbes(step.Now);
        _state.Health.Worsen();
    }

    private void Dispatch(MembershipInput input, MembershipStep step)
    {
        switch (input)
        {
            case MembershipInput.Started:
                _contacts.Start(step);
                _detector.Start(step);
                break;
            case MembershipInput.MessageReceived received:
                OnMessage(received.Message, received.From, step);
                break;
            case MembershipInput.TimerFired fired:
                OnTimer(fired.Timer, step);
                break;
            case MembershipInput.PeerUnreachable unreachable:
                _detector.OnUnreachable(unreachable.Address, step);
                break;
            case MembershipInput.LinkDegraded:
                _state.Outage.Degrade(step.Now);
                break;
            case MembershipInput.LinkChanged(var isUp):
                ChangeLink(isUp, step);
                break;
            case MembershipInput.Stalled(var delay):
                _state.ReadDelay.Record(delay, step.Now);
                _refuter.OnStalled(delay, step);
                step.Emit(new MembershipEffect.Stalled(delay));
                break;
            case MembershipInput.IdleStateHashChanged(var root):
                _state.Root = root;
                break;
            case MembershipInput.UnknownReplicaSeen(var replica):
                RequestEpoch(replica, step);
                break;
            case MembershipInput.NeighborsChanged(var neighbors):
                ChangeNeighbors(neighbors, step);
                break;
            case MembershipInput.AddressTakenOver:
                _refuter.OnAddressTakenOver(step);
                break;
            case MembershipInput.ShardEpochCompleted completed:
                OnShardEpoch(completed.Epoch, step);
                break;
            case MembershipInput.WithdrawalRequested:
                _state.Self.Withdraw();
                _dissemination.AnnounceToAll(step);
                break;
            case MembershipInput.LeaveRequested:
                Leave(step);
                break;
            case MembershipInput.SeedsChanged changed:
                _state.Options.ValidateSeeds(changed.Addresses);
                _contacts.SetSeeds(changed.Addresses, changed.AwaitsMore, step);
                break;
            case MembershipInput.PeersChanged changed:
                ChangePeers(changed, step);
                break;
            case MembershipInput.Expelled(var member, var reason):
                Expel(member, reason, step);
                break;
            default:
                throw new InvariantViolationException($"Unknown membership input {input}.");
        }
    }

    private void OnTimer(MembershipTimer timer, MembershipStep step)
    {
        switch (timer)
        {
            case MembershipTimer.PeriodOver:
                _detector.OnPeriodOver(timer.Token, step);
                break;
            case MembershipTimer.ProbeOverdue:
                _detector.OnProbeOverdue(timer.Token, step);
                break;
            case MembershipTimer.RelayOverdue:
                _indirectProbes.OnOverdue(timer.Token, step);
                break;
            case MembershipTimer.GossipDue:
                _dissemination.OnDue(timer.Token, step);
                break;
            case MembershipTimer.SuspicionOver over:
                _suspicions.OnTimer(over, step);
                break;
            case MembershipTimer.MissedFailuresDue due:
                _suspicions.OnTimer(due, step);
                break;
            // This periodic timer also drives the housekeeping. OnContactDue returns false if the timer is outdated.
            case MembershipTimer.ContactDue when _contacts.OnContactDue(timer.Token, step):
                _defaultPort.CheckTimeouts(step);
                _state.Members.RemoveOverdue(step);
                _suspicions.NotifySuspects(step);
                _suspicions.SendMissedFailures(step);
                _refuter.StopIfAddressTakenOver(_state.Options.Swim.ProtocolPeriod * SilentPeriodsMax, step);
                break;
            case MembershipTimer.ContactDue:
                break;
            case MembershipTimer.FirstContactOver:
                _contacts.OnFirstContactOver(timer.Token, step);
                break;
            default:
                throw new InvariantViolationException($"Unknown membership timer {timer}.");
        }
    }

    private void OnMessage(MembershipMessage message, string from, MembershipStep step)
    {
        switch (message)
        {
            case MembershipMessage.Hello hello when IsOwn(hello.Self):
                _handshake.OnOwnHello(hello, step);
                break;
            case MembershipMessage.Hello received
                when _defaultPort.Filter(received, step) is { } hello
                    && _handshake.CheckSettings(hello, step)
                    && IsAcceptable(hello.Self, step):
                _handshake.OnHello(hello, step);
                break;
            case MembershipMessage.Welcome welcome when IsAcceptable(welcome.Self, step):
                _handshake.OnWelcome(welcome, step);
                break;
            // Such a node is never a member, but may have admitted this one. Unanswered, it would spread suspicions through common peers.
            case MembershipMessage.Ping ping when !ReleaseNumber.IsSupported(ping.Self.Release):
                if (IsAcceptable(ping.Self, step))
                    step.Send(ping.Self.Node.Address, new MembershipMessage.Ack(ping.Token, _state.Self.Record, [], Neighbors: []));
                break;
            case MembershipMessage.Ping ping when TryAccept(ping.Self, ping.Updates, willReply: true, step):
                OnPing(ping, step);
                break;
            case MembershipMessage.PingRequest request when TryAccept(request.Self, request.Updates, willReply: false, step):
                _indirectProbes.OnRequest(request, step);
                break;
            case MembershipMessage.Ack ack when TryAccept(ack.Self, ack.Updates, willReply: false, step):
                _detector.OnAck(ack);
                _indirectProbes.OnAck(ack, step);
                CompareStateHash(ack.Self.Node, ack.Root, step);
                if (ack.Token == ProbeRound.Unsolicited)
                    step.Emit(new MembershipEffect.PeerStalled(ack.Self.Node));
                break;
            case MembershipMessage.Nack nack when TryAccept(nack.Self, nack.Updates, willReply: false, step):
                _detector.OnNack(nack);
                break;
            case MembershipMessage.Announcement announcement:
                TryAccept(announcement.Self, announcement.Updates, willReply: false, step);
                break;
            case MembershipMessage.Refused refused when !_defaultPort.OnRefused(refused, from, step):
                _handshake.OnRefused(refused, from, step);
                break;
            case MembershipMessage.RemovalNotice notice:
                _refuter.OnNotice(notice, from, step);
                break;
            case MembershipMessage.Leaving leaving
                when RecordCheck.IsValidNode(leaving.Node) && leaving.Node.Address != _state.Self.Address:
                _state.Members.Leave(leaving.Node, step);
                break;
        }
    }

    // SWIM §3.1: a node answers a probe immediately.
    private void OnPing(MembershipMessage.Ping ping, MembershipStep step)
    {
        var prober = ping.Self.Node;
        var updates = _dissemination.UpdatesFor(prober.Address);
        step.Send(prober.Address, new MembershipMessage.Ack(ping.Token, _state.Self.Record, updates, _state.Root, _state.Neighbors ?? []));
        CompareStateHash(prober, ping.Root, step);
    }

    /// <summary>Checks the sender, and applies its record and the membership updates in its message. False: ignore the message.</summary>
    private bool TryAccept(NodeRecord sender, ImmutableArray<MemberUpdate> updates, bool willReply, MembershipStep step) =>
        IsAcceptable(sender, step) && _receiver.Receive(sender, updates, willReply, step);

    // The link is to the server that carries all node traffic, such as Redis. When it is back, a new node restarts its wait for others.
    private void ChangeLink(bool isUp, MembershipStep step)
    {
        var wasDown = _state.Outage.IsDown;
        if (isUp)
            _state.Outage.End(step.Now);
        else if (!wasDown)
            _state.Outage.Begin(step.Now, hasMembers: _state.Members.Count > 0);

        if (isUp && wasDown)
            _contacts.StartFirstContact(step);
    }

    /// <summary>Applies the surrounding Akka.Cluster's list of nodes that may be peers.</summary>
    private void ChangePeers(MembershipInput.PeersChanged changed, MembershipStep step)
    {
        ImmutableArray<string> contacted = [.. changed.Members.Where(member => !member.IsLeaving).Select(member => member.Address)];
        if (contacted.Length > _state.Options.AddressesMax)
        {
            _contacts.ReportAddressLimit(contacted[_state.Options.AddressesMax], step);
            contacted = contacted[.._state.Options.AddressesMax];
        }

        _state.Options.ValidateSeeds(contacted);
        _state.Admission.Set(changed.Members);
        _contacts.SetSeeds(contacted, changed.AwaitsMore, step);
    }

    /// <summary>Handles a removal from the surrounding Akka.Cluster. Stops this node if it is the removed one.</summary>
    private void Expel(ClusterMember member, LeaveReason reason, MembershipStep step)
    {
        if (member.Address != _state.Self.Address)
        {
            _state.Members.Expel(member, reason, step);
        }
        else if (member.Uid == Admission.UidOf(_state.Self.Node))
        {
            step.Emit(new MembershipEffect.StopNode(new StopCause.Expelled(_state.Self.Address)));
        }
    }

    private void ChangeNeighbors(ImmutableArray<NodeId>? neighbors, MembershipStep step)
    {
        var before = _state.Neighbors ?? [];
        _state.Neighbors = neighbors is { } nodes ? [.. nodes.Select(node => node.Address).Take(MembershipOptions.NeighborsMax)] : null;
        foreach (var address in (_state.Neighbors ?? []).Except(before))
        {
            if (_state.Members.TryGet(address, out var member))
                _suspicions.SendFailuresToNewNeighbor(member, step);
        }
    }

    /// <summary>Reports a member whose root (the hash of all replicated state) differs from ours. It is null while state changes.</summary>
    private void CompareStateHash(NodeId member, ulong? root, MembershipStep step)
    {
        if (root is not null && _state.Root is not null && root != _state.Root)
            step.Emit(new MembershipEffect.StateHashDiffers(member));
    }

    private bool IsOwn(NodeRecord record) => record.Node.IsSameProcess(_state.Self.Node);

    /// <summary>Whether the record is valid and belongs to another node that may be a member.</summary>
    private bool IsAcceptable(NodeRecord record, MembershipStep step)
    {
        if (IsOwn(record))
            return false;
        if (!RecordCheck.IsValidRecord(record, _state.Options.ShardCount))
        {
            step.Report(MembershipViolationKind.MalformedRecord, record.Node.Address, $"{record.Node} at refutation {record.Refutation}");
            return false;
        }

        if (record.Node.Address != _state.Self.Address)
        {
            if (_state.Admission.Admits(record.Node))
                return true;
            step.Report(MembershipViolationKind.OutsideCluster, record.Node.Address, $"{record.Node} is not in the Akka.Cluster");
            return false;
        }

        _refuter.OnAddressClaimed(record.Node, step);
        return false;
    }

    // A peer has data from a shard epoch whose announcement this node may have missed, so repeat the handshake to get the member's record.
    // The next probe would bring it too, but may take minutes in a large cluster. Meanwhile the old epoch's presences would stay listed.
    private void RequestEpoch(ReplicaId replica, MembershipStep step)
    {
        if (_state.Members.Find(replica.Node) is { } member && member.Record.EpochOf(replica.Shard).Epoch < replica.Epoch)
            _contacts.ContactUnlessRecent(replica.Node.Address, step);
    }

    private void OnShardEpoch(ShardEpoch epoch, MembershipStep step)
    {
        if (!RecordCheck.IsValidEpoch(epoch, _state.Options.ShardCount))
        {
            throw new ArgumentException($"{epoch} is not a valid epoch for a node with {_state.Options.ShardCount} shards.");
        }

        // Announce the epoch now, not with the next probe, because peers drop what a shard sends in an epoch that they do not know.
        if (_state.Self.RaiseEpoch(epoch))
            _dissemination.AnnounceToAll(step);
    }

    private void Leave(MembershipStep step)
    {
        _hasEnded = true;
        foreach (var member in _state.Members.All)
        {
            step.Send(member.Address, new MembershipMessage.Leaving(_state.Self.Node));
        }
    }
}
