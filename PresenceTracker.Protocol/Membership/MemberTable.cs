using System.Diagnostics.CodeAnalysis;
using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// Holds the current members and the removed ones. Only this class decides which record of a node wins. It turns each change into an
/// effect, and into an update for other nodes.
/// </summary>
/// <remarks>
/// A member goes from up to suspect, down and removed. It returns by raising its refutation (SWIM's incarnation number), unless it has left
/// or was expelled. Our incarnation is a start counter and a process id, and the highest at an address wins. A restart gives a new one.
/// A running process is renamed when it raises its counter to exceed that of another process at its address.
/// </remarks>
internal sealed class MemberTable(MembershipOptions options, UpdateQueue updates, Prng prng)
{
    private readonly AddressTable<Member> _members = new();
    private readonly RemovalRecords _removed = new(options.RemovalRecordsMax, options.RemovalRecordLifetime);

    public int Count => _members.Count;

    /// <summary>The number of members that are up or suspect, plus this node: N in the papers.</summary>
    public int LiveNodes { get; private set; } = 1;

    /// <summary>Whether there has ever been a member, however long ago.</summary>
    public bool HasHadMembers { get; private set; }

    /// <summary>The members that are up, suspect or down, in address order.</summary>
    public IReadOnlyList<Member> All => _members.Values;

    /// <summary>Returns all members in address order. Starts after that address and wraps around.</summary>
    public IEnumerable<Member> After(string address) => _members.After(address);

    public bool TryGet(string address, [MaybeNullWhen(false)] out Member member) => _members.TryGet(address, out member);

    /// <summary>Returns the member that is exactly this incarnation; null if there is none.</summary>
    public Member? Find(NodeId node) => TryGet(node.Address, out var member) && member.Node == node ? member : null;

    /// <summary>Returns the addresses of at most <paramref name="count"/> distinct random members that meet the condition.</summary>
    public IReadOnlyList<string> Choose(int count, Func<Member, bool> condition)
    {
        var candidates = new List<string>(_members.Count);
        candidates.AddRange(_members.Values.Where(condition).Select(member => member.Address));
        var chosen = new List<string>(count);
        while (chosen.Count < count && candidates.Count > 0)
        {
            var index = prng.Next(candidates.Count);
            chosen.Add(candidates[index]);
            candidates.RemoveAt(index);
        }

        return chosen;
    }

    public bool Contains(string address) => _members.Contains(address);

    /// <summary>Returns the update that notifies others of a member that is up.</summary>
    public static MemberUpdate AliveUpdate(Member member) => new(member.Node, member.Record.Refutation, UpdateKind.Alive);

    /// <summary>Returns the member at the address if it is up or suspect; otherwise null.</summary>
    public Member? FindLive(string address) => TryGet(address, out var member) && member.State != MemberState.Down ? member : null;

    /// <summary>Whether the last incarnation known at the address has left gracefully.</summary>
    public bool HasLeft(string address) =>
        !Contains(address) && _removed.TryGet(address, out var record) && record.Reason == LeaveReason.NodeLeft;

    /// <summary>
    /// SWIM §4.2 orders updates about a member by (incarnation number, state). Deviation: our precedence is (incarnation of the process,
    /// refutation, state). SWIM's number starts again with each process, so a restarted node could lose against updates about its earlier
    /// incarnation.
    /// </summary>
    public Precedence PrecedenceOf(NodeRecord record)
    {
        var node = record.Node;
        if (_removed.TryGet(node.Address, out var removal) && removal.Node.Incarnation == node.Incarnation)
        {
            var hasRefutedRemoval = record.Refutation > removal.Refutation;
            if (!hasRefutedRemoval)
                return Precedence.Removed;
        }

        if (HighestKnown(node.Address) is { } known && known > node.Incarnation)
        {
            return known.ProcessId == node.Incarnation.ProcessId ? Precedence.Outdated : Precedence.EarlierIncarnation;
        }

        if (!_members.TryGet(node.Address, out var member))
            return Precedence.Newcomer;
        if (member.Node == node)
            return Precedence.SameIncarnation;
        return member.Node.IsSameProcess(node) ? Precedence.Renamed : Precedence.LaterIncarnation;
    }

    /// <summary>
    /// Accepts a record that is not superseded or removed. The record comes from the node itself, so it proves that the node is alive.
    /// </summary>
    public void Admit(NodeRecord record, Precedence precedence, MembershipStep step)
    {
        var address = record.Node.Address;
        var isNewWithdrawal = record.HasWithdrawn && Find(record.Node) is not { Record.HasWithdrawn: true };
        switch (precedence)
        {
            case Precedence.SameIncarnation:
                Confirm(_members[address], record, step);
                break;
            case Precedence.Renamed:
                Rename(_members[address], record, step);
                break;
            case Precedence.LaterIncarnation:
                Remove(_members[address], LeaveReason.NodeDown, step);
                AddNew(record, step);
                break;
            case Precedence.Newcomer:
                AddNew(record, step);
                break;
            default:
                throw new InvariantViolationException($"Cannot admit {record.Node} with the precedence {precedence}.");
        }

        if (isNewWithdrawal)
        {
            _members[address].Record = _members[address].Record with { HasWithdrawn = true };
            step.Emit(new MembershipEffect.NodeWithdrew(record.Node));
        }
    }

