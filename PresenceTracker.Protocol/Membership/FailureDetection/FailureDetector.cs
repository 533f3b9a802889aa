namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// SWIM §3.1: in each protocol period a node probes one member. If the member does not answer in time, the node asks k others (helpers) to
/// probe it. If no direct or indirect response has arrived by the end of the period, the node suspects the member. The cost per node is the
/// same at any cluster size. A <c>ProbeRound</c> is one such probe. Its timeouts grow while this node's own health is poor (Lifeguard).
/// </summary>
/// <remarks>
/// In a large cluster each node talks to only a few others (<c>state.Neighbors</c>, otherwise null). It probes them all in each period, and
/// asks a silent one's own neighbors to probe it, so that the few nodes that notice confirm each other immediately. Deviation: in every
/// tenth period the node also probes one more member, in round-robin order, to detect a node whose neighbors died with it. It also does so
/// in each of the ten periods after a failure, because nodes in one rack die together.
/// </remarks>
internal sealed class FailureDetector(MembershipState state, Dissemination dissemination, Suspicions suspicions)
{
    private const int ExtraProbePeriods = 10;

    private readonly ProbeSchedule _schedule = new(state.Members, state.Prng);
    private readonly List<ProbeRound> _rounds = [];
    private ulong _periodTimer;
    private MonotonicTime _answersDue;
    private long _periodCount;
    private long _lastFailurePeriod = -ExtraProbePeriods;
    private bool _hasProbedEarly;

    /// <summary>When the current period ends.</summary>
    public MonotonicTime Due { get; private set; }

    private SwimOptions Swim => state.Options.Swim;

    /// <summary>The first period ends at a random point, so that nodes that start together do not probe together.</summary>
    public void Start(MembershipStep step) => SchedulePeriod(Swim.ProtocolPeriod * state.Prng.NextDouble(), step);

    public void OnPeriodOver(ulong token, MembershipStep step)
    {
        if (token != _periodTimer)
            return;

        // On a stalled node, the period lasts until the node has read what arrived during it.
        if (state.ReadDelay.Postpones(_answersDue, step.Now) && _rounds.Exists(round => !round.IsAcknowledged))
        {
            SchedulePeriod(Swim.ProbeTimeout, step);
            return;
        }

        foreach (var round in _rounds.Where(round => !round.IsAcknowledged))
        {
            OnProbeFailed(round, step);
        }

        _hasProbedEarly = false;
        BeginPeriod(step);
    }

    // Repeats the direct probe, because the connection may just have broken, and Akka.Remote then drops messages to that address for a
    // moment. HashiCorp's memberlist library also repeats the probe, but over TCP. Deviation: SWIM does not resend a lost probe.
    public void OnProbeOverdue(ulong token, MembershipStep step)
    {
        if (_rounds.Find(round => !round.IsAcknowledged && round.Token == token) is not { } round)
            return;

        SendPing(round, step);
        foreach (var helper in ChooseHelpers(round.Target.Address))
        {
            round.AddHelper(helper);
            var updates = dissemination.UpdatesFor(helper);
            step.Send(helper, new MembershipMessage.PingRequest(round.Token, state.Self.Record, round.Target, updates));
        }

        // Deviation from SWIM §3.1, whose periods are fixed: if a short pause of this node has used up most of the time for these
        // probes, that time starts again. The report of the stall can come too late for that.
        var answerTime = Swim.ProtocolPeriod - Swim.ProbeTimeout;
        if (Due - step.Now < answerTime / 2)
            SchedulePeriod(answerTime, step);
    }

    public void OnAck(MembershipMessage.Ack ack)
    {
        // Remember the sender's neighbors, which are the helpers if it stops answering.
        var namesNeighbors = !ack.Neighbors.IsDefaultOrEmpty && ack.Neighbors.Length <= MembershipOptions.NeighborsMax;
        if (namesNeighbors && state.Members.TryGet(ack.Self.Node.Address, out var member))
        {
            member.Neighbors = ack.Neighbors;
        }

        if (_rounds.Any(round => round.Acknowledge(ack.Token, ack.Self.Node)))
            state.Health.Improve();
    }

    public void OnNack(MembershipMessage.Nack nack) => _rounds.ForEach(round => round.OnNack(nack.Token, nack.Self.Node.Address));

