using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// Applies what each message of the failure detector carries (SWIM §4.1): the sender's description of itself (its record), and updates that
/// report a node as alive, suspect, down or left. <c>Precedence</c> says how a named node compares to the one known at its address (§4.2).
/// </summary>
/// <remarks>
/// An incarnation is one run of a process at an address, ordered by a counter. A process that raises its counter is <c>Renamed</c>, and its
/// late messages are <c>Outdated</c>. A refutation (SWIM's incarnation number) is a number that a member raises to prove that it is alive.
/// </remarks>
internal sealed class UpdateReceiver(
    MembershipState state,
    Dissemination dissemination,
    Suspicions suspicions,
    PeerContacts contacts,
    Refuter refuter
)
{
    /// <summary>Applies the sender's record and its updates.</summary>
    /// <param name="willReply">Whether the caller responds anyway. If not, <c>Announce</c> sends our record and updates if needed.</param>
    /// <returns>Whether the sender is a member. If not, the rest of its message is ignored.</returns>
    public bool Receive(NodeRecord record, ImmutableArray<MemberUpdate> updates, bool willReply, MembershipStep step)
    {
        var address = record.Node.Address;
        if (!RecordCheck.AreValidUpdates(updates))
        {
            step.Report(MembershipViolationKind.MalformedRecord, address, $"{(updates.IsDefault ? 0 : updates.Length)} updates");
            return false;
        }

        if (!CheckSender(record, step))
            return false;

        refuter.OnMemberMessage(step.Now);
        state.Outage.OnMemberMessage(step.Now);
        var hasRefuted = false;
        foreach (var update in updates)
        {
            if (update.Node.Address == state.Self.Address)
            {
                hasRefuted |= refuter.OnSuspicion(update, address, step);
            }
            else
            {
                Process(update, address, step);
            }
        }

        SendMissedRefutations(updates, address, step);
        if (!willReply)
        {
            if (hasRefuted)
                dissemination.Announce(address, step);
            else
                SendSuspicion(address, step);
        }

        return true;
    }

    /// <summary>Notifies a sender that is still listed as suspect or down, because only the member can refute that (SWIM §4.2).</summary>
    public void SendSuspicion(string address, MembershipStep step)
    {
        if (state.Members.TryGet(address, out var member) && member.State != MemberState.Up)
            dissemination.Announce(address, step);
    }

    private bool CheckSender(NodeRecord record, MembershipStep step)
    {
        var address = record.Node.Address;
        var precedence = state.Members.PrecedenceOf(record);
        switch (precedence)
        {
            case Precedence.SameIncarnation or Precedence.Renamed:
                state.Members.Admit(record, precedence, step);
                return true;
            case Precedence.Newcomer or Precedence.LaterIncarnation:
                // The handshake comes first, because only the handshake shows that both nodes belong to the same cluster and have its
                // token. Without it, any sender that knows a member's address could take that member's place.
                contacts.ContactUnlessRecent(address, step);
                return false;
            case Precedence.EarlierIncarnation or Precedence.Removed:
                // Notify the sender that it has been replaced or removed. A node that is still running can then refute that.
                step.Send(address, state.Members.NoticeFor(address));
                return false;
            case Precedence.Outdated:
                return false;
            default:
                throw new InvariantViolationException($"Unexpected precedence {precedence} for the record of {record.Node}.");
        }
    }

    /// <summary>
    /// Deviation: SWIM §4.2 ignores a suspicion that the member has already refuted. If the sender raised it (is its accuser), this node
    /// sends it the refutation that it missed: others forward that only briefly, and the link from the member may be broken. In a large
    /// cluster, where each node gossips only to a few neighbors, only those answer (<c>GossipsTo</c>).
    /// </summary>
    private void SendMissedRefutations(ImmutableArray<MemberUpdate> updates, string from, MembershipStep step)
    {
        if (!state.GossipsTo(from))
            return;

        var refutations = ImmutableArray.CreateBuilder<MemberUpdate>();
        foreach (var update in updates.Where(update => update.Kind == UpdateKind.Suspect && update.Accuser == from))
        {
            if (state.Members.Find(update.Node) is { State: MemberState.Up } member && member.Record.Refutation > update.Refutation)
                refutations.Add(MemberTable.AliveUpdate(member));
        }

        if (refutations.Count > 0)
            step.Send(from, new MembershipMessage.Announcement(state.Self.Record, refutations.DrainToImmutable()));
    }

    private void Process(MemberUpdate update, string from, MembershipStep step)
    {
        if (update.Kind == UpdateKind.Left)
        {
            state.Members.Leave(update.Node, step);
            return;
        }

        switch (state.Members.PrecedenceOf(new NodeRecord(update.Node, update.Refutation, [])))
        {
            case Precedence.SameIncarnation:
                var member = state.Members.Find(update.Node) ?? throw new InvariantViolationException($"{update.Node} is not a member.");
                Apply(update, member, from, step);
                break;

            // Deviation: in SWIM §3.2 a node becomes a member when others name it. This node only contacts it then. Only the node's own
            // message makes it a member, so late gossip cannot revive a dead node. The next incarnation of a known process counts as a
            // newcomer here.
            case Precedence.Newcomer
            or Precedence.LaterIncarnation
            or Precedence.Renamed when update.Kind != UpdateKind.Down:
                contacts.ContactUnlessRecent(update.Node.Address, step);
                break;

            // The sender does not know that the reported node has left, so gossip the leave again.
            case Precedence.Removed when state.Members.LeaveUpdateFor(update.Node.Address) is { } leave:
                state.Updates.Add(leave);
                break;
        }
    }

    private void Apply(MemberUpdate update, Member member, string from, MembershipStep step)
    {
        switch (update.Kind)
        {
            case UpdateKind.Alive:
                state.Members.ApplyAlive(member, update.Refutation, step);
                break;
            case UpdateKind.Suspect:
                suspicions.OnSuspectUpdate(member, update.Refutation, update.Accuser!, step);
                break;
            case UpdateKind.Down:
                suspicions.OnDownUpdate(member, update.Refutation, from, step);
                break;
            default:
                throw new InvariantViolationException($"Unknown membership update {update}.");
        }
    }
}