    /// <summary>Returns the response for a removed node, or for an earlier incarnation of a known one.</summary>
    public MembershipMessage.RemovalNotice NoticeFor(string address)
    {
        if (_members.TryGet(address, out var member))
            return new MembershipMessage.RemovalNotice(member.Node, 0);
        if (_removed.TryGet(address, out var record))
            return new MembershipMessage.RemovalNotice(record.Node, record.Refutation);
        throw new InvariantViolationException($"Cannot create a removal notice for the unknown address {address}.");
    }

    /// <summary>Returns the counter that the node must exceed to be the latest incarnation at its address; 0 if it already is.</summary>
    public ulong CounterToExceed(NodeId node)
    {
        if (HighestKnown(node.Address) is not { } known || known <= node.Incarnation)
            return 0;

        // If we know the same process under a higher counter, it should take that counter again, not an even higher one.
        return known.ProcessId == node.Incarnation.ProcessId ? known.Counter - 1 : known.Counter;
    }

    /// <summary>
    /// Whether to contact a node that a peer has reported. Members and incarnations that left gracefully are skipped. An incarnation
    /// below the removed one is contacted, because it may be a new process whose clock was set back.
    /// </summary>
    public bool ShouldContact(NodeId node)
    {
        if (Contains(node.Address))
            return false;

        if (!_removed.TryGet(node.Address, out var record))
            return true;

        var hasLeft = record.Node == node && record.Reason == LeaveReason.NodeLeft;
        return !hasLeft;
    }

    /// <summary>
    /// SWIM §4.2: an alive update overrides every suspicion with a lower number, but none with the same number. Deviation: it also
    /// overrides a confirmed failure, because nothing has been purged yet and an operator should not have to restart the node.
    /// </summary>
    public void ApplyAlive(Member member, ulong refutation, MembershipStep step)
    {
        if (refutation <= member.Record.Refutation)
            return;
        member.Record = member.Record with { Refutation = refutation };
        updates.Add(AliveUpdate(member));
        MarkUp(member, step);
    }

    /// <summary>Marks a member that is up as suspect, at its current refutation.</summary>
    public void Suspect(Member member, Suspicion suspicion, MembershipStep step)
    {
        Change(member, MemberState.Suspect, suspicion, step);
        updates.Add(member.SuspicionOrDown!);
        step.Emit(new MembershipEffect.NodeSuspected(member.Node));
    }

    /// <summary>
    /// SWIM §4.2: a down update (a suspicion that was not refuted in time) overrides updates with the same or a lower number. Deviation:
    /// the paper removes the member. This node only hides its presences, and a higher number brings the member back.
    /// </summary>
    public void ApplyDown(Member member, ulong refutation, MembershipStep step)
    {
        if (member.Overrides(refutation))
            return;

        member.Record = member.Record with { Refutation = refutation };
        if (member.State != MemberState.Down)
        {
            Change(member, MemberState.Down, suspicion: null, step);
            step.Emit(new MembershipEffect.NodeDown(member.Node));
        }

        updates.Add(member.SuspicionOrDown!);
    }

    /// <summary>Removes the members that have been down for too long, and forgets old removal records.</summary>
    public void RemoveOverdue(MembershipStep step)
    {
        foreach (var member in _members.Values.Where(member => member.State == MemberState.Down).ToArray())
        {
            if (step.Now - member.Since >= options.RemovedAfter)
                RemoveDown(member, step);
        }

        _removed.Expire(step.Now);
    }

    /// <summary>Removes a member that is down. The member can still refute its removal.</summary>
    public void RemoveDown(Member member, MembershipStep step)
    {
        _removed.Add(new RemovalRecord(member.Node, member.Record.Refutation, LeaveReason.NodeDown, step.Now));
        Remove(member, LeaveReason.NodeDown, step);
    }

    /// <summary>Removes a node that announces its leave, and any earlier incarnation at its address.</summary>
    public void Leave(NodeId node, MembershipStep step)
    {
        // An unknown node may announce its leave, but gets no removal record. Otherwise any sender could fill up the records.
        if (HighestKnown(node.Address) is not { } known || known > node.Incarnation)
            return;

        _removed.Add(new RemovalRecord(node, RemovalRecord.Permanent, LeaveReason.NodeLeft, step.Now));
        if (_members.TryGet(node.Address, out var member))
        {
            updates.Add(new MemberUpdate(node, 0, UpdateKind.Left));
            Remove(member, member.Node.IsSameProcess(node) ? LeaveReason.NodeLeft : LeaveReason.NodeDown, step);
        }
    }

