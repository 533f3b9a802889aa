using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>Refutes reports that this node is suspect, down or removed, or that a later incarnation has its address.</summary>
/// <remarks>
/// An incarnation is one run of a process at an address, ordered by its start counter. This node raises that counter to outrank a rival at
/// its address. To refute any other report, it raises its refutation number, which is what the SWIM paper calls the "incarnation number".
/// </remarks>
internal sealed class Refuter(MembershipState state, Dissemination dissemination, PeerContacts contacts)
{
    // In protocol periods. Each probe of this node then sees two unsolicited acks.
    private const double StalledAckInterval = 0.4;

    private MonotonicTime? _stalledAckAt;
    private MonotonicTime? _firstTakeoverReportAt;
    private MonotonicTime _lastTakeoverReportAt;
    private MonotonicTime _lastMessageAt;

    /// <summary>
    /// Refutes a report that this node is suspect (SWIM §4.2) or down. Deviation: being down is final in the paper. Lifeguard §IV-A: a
    /// suspicion is a sign that this node itself is unhealthy.
    /// </summary>
    /// <returns>Whether the sender must be notified of the refutation.</returns>
    public bool OnSuspicion(MemberUpdate update, string from, MembershipStep step)
    {
        if (update.Node != state.Self.Node || update.Kind == UpdateKind.Alive)
            return false;
        if (update.Kind == UpdateKind.Left)
        {
            ReportFalseLeave(from, step);
            return false;
        }

        if (update.Refutation < state.Self.Record.Refutation)
            return true;

        RefuteAbove(update.Refutation);
        state.Health.Worsen();
        return true;
    }

    /// <summary>
    /// Deviation: a stalled node cannot read probes or suspicions, so it acknowledges and refutes them unasked, up to a time limit. An ack
    /// also keeps its receiver from replacing the connection, which this node could not accept now.
    /// </summary>
    public void OnStalled(TimeSpan delay, MembershipStep step)
    {
        if (delay > ReadDelay.Max || step.Now - _stalledAckAt < state.Options.Swim.ProtocolPeriod * StalledAckInterval)
            return;

        _stalledAckAt = step.Now;
        state.Self.RefuteAbove(state.Self.Record.Refutation);
        var ack = new MembershipMessage.Ack(ProbeRound.Unsolicited, state.Self.Record, [], Neighbors: []);

        // In a large cluster, the neighbors pass the refutation on. In a longer stall that is not enough, as they may be stalled too.
        var isLong = delay >= 2 * state.Options.Swim.ProtocolPeriod;
        foreach (
            var member in state.Members.All.Where(member => member.State != MemberState.Down && (isLong || state.GossipsTo(member.Address)))
        )
            step.Send(member.Address, ack);
    }

    public void OnMemberMessage(MonotonicTime now) => _lastMessageAt = now;

    /// <summary>
    /// Refutes a peer's notice that it has removed this node, as in SWIM §4.2. Deviation: the notice is sent directly, because no node
    /// gossips about a removed node. The highest refutation number cannot be exceeded, and marks a node that has left on purpose.
    /// </summary>
    public void OnNotice(MembershipMessage.RemovalNotice notice, string from, MembershipStep step)
    {
        var subject = notice.Node;
        if (subject.Address != state.Self.Address || !RecordCheck.IsValidNode(subject))
        {
            step.Report(MembershipViolationKind.MisaddressedNotice, from, $"a notice about {subject}, but this node is {state.Self.Node}");
        }
        else if (subject.Incarnation > state.Self.Node.Incarnation)
        {
            if (TryRaiseCounterAbove(subject, step))
                ContactAgain(from, step);
        }
        else if (subject.Incarnation == state.Self.Node.Incarnation && notice.Refutation >= state.Self.Record.Refutation)
        {
            if (notice.Refutation >= RecordCheck.RefutationMax)
            {
                ReportFalseLeave(from, step);
                return;
            }

            RefuteAbove(notice.Refutation);
            ContactAgain(from, step);
        }
    }

