namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Decides when to exchange digests (summaries of a node's state, starting with one root hash), and with which peers. It uses push-pull
/// with random peers, because pull reduces the number of outdated nodes faster and faster, while push alone slows down (Demers et al.,
/// "Epidemic Algorithms for Replicated Database Maintenance", 1987).
/// </summary>
/// <remarks>
/// Deviation: rounds stop when nothing has changed for a while, so that the traffic of an idle cluster does not depend on the fan-out.
/// The probes of the failure detector then carry the root hash, and a difference starts a round immediately.
/// Below, a push is a message with new changes, and a node is synced once it has caught up with the cluster after its start.
/// </remarks>
internal sealed class DigestRounds(GossipState state, SyncRule sync)
{
    // Keeps nodes that start together from sending their digests at the same time. The value is an estimate.
    private const double Jitter = 0.2;

    /// <summary>
    /// Rounds are this many times slower in a large cluster, where each node gossips with a few neighbors (the overlay). There a change
    /// takes several hops, and a broadcast repairs itself within half a second on a LAN. Rounds that fast would fetch changes that are
    /// already in flight (measured: 80 % more entries received).
    /// </summary>
    public const int OverlaySlowdown = 5;

    // Every tenth round (every 10 s by default) also includes a peer that is not a neighbor. This reaches groups of nodes that get no
    // broadcasts because they are linked only to each other.
    private const int RoundsPerNonNeighbor = 10;

    // While all pushes are acknowledged, only every fifth round (once a second by default) sends digests. It finds changes that were lost
    // unnoticed, because the link from their sender is broken while other links work.
    private const int RoundsPerRoutineDigest = 5;

    // Timer tokens. The first is null while rounds are stopped. The second, for peers that accept no pushes, is null only before Start.
    private ulong? _roundTimer;
    private ulong? _stalledPeersTimer;
    private MonotonicTime _lastActivity;
    private MonotonicTime? _lastLossSignal;

    public long Count { get; private set; }

    // If rounds stopped before a change has crossed the overlay, only the root hashes on probes would carry the change the rest of the way.
    private int Slowdown => state.Peers.Neighbors is null || !sync.IsSynced ? 1 : OverlaySlowdown;

    private TimeSpan Interval => state.Options.RoundInterval * Slowdown;

    public void Start(GossipStep step)
    {
        ScheduleStalledPeers(step);
        OnPossibleLoss(step);
    }

    /// <summary>After a sign of a lost change, keeps the rounds running, or restarts them, with a digest exchange in each.</summary>
    public void OnPossibleLoss(GossipStep step)
    {
        _lastLossSignal = step.Now;
        OnActivity(step);
    }

    /// <summary>
    /// Keeps the rounds running, or restarts them, after a change or an unequal root hash. Pushes spread the change and may explain the
    /// unequal root hash, so most of these rounds only check that pushes were acknowledged.
    /// </summary>
    public void OnActivity(GossipStep step)
    {
        _lastActivity = step.Now;
        if (_roundTimer is null && _stalledPeersTimer is not null)
        {
            step.Emit(new GossipEffect.IdleStateHashChanged(null));

            // Delay the round, because the push of the change that restarted the rounds is still in flight.
            ScheduleRound(Interval * state.Prng.NextDouble(), step);
        }
    }

    public void RoundDue(ulong token, GossipStep step)
    {
        if (token != _roundTimer)
        {
            return;
        }

        Count++;
        SendRoots(ChoosePeers(step.Now), step);

        if (Count % RoundsPerNonNeighbor == 0)
        {
            SendRoots(state.Peers.Choose(1, peer => peer.AcceptsPushes(step.Now) && !state.Peers.IsNeighbor(peer)), step);
        }

        _roundTimer = null;
        if (step.Now - _lastActivity < state.Options.IdleAfter * Slowdown || !sync.IsSynced)
        {
            ScheduleRound(Interval * (1 - Jitter + (2 * Jitter * state.Prng.NextDouble())), step);
        }
        else
        {
            step.Emit(new GossipEffect.IdleStateHashChanged(state.Contexts.Root));
        }
    }

    public void ContactStalledPeers(ulong token, GossipStep step)
    {
        if (token != _stalledPeersTimer)
        {
            return;
        }

        SendRoots(state.Peers.All.Where(peer => !peer.AcceptsPushes(step.Now)), step);
        ScheduleStalledPeers(step);
    }

    /// <summary>Sends the root hash. The peer answers with its bucket hashes if its own root hash differs.</summary>
    public void SendRoot(Peer peer, GossipStep step)
    {
        sync.RecordSentRoot(state.Contexts.Root);
        step.Send(peer.Id, new GossipMessage.DigestRoot(state.Contexts.Root, peer.Window.AwaitedNumber(step.Now), sync.IsSynced));
    }

    private void SendRoots(IEnumerable<Peer> peers, GossipStep step)
    {
        foreach (var peer in peers)
        {
            SendRoot(peer, step);
        }
    }

    private IReadOnlyList<Peer> ChoosePeers(MonotonicTime now)
    {
        // As far as we know, a peer lacks something only if a push has not reached it.
        var mayBeBehind =
            !state.Options.PushEnabled
            || state.Peers.Neighbors is not null
            || !sync.IsSynced
            || now - _lastLossSignal < state.Options.IdleAfter;
        if (mayBeBehind)
        {
            // Skip peers that are behind with acknowledging pushes: they get a root hash every StalledPeerInterval, and more would only
            // fill the send buffers. A node that is not synced yet chooses among all peers, not only its neighbors.
            return state.Peers.Choose(state.Options.FanOut, peer =>
                peer.AcceptsPushes(now) && (state.Peers.IsNeighbor(peer) || !sync.IsSynced)
            );
        }

        if (Count % RoundsPerRoutineDigest != 0)
        {
            // If a peer's acknowledgements are missing, so may be its changes. A third node can have those.
            var others = state.Peers.All.Any(peer => peer.Window.IsOverdue(now))
                ? state.Peers.Choose(1, peer => peer.AcceptsPushes(now) && !peer.Window.IsOverdue(now))
                : [];
            return [.. state.Peers.All.Where(peer => peer.AcceptsPushes(now) && peer.Window.IsOverdue(now)), .. others];
        }

        // Skip peers that have sent their root hash since the last such round, because they have already compared their state with ours.
        return state.Peers.Choose(state.Options.FanOut, peer =>
            peer.AcceptsPushes(now)
            && (peer.RootReceivedAt is not { } receivedAt || now - receivedAt >= RoundsPerRoutineDigest * state.Options.RoundInterval)
        );
    }

    private void ScheduleRound(TimeSpan after, GossipStep step) =>
        _roundTimer = step.Schedule(new GossipTimer.Round(state.Tokens.Next()), after);

    private void ScheduleStalledPeers(GossipStep step) =>
        _stalledPeersTimer = step.Schedule(new GossipTimer.StalledPeersDue(state.Tokens.Next()), GossipOptions.StalledPeerInterval);
}