    /// <summary>Permanently removes an incarnation that the surrounding Akka.Cluster has removed, whatever its counter is.</summary>
    public void Expel(ClusterMember expelled, LeaveReason reason, MembershipStep step)
    {
        if (!_members.TryGet(expelled.Address, out var member) || Admission.UidOf(member.Node) != expelled.Uid)
            return;

        _removed.Add(new RemovalRecord(member.Node, RemovalRecord.Permanent, reason, step.Now));
        Remove(member, reason, step);
    }

    /// <summary>Returns the update for a node that has not learned of a leave; null if no node has left at that address.</summary>
    public MemberUpdate? LeaveUpdateFor(string address) =>
        HasLeft(address) && _removed.TryGet(address, out var record) ? new MemberUpdate(record.Node, 0, UpdateKind.Left) : null;

    /// <summary>Returns the current and the removed members, in address order.</summary>
    public IReadOnlyList<MemberView> Views()
    {
        var members = _members.Values.Select(member => new MemberView(member.Node, member.Record.Refutation, member.State));
        var removed = _removed
            .All.Where(record => !Contains(record.Node.Address))
            .Select(record => new MemberView(record.Node, record.Refutation, MemberState.Removed));
        return [.. members.Concat(removed).OrderBy(view => view.Node.Address, StringComparer.Ordinal)];
    }

    // As in SWIM §4.2, a message from a suspect or down member does not clear the suspicion. This node notifies the member, which is up
    // again only once it has raised its refutation.
    private void Confirm(Member member, NodeRecord record, MembershipStep step)
    {
        foreach (var epoch in record.Epochs)
        {
            if (member.Record.With(epoch) is not { } raised)
                continue;
            member.Record = raised;
            step.Emit(new MembershipEffect.EpochRaised(member.Node, epoch));
        }

        ApplyAlive(member, record.Refutation, step);
    }

    private void Rename(Member member, NodeRecord record, MembershipStep step)
    {
        var old = member.Node;
        member.Record = record;
        step.Emit(new MembershipEffect.NodeRenamed(old, record));
        updates.Add(AliveUpdate(member));
        MarkUp(member, step);
    }

    private void MarkUp(Member member, MembershipStep step)
    {
        var before = member.State;
        if (before == MemberState.Up)
            return;

        Change(member, MemberState.Up, suspicion: null, step);
        step.Schedule(new MembershipTimer.MissedFailuresDue(Token: 0, member.Node), options.ContactInterval);
        step.Emit(
            before == MemberState.Down ? new MembershipEffect.NodeReturned(member.Record) : new MembershipEffect.NodeTrusted(member.Node)
        );
    }

    private void AddNew(NodeRecord record, MembershipStep step)
    {
        var member = new Member(record, step.Now);
        _members.Add(record.Node.Address, member);
        LiveNodes++;
        HasHadMembers = true;
        updates.Add(AliveUpdate(member));
        step.Emit(new MembershipEffect.NodeUp(record));
    }

    private void Change(Member member, MemberState state, Suspicion? suspicion, MembershipStep step)
    {
        LiveNodes += LiveCountOf(state) - LiveCountOf(member.State);
        member.ChangeTo(state, suspicion, step.Now);
    }

    private void Remove(Member member, LeaveReason reason, MembershipStep step)
    {
        _members.Remove(member.Address);
        LiveNodes -= LiveCountOf(member.State);
        step.Emit(new MembershipEffect.NodeRemoved(member.Node, reason));
    }

    private static int LiveCountOf(MemberState state) => state == MemberState.Down ? 0 : 1;

    private Incarnation? HighestKnown(string address)
    {
        Incarnation? current = _members.TryGet(address, out var member) ? member.Node.Incarnation : null;
        if (!_removed.TryGet(address, out var record))
            return current;

        var removed = record.Node.Incarnation;
        return current >= removed ? current : removed;
    }
}

/// <summary>How a node's own record compares with what this node knows about its address.</summary>
internal enum Precedence
{
    /// <summary>The node is not a member, and no known incarnation or removal record overrides its record.</summary>
    Newcomer,

    /// <summary>The member we know.</summary>
    SameIncarnation,

    /// <summary>The process we know, under a higher counter.</summary>
    Renamed,

    /// <summary>Another process that supersedes the one we know.</summary>
    LaterIncarnation,

    /// <summary>A process that a later incarnation at its address supersedes.</summary>
    EarlierIncarnation,

    /// <summary>A late message of the process we know, from before it raised its counter.</summary>
    Outdated,

    /// <summary>An incarnation that was removed and has not refuted its removal.</summary>
    Removed,
}
