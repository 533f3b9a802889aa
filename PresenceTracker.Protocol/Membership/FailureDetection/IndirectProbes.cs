namespace PresenceTracker.Protocol.Membership.FailureDetection;

/// <summary>
/// Probes members on behalf of others (SWIM §3.1). Lifeguard §IV-A: a helper that has no response after 80 % of the timeout sends a nack,
/// so that the requester can distinguish a dead target from a problem of its own. Deviation: if the helper considers the target down, it
/// adds its own accusation to the nack. The requester has not learned of the failure, and no other node would confirm its suspicion.
/// </summary>
internal sealed class IndirectProbes(MembershipState state, Dissemination dissemination)
{
    // A heuristic: far more requests than arrive while a node waits for one answer. At the limit this node drops the oldest relay, which
    // has long timed out.
    private const int RelaysMax = 256;

    // In a large cluster a node probes several neighbors in parallel, each once per period. So the latest request per requester and
    // target is enough.
    private readonly SortedDictionary<(NodeId Requester, NodeId Target), Relay> _relays = [];

    public void OnRequest(MembershipMessage.PingRequest request, MembershipStep step)
    {
        var requester = request.Self.Node;
        var target = request.Target;

        // This node probes only members, so that a requester cannot make it send to an arbitrary address.
        if (state.Members.Find(target) is null)
        {
            SendNack(request.Token, requester, target, step);
            return;
        }

        var relay = new Relay(state.Tokens.Next(), requester, request.Token, target);
        _relays[(requester, target)] = relay;
        if (_relays.Count > RelaysMax)
            Forget(_relays.Values.MinBy(known => known.Token)!);
        step.Send(target.Address, new MembershipMessage.Ping(relay.Token, state.Self.Record, dissemination.UpdatesFor(target.Address)));
        step.Schedule(new MembershipTimer.RelayOverdue(relay.Token), state.Options.Swim.NackAfter);
    }

    public void OnAck(MembershipMessage.Ack ack, MembershipStep step)
    {
        if (Find(ack.Token) is not { } relay || ack.Self.Node != relay.Target)
            return;

        Forget(relay);
        var updates = dissemination.UpdatesWith(new MemberUpdate(relay.Target, ack.Self.Refutation, UpdateKind.Alive));
        step.Send(relay.Requester.Address, new MembershipMessage.Ack(relay.RequestToken, state.Self.Record, updates));
    }

    /// <summary>Sends the requester a nack. A response that arrives later is still forwarded.</summary>
    public void OnOverdue(ulong token, MembershipStep step)
    {
        if (Find(token) is { } relay)
            SendNack(relay.RequestToken, relay.Requester, relay.Target, step);
    }

    // Also drops the relays whose requester is no longer a member. The search is cheap, because there are seldom any relays.
    private Relay? Find(ulong token)
    {
        foreach (var gone in _relays.Values.Where(relay => !state.Members.Contains(relay.Requester.Address)).ToArray())
        {
            Forget(gone);
        }

        return _relays.Values.FirstOrDefault(relay => relay.Token == token);
    }

    private void Forget(Relay relay) => _relays.Remove((relay.Requester, relay.Target));

    private void SendNack(ulong requestToken, NodeId requester, NodeId target, MembershipStep step)
    {
        var updates = state.Members.Find(target) is { State: MemberState.Down } down
            ? dissemination.UpdatesWith(dissemination.Accusation(down))
            : dissemination.UpdatesFor(requester.Address);
        step.Send(requester.Address, new MembershipMessage.Nack(requestToken, state.Self.Record, updates));
    }

    private sealed record Relay(ulong Token, NodeId Requester, ulong RequestToken, NodeId Target);
}
