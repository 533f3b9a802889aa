using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>Refutes reports that this node is suspect, down or removed, or that a later incarnation has its address.</summary>
internal sealed class Refuter(MembershipState state, Dissemination dissemination, PeerContacts contacts)
{
    private MonotonicTime? _supplantedAt;
    private MonotonicTime _lastHeard;

    /// <summary>
    /// SWIM §4.2: a member that learns that it is suspected raises its incarnation number, and others forward the new number. Deviation:
    /// it refutes its failure in the same way, although failure is final in the paper. Lifeguard §IV-A: a suspicion is a sign that this
    /// node itself is unhealthy.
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

    /// <summary>Records that a message has arrived from any member.</summary>
    public void Heard(MonotonicTime now) => _lastHeard = now;

    /// <summary>
    /// SWIM §4.2: a member that learns that it is suspected raises its incarnation number and announces it. Deviation: any node that
    /// remembers the member's removal sends it a notice, because no node gossips about a removed node.
    /// </summary>
    public void OnNotice(MembershipMessage.RemovalNotice notice, string from, MembershipStep step)
    {
        var named = notice.Node;
        if (named.Address != state.Self.Address || !RecordCheck.IsNode(named))
        {
            step.Report(MembershipViolationKind.MisaddressedNotice, from, $"a notice about {named}, but this node is {state.Self.Node}");
        }
        else if (named.Incarnation > state.Self.Node.Incarnation)
        {
            if (TryRiseAbove(named, step))
                ContactAgain(from, step);
        }
        else if (named.Incarnation == state.Self.Node.Incarnation && notice.Refutation >= state.Self.Record.Refutation)
        {
            Refute(notice, from, step);
        }
    }

    /// <summary>Another process claims this node's address.</summary>
    public void OnAddressClaimed(NodeId rival, MembershipStep step)
    {
        step.Report(MembershipViolationKind.AddressClaimed, rival.Address, $"{rival} claims the address of {state.Self.Node}");
        if (rival.Incarnation > state.Self.Node.Incarnation)
            TryRiseAbove(rival, step);
    }

    /// <summary>
    /// Records that a peer's transport has replaced this node with another process at the same address. Raising the counter would not
    /// help, because our messages no longer reach that peer.
    /// </summary>
    public void OnSupplanted(MembershipStep step) => _supplantedAt ??= step.Now;

    /// <summary>
    /// Runs with every contact attempt. Stops this node if the transport has reported another process at its address, and all members have
    /// since been silent for the given time. The report alone proves nothing, because any process can claim our address.
    /// </summary>
    public void ReviewSupplanting(TimeSpan silenceMax, MembershipStep step)
    {
        if (_supplantedAt is not { } supplantedAt || state.Members.Count == 0)
            return;

        if (step.Now - (_lastHeard > supplantedAt ? _lastHeard : supplantedAt) >= silenceMax)
        {
            YieldAddress(step);
        }
        else if (_lastHeard - supplantedAt >= silenceMax)
        {
            _supplantedAt = null;
        }
    }

    /// <summary>Raises this node's counter above the given one and tells every peer.</summary>
    public void RaiseCounterAbove(ulong counter, MembershipStep step)
    {
        var old = state.Self.Node;
        state.Self.RaiseCounterAbove(counter);
        if (state.Self.IsAnnounceable)
            step.Emit(new MembershipEffect.SelfRaised(old, state.Self.Node));
        dissemination.AnnounceToAll(step);
    }

    private void Refute(MembershipMessage.RemovalNotice notice, string from, MembershipStep step)
    {
        if (notice.Refutation >= RecordCheck.RefutationMax)
        {
            ReportFalseLeave(from, step);
            return;
        }

        RefuteAbove(notice.Refutation);
        ContactAgain(from, step);
    }

    private void RefuteAbove(ulong refutation)
    {
        state.Self.RefuteAbove(refutation);
        var alive = new MemberUpdate(state.Self.Node, state.Self.Record.Refutation, UpdateKind.Alive);
        state.Updates.Add(alive);
        state.Updates.Urge(alive);
    }

    private void ReportFalseLeave(string from, MembershipStep step) =>
        step.Report(MembershipViolationKind.MisaddressedNotice, from, $"{state.Self.Node} was falsely reported to have left");

    // The sender of the notice no longer considers this node a member, so only a handshake can introduce this node again.
    private void ContactAgain(string from, MembershipStep step)
    {
        if (from != state.Self.Address && NodeAddress.IsValid(from))
            contacts.SendHello(from, step);
    }

    // A higher incarnation that is reported at startup is an earlier run of this node, and the handshake raises our counter above it. One
    // that is reported later is either dead and remembered by partitioned nodes, so that one raise is enough, or a live process, which
    // keeps raising its own counter.
    private bool TryRiseAbove(NodeId rival, MembershipStep step)
    {
        var isOther = rival.Incarnation.ProcessId != state.Self.Node.Incarnation.ProcessId;
        if (isOther && state.Self.IsForcedTooOften(rival.Incarnation.ProcessId, step.Now))
        {
            YieldAddress(step);
            return false;
        }

        RaiseCounterAbove(rival.Incarnation.Counter, step);
        return true;
    }

    private void YieldAddress(MembershipStep step) =>
        step.Emit(new MembershipEffect.StopNode(new StopCause.AddressTaken(state.Self.Address)));
}