    /// <summary>Another process claims this node's address.</summary>
    public void OnAddressClaimed(NodeId rival, MembershipStep step)
    {
        step.Report(MembershipViolationKind.AddressClaimed, rival.Address, $"{rival} claims the address of {state.Self.Node}");
        if (rival.Incarnation > state.Self.Node.Incarnation)
            TryRaiseCounterAbove(rival, step);
    }

    /// <summary>
    /// A peer's transport has replaced this node with another process at its address. A higher counter would no longer reach that peer.
    /// </summary>
    public void OnAddressTakenOver(MembershipStep step) =>
        (_firstTakeoverReportAt, _lastTakeoverReportAt) = (_firstTakeoverReportAt ?? step.Now, step.Now);

    /// <summary>
    /// Runs with every contact attempt. Stops this node if the transport has reported another process at its address, and all members have
    /// since been silent for the given time. The report alone proves nothing, because any process can claim our address.
    /// </summary>
    public void StopIfAddressTakenOver(TimeSpan silenceMax, MembershipStep step)
    {
        if (_firstTakeoverReportAt is not { } firstReportAt || state.Members.Count == 0)
            return;

        // A running peer repeats the report at each attempt to reach it. If the reports have ceased, the members are silent because they
        // have failed, and this node may be the last one left.
        var silentSince = _lastMessageAt > firstReportAt ? _lastMessageAt : firstReportAt;
        if (step.Now - silentSince >= silenceMax && _lastTakeoverReportAt - silentSince >= silenceMax / 2)
        {
            StopForAddressConflict(step);
        }
        else if (_lastMessageAt - firstReportAt >= silenceMax)
        {
            _firstTakeoverReportAt = null;
        }
    }

    /// <summary>Raises this node's counter above the given one and tells every peer.</summary>
    public void RaiseCounterAbove(ulong counter, MembershipStep step)
    {
        var old = state.Self.Node;
        state.Self.RaiseCounterAbove(counter);
        if (state.Self.IsConfirmed)
            step.Emit(new MembershipEffect.IncarnationRaised(old, state.Self.Node));
        dissemination.AnnounceToAll(step);
    }

    private void RefuteAbove(ulong refutation)
    {
        state.Self.RefuteAbove(refutation);
        var alive = new MemberUpdate(state.Self.Node, state.Self.Record.Refutation, UpdateKind.Alive);
        state.Updates.Add(alive);
        state.Updates.MarkUrgent(alive);
    }

    private void ReportFalseLeave(string from, MembershipStep step) =>
        step.Report(MembershipViolationKind.MisaddressedNotice, from, $"{state.Self.Node} was falsely reported to have left");

    // The sender of the notice no longer considers this node a member, so only a handshake can introduce this node again.
    private void ContactAgain(string from, MembershipStep step)
    {
        if (from != state.Self.Address && NodeAddress.IsValid(from))
            contacts.SendHello(from, step);
    }

    // A higher incarnation that is reported at startup is an earlier run of this node, and the handshake raises our counter above it. An
    // incarnation that is reported later may be a dead process that partitioned nodes still remember; one raise then suffices. Or it is a
    // live process, which keeps raising its own counter; this node then stops.
    private bool TryRaiseCounterAbove(NodeId rival, MembershipStep step)
    {
        var isOther = rival.Incarnation.ProcessId != state.Self.Node.Incarnation.ProcessId;
        if (isOther && state.Self.RecordForcedRaise(rival.Incarnation.ProcessId, step.Now))
        {
            StopForAddressConflict(step);
            return false;
        }

        RaiseCounterAbove(rival.Incarnation.Counter, step);
        return true;
    }

    private void StopForAddressConflict(MembershipStep step) =>
        step.Emit(new MembershipEffect.StopNode(new StopCause.AddressTaken(state.Self.Address)));
}
