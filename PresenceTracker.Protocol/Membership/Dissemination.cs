namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// SWIM §4.1: updates about members are piggybacked on messages that are sent anyway. Lifeguard §IV-C, the buddy system: the next message
/// to a suspected member notifies it of the suspicion, however often the update has been sent, because only that member can refute it.
/// Deviation: this holds for every message, not only for probes. It also holds for a member that is down, which gets no messages in the
/// paper.
/// </summary>
/// <remarks>
/// Updates do not wait for the next probe. Lifeguard §III measured its suspicion timeouts on HashiCorp's memberlist library, which gossips
/// to 3 random members every 200 ms, independently of the failure detector. Deviation from memberlist and from SWIM §4.1, where only probes
/// carry updates: this node gossips only while it has updates to send. Each update still counts its transmissions, so it is sent sooner,
/// but not more often.
/// </remarks>
internal sealed class Dissemination(MembershipState state)
{
    private const int ReceiversMax = 3;

    // The interval is that of memberlist for a LAN, and grows in proportion for longer protocol periods. It does not
    // grow when this node slows its probes because it considers itself unhealthy.
    private const double IntervalShare = 0.2;

    private ulong? _timer;

    private TimeSpan Interval => state.Options.Swim.ProtocolPeriod * IntervalShare;

    private bool HasUpdatesToSend => !state.Updates.IsEmpty && state.Members.LiveNodes > 1;

    /// <summary>Returns the updates to piggyback on the next message to that address.</summary>
    public ImmutableArray<MemberUpdate> UpdatesFor(string address) =>
        state.Updates.Take(state.Members.TryGet(address, out var member) ? member.SuspicionOrDown : null, state.Members.LiveNodes);

    /// <summary>Like <see cref="UpdatesFor"/>, but puts this update first.</summary>
    public ImmutableArray<MemberUpdate> UpdatesWith(MemberUpdate first) => state.Updates.Take(first, state.Members.LiveNodes);

    /// <summary>
    /// Returns an update for a node that may have missed a member's failure. The update says that this node suspects the member, not that
    /// the member is down. Deviation: SWIM reports a failure only for a while, so a node that was partitioned then never learns of it. If
    /// the update said "down", nodes that return together from the other side of a partition would hide each other.
    /// </summary>
    /// <remarks>
    /// Through a server such as Redis, the update does say "down". A node that has just reconnected to that server ignores its own failed
    /// probes for a while (<see cref="FailureDetection.LinkOutage"/>), so it could not verify a suspicion.
    /// </remarks>
    public MemberUpdate Accusation(Member down) =>
        state.Outage.UsesServer ? down.SuspicionOrDown! : new(down.Node, down.Record.Refutation, UpdateKind.Suspect, state.Self.Address);

    public void Announce(string address, MembershipStep step) =>
        step.Send(address, new MembershipMessage.Announcement(state.Self.Record, UpdatesFor(address)));

    public void AnnounceToAll(MembershipStep step)
    {
        foreach (var member in state.Members.All)
        {
            Announce(member.Address, step);
        }
    }

    /// <summary>
    /// Runs after each input. Gossip starts after a random delay, so that nodes which got an update together do not all send it together.
    /// </summary>
    public void AfterInput(MembershipStep step)
    {
        if (_timer is null && HasUpdatesToSend)
            Schedule(Interval * state.Prng.NextDouble(), step);

        // Piggybacked updates take longer to spread the more nodes there are. A broadcast over the overlay takes only a few hops.
        var urgent = state.Updates.TakeUrgent();
        if (state.Neighbors is not null && !urgent.IsEmpty)
        {
            step.Emit(new MembershipEffect.Broadcast(new MembershipMessage.Announcement(state.Self.Record, urgent)));
        }
    }

    public void OnDue(ulong token, MembershipStep step)
    {
        if (token != _timer)
            return;

        _timer = null;
        if (!HasUpdatesToSend)
            return;

        foreach (var receiver in state.Members.Choose(ReceiversMax, IsReceiver))
        {
            if (!state.Updates.IsEmpty)
                Announce(receiver, step);
        }

        if (HasUpdatesToSend)
            Schedule(Interval, step);
    }

    private bool IsReceiver(Member member) => member.State != MemberState.Down && state.GossipsTo(member.Address);

    private void Schedule(TimeSpan after, MembershipStep step)
    {
        _timer = state.Tokens.Next();
        step.Schedule(new MembershipTimer.GossipDue(_timer.Value), after);
    }
}
