namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// SWIM §4.2: a member that does not answer is first suspected, and all nodes are notified. This node declares the member down only if
/// the member does not refute the suspicion in time. <see cref="Suspicion"/> computes the timeout.
/// </summary>
/// <remarks>
/// An accuser is a node whose own probe of the member failed. The member refutes a suspicion by raising its refutation number. Where all
/// traffic goes through a server such as Redis, a <see cref="LinkOutage"/> is a loss of that server, during which silence proves nothing.
/// <c>Outage.Holds</c> is true during an outage and shortly after it, up to a time limit.
/// </remarks>
internal sealed class Suspicions(MembershipState state, Dissemination dissemination)
{
    private IEnumerable<Member> DownMembers =>
        state.Members.All.Where(member => member.State == MemberState.Down).OrderByDescending(member => member.Since);

    /// <summary>Begins or confirms a suspicion, because this node's own probe of the member failed.</summary>
    public void Accuse(Member member, MembershipStep step)
    {
        var isNew = !IsAccusedByThisNode(member);
        OnSuspectUpdate(member, member.Record.Refutation, state.Self.Address, step);
        if (isNew && IsAccusedByThisNode(member))
            state.Updates.MarkUrgent(member.SuspicionOrDown! with { Accuser = state.Self.Address });

        // Announce sends the member its own suspicion, now and in NotifySuspects. Deviation: SWIM leaves that to gossip. This way, the
        // suspicion ends within a second once the link to the member works again, and does not wait for some node's next probe.
        dissemination.Announce(member.Address, step);
    }

    /// <summary>Handles an accuser's report that the member did not answer a probe.</summary>
    public void OnSuspectUpdate(Member member, ulong refutation, string accuser, MembershipStep step)
    {
        if (member.Overrides(refutation))
            return;

        // A member that is suspected at a higher number has refuted every suspicion at a lower one.
        state.Members.ApplyAlive(member, refutation, step);
        if (member.Suspicion is { } suspicion)
        {
            Confirm(member, suspicion, accuser, step);
        }
        else
        {
            Begin(member, accuser, step);
        }
    }

    /// <summary>
    /// Handles another node's report that the member is down. Deviation: in SWIM §4.2 that report is final. But a node that returns from a
    /// network partition reports the whole other side as down. So it is final only if this node's own probe has failed too or, during an
    /// outage, if the reporter joined before the outage (a witness). Otherwise it counts as a suspicion with the shortest timeout, which
    /// the member can refute, as when HashiCorp's memberlist library merges another node's state.
    /// </summary>
    public void OnDownUpdate(Member member, ulong refutation, string reporter, MembershipStep step)
    {
        if (refutation < member.Record.Refutation)
            return;

        var isConfirmed = state.Outage.Holds(step.Now) ? IsWitnessed(member, reporter) : IsAccusedByThisNode(member);
        if (member.State == MemberState.Down || isConfirmed)
        {
            DeclareDown(member, refutation, step);
            return;
        }

        OnSuspectUpdate(member, refutation, reporter, step);
        member.Suspicion!.IsReportedDown = true;
        CheckDeadline(member, member.Suspicion, step);
    }

    public void OnTimer(MembershipTimer.SuspicionOver timer, MembershipStep step)
    {
        if (state.Members.TryGet(timer.Node.Address, out var member) && member.Suspicion?.Token == timer.Token)
        {
            CheckDeadline(member, member.Suspicion, step);
        }
    }

    public void OnTimer(MembershipTimer.MissedFailuresDue timer, MembershipStep step)
    {
        if (state.Members.Find(timer.Node) is { } member)
            SendMissedFailures(member, step);
    }

    /// <summary>
    /// Runs periodically. Notifies a member of its suspicion if this node accuses it, or if the suspicion is older than its shortest
    /// timeout. A live member answers with its refutation, which must have been lost on its way here.
    /// </summary>
    public void NotifySuspects(MembershipStep step)
    {
        foreach (var member in state.Members.All)
        {
            if (IsAccusedByThisNode(member) || member.Suspicion?.HasReachedMinimum(step.Now) == true)
                dissemination.Announce(member.Address, step);
        }
    }

    /// <summary>Runs periodically, for members that their timer skipped, as after a pause of this node or a change of neighbors.</summary>
    public void SendMissedFailures(MembershipStep step)
    {
        foreach (var member in state.Members.All)
        {
            SendMissedFailures(member, step);
        }
    }

    /// <summary>
    /// In a large cluster, a node gets broadcasts only through a few neighbors, and misses them if those all die. So send it the failures
    /// since it joined or returned. Leave out earlier ones, because most of those members are alive when two halves of a cluster meet.
    /// </summary>
    public void SendFailuresToNewNeighbor(Member neighbor, MembershipStep step) =>
        SendAccusations(DownMembers.TakeWhile(dead => dead.Since > neighbor.JoinedAt), neighbor, step);