    /// <summary>
    /// A connection to the member was refused or has closed, which does not prove a failure. This node probes the member next, and
    /// immediately if no probe is in flight. It starts at most one such early probe per period, however often connections break.
    /// </summary>
    public void OnUnreachable(string address, MembershipStep step)
    {
        if (!state.Members.TryGet(address, out var member) || member.State != MemberState.Up)
            return;

        var inFlight = _rounds.Where(round => !round.IsAcknowledged).ToList();
        if (inFlight.Exists(round => round.Target == member.Node))
            return;

        _schedule.ProbeNext(address);
        if (_hasProbedEarly || inFlight.Count > 0 || state.Neighbors is not null)
            return;
        _hasProbedEarly = true;
        BeginPeriod(step);
    }

    /// <summary>The member is up, for the first time or again.</summary>
    public void OnUp(string address) => _schedule.Add(address);

    public void OnMemberDown() => _lastFailurePeriod = _periodCount;

    /// <summary>After a pause of this node, a missing response proves nothing. Drops all probes, and repeats the unanswered ones.</summary>
    public void AbandonProbes(MonotonicTime now)
    {
        foreach (var round in _rounds.Where(round => !round.IsAcknowledged))
        {
            _schedule.ProbeNext(round.Target.Address);
        }

        _rounds.Clear();
        Due = now;
    }

    private void BeginPeriod(MembershipStep step)
    {
        SchedulePeriod(Swim.ProtocolPeriod * state.Health.Factor, step);
        _answersDue = Due;
        _rounds.Clear();
        _periodCount++;
        foreach (var target in Targets())
        {
            var round = new ProbeRound(state.Tokens.Next(), target.Node);
            _rounds.Add(round);
            SendPing(round, step);
            step.Schedule(new MembershipTimer.ProbeOverdue(round.Token), Swim.ProbeTimeout * state.Health.Factor);
        }
    }

    private IReadOnlyCollection<Member> Targets()
    {
        if (state.Neighbors is not { } neighbors)
            return _schedule.Next() is { } next ? [next] : [];

        var targets = new SortedDictionary<string, Member>(StringComparer.Ordinal);
        foreach (var neighbor in neighbors)
        {
            if (state.Members.FindLive(neighbor) is { } member)
                targets[neighbor] = member;
        }

        while (_schedule.NextUrgent() is { } urgent) // The members that were passed to ProbeNext.
        {
            targets[urgent.Address] = urgent;
        }

        var isExtraProbeDue = _periodCount % ExtraProbePeriods == 0 || _periodCount - _lastFailurePeriod <= ExtraProbePeriods;
        if (isExtraProbeDue && _schedule.Next() is { } extra)
            targets[extra.Address] = extra;
        return targets.Values;
    }

    private void OnProbeFailed(ProbeRound round, MembershipStep step)
    {
        // While the server that carries this node's traffic (such as Redis) is unreachable, a member's silence proves nothing.
        if (state.Outage.Holds(step.Now))
            return;

        // A helper that gets no response sends a nack, so a missing nack suggests that the problem is on this node. Deviation from
        // Lifeguard §IV-A, as in memberlist: a failed probe counts against this node's health once per missing nack, or once if it had no
        // helpers. In the paper every failed probe counts, so the failure of one node slows down all others.
        state.Health.Worsen(round.HasHelpers ? round.MissedNacks : 1);
        if (state.Members.Find(round.Target) is { } member)
            suspicions.Accuse(member, step);
    }

    private IReadOnlyList<string> ChooseHelpers(string target)
    {
        var targetNeighbors = state.Neighbors is not null && state.Members.TryGet(target, out var suspect) ? suspect.Neighbors : [];
        var neighbors = Choose(member => targetNeighbors.Contains(member.Address));
        return neighbors.Count > 0 || Swim.IndirectProbes == 0 ? neighbors : Choose(_ => true);

        IReadOnlyList<string> Choose(Func<Member, bool> condition) =>
            state.Members.Choose(Swim.IndirectProbes, node => node.State == MemberState.Up && node.Address != target && condition(node));
    }

    private void SendPing(ProbeRound round, MembershipStep step)
    {
        var address = round.Target.Address;
        step.Send(address, new MembershipMessage.Ping(round.Token, state.Self.Record, dissemination.UpdatesFor(address), state.Root));
    }

    private void SchedulePeriod(TimeSpan after, MembershipStep step)
    {
        _periodTimer = state.Tokens.Next();
        Due = step.Now + after;
        step.Schedule(new MembershipTimer.PeriodOver(_periodTimer), after);
    }
}