    // A member that has refuted a suspicion may have missed the latest failures in a network partition, and no other node would confirm
    // its own suspicions of the dead. Waits ContactInterval after the refutation, so that the nodes that were partitioned with the member
    // have returned too. Deviation: SWIM §4.1 reports a failure only for a while.
    private void SendMissedFailures(Member member, MembershipStep step)
    {
        if (!member.MayHaveMissedFailures || !state.GossipsTo(member.Address))
            return;

        var sinceRefutation = step.Now - member.Since;
        if (sinceRefutation < state.Options.ContactInterval)
            return;

        member.MayHaveMissedFailures = false;
        SendAccusations(DownMembers.Take(MembershipOptions.UpdatesPerMessageMax), member, step);
    }

    private void SendAccusations(IEnumerable<Member> dead, Member to, MembershipStep step)
    {
        foreach (var accusations in dead.Select(dissemination.Accusation).Chunk(MembershipOptions.UpdatesPerMessageMax))
        {
            step.Send(to.Address, new MembershipMessage.Announcement(state.Self.Record, [.. accusations]));
        }
    }

    // Deviation: SWIM relies on gossip to carry the suspicion to the member and the refutation back, which may take too long. This node
    // asks the member itself one period before the suspicion can end. So it never declares down a member that it can reach.
    private void CheckDeadline(Member member, Suspicion suspicion, MembershipStep step)
    {
        if (!suspicion.HasNotifiedSuspect && step.Now >= NotifyAt(suspicion))
        {
            suspicion.HasNotifiedSuspect = true;
            if (!IsAccusedByThisNode(member))
                step.Send(member.Address, new MembershipMessage.Announcement(state.Self.Record, [member.SuspicionOrDown!]));
        }

        // During an outage of the link (such as Redis), postpone the deadline: the outage itself may have caused the suspicion.
        if (step.Now >= suspicion.Deadline && state.Outage.Protects(member, step.Now))
            suspicion.DiscountPause(TimeSpan.Zero, notBefore: step.Now + state.Options.Swim.ProtocolPeriod);

        if (step.Now < suspicion.Deadline)
            Schedule(member, suspicion, step);
        else if (state.ReadDelay.Postpones(suspicion.Deadline, step.Now))
            Schedule(member, suspicion, step, atLeast: state.Options.Swim.ProbeTimeout); // The refutation may be unread.
        else
            DeclareDown(member, member.Record.Refutation, step);
    }

    private MonotonicTime NotifyAt(Suspicion suspicion) => suspicion.EarliestDeadline + -state.Options.Swim.ProtocolPeriod;

    // Every node runs its own timer, which is longer on nodes that have seen few confirmations. Accusers have probed the member
    // themselves, so they broadcast the failure.
    private void DeclareDown(Member member, ulong refutation, MembershipStep step)
    {
        var isAccused = IsAccusedByThisNode(member);
        state.Members.ApplyDown(member, refutation, step);
        if (isAccused && member.State == MemberState.Down)
            state.Updates.MarkUrgent(member.SuspicionOrDown!);
    }

    private bool IsAccusedByThisNode(Member member) => member.Suspicion?.HasAccuser(state.Self.Address) == true;

    // A report about a seed (here, a node that announces itself on the Redis server) does not count. In a Redis failover, the witness may
    // have been alone on the previous primary, and so have lost contact with nodes that are alive.
    private bool IsWitnessed(Member member, string reporter)
    {
        var isSeed = state.Addresses.TryGet(member.Address, out var contact) && contact.IsSeed;
        if (isSeed)
            return false;

        return state.Members.TryGet(reporter, out var witness) && state.Outage.IsWitness(witness);
    }

    private void Begin(Member member, string accuser, MembershipStep step)
    {
        var nodes = state.Members.LiveNodes;
        var swim = state.Options.Swim;

        // Deviation: Lifeguard (an extension of SWIM) waits for more accusers, because the first may be the badly connected node. With a
        // server such as Redis that is not needed: a node detects its own bad connection from its own messages (LinkOutage).
        var confirmationsMax = state.Outage.UsesServer ? 0 : swim.ConfirmationsMax(nodes);
        var suspicion = new Suspicion(swim.SuspicionMin(nodes), swim.SuspicionMax(nodes), confirmationsMax, accuser, step.Now);
        state.Members.Suspect(member, suspicion, step);
        Schedule(member, suspicion, step);
    }

    // Lifeguard §IV-B: this node notifies others of each accuser that counts, so that they can count it too.
    private void Confirm(Member member, Suspicion suspicion, string accuser, MembershipStep step)
    {
        if (!suspicion.Confirm(accuser))
            return;

        state.Updates.Add(member.SuspicionOrDown! with { Accuser = accuser });
        Schedule(member, suspicion, step);
    }

    private void Schedule(Member member, Suspicion suspicion, MembershipStep step, TimeSpan atLeast = default)
    {
        suspicion.Token = state.Tokens.Next();
        var due = suspicion.HasNotifiedSuspect ? suspicion.Deadline : NotifyAt(suspicion);
        var left = due - step.Now;
        step.Schedule(new MembershipTimer.SuspicionOver(suspicion.Token, member.Node), left > atLeast ? left : atLeast);
    }
}
