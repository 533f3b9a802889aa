namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks what a node lists of a departed node: no presence whose user has arrived on another node, and none for longer than the hold.
/// Without any arrival, that is the leave grace.
/// </summary>
internal sealed class HoldChecker : Checker
{
    public static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(60);

    private const int PresencesPerUserMax = 16;

    // Covers clock drift, and the pauses that fall between two checks.
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(3);

    // An earlier join is a second tab.
    private static readonly TimeSpan NoticedWithin = TimeSpan.FromSeconds(15) - Tolerance;

    private readonly SortedDictionary<(ulong Observer, int Shard), ShardState> _shards = [];
    private readonly SortedSet<(ulong Observer, ulong Process)> _hasArrivals = [];

    // A restarted shard loads all presences again, and readers do not see those joins.
    private readonly SortedSet<ulong> _restarted = [];

    public override string Rule => "users are held once, and only while they arrive";

    /// <summary>How long a lost node's presence stays without arrivals. An orphan waits hardly longer than it could have lasted.</summary>
    public static TimeSpan HoldOfLost(Presence presence) =>
        presence.Timing is { OutlivesNode: true, Duration: var duration }
            ? new[] { presence.LeaveGrace, duration < HoldMax ? duration + Tolerance : HoldMax }.Max()
            : presence.LeaveGrace;

    public override void EpochBegan(SimulatedNode node, ReplicaId replica)
    {
        _shards[(node.ProcessId, replica.Shard)] = new ShardState();
        if (replica.Epoch > 0)
            _restarted.Add(node.ProcessId);
    }

    public override void ShardNotified(SimulatedNode node, int shard, MembershipEffect effect)
    {
        var (state, now) = (_shards[(node.ProcessId, shard)], node.Cluster.Events.Now);
        var (other, hasDeparted) = effect switch
        {
            MembershipEffect.NodeUp(var record) => (record.Node, false),
            MembershipEffect.NodeReturned(var record) => (record.Node, false),
            MembershipEffect.NodeRenamed(_, var record) => (record.Node, false),
            MembershipEffect.NodeTrusted(var trusted) => (trusted, false),
            MembershipEffect.NodeSuspected(var suspect) => (suspect, true),
            MembershipEffect.NodeDown(var down) => (down, true),
            MembershipEffect.NodeWithdrew(var withdrawn) => (withdrawn, true),
            MembershipEffect.NodeRemoved(var removed, _) => (removed, true),
            _ => ((NodeId?)null, false),
        };
        if (other?.Incarnation.ProcessId is not { } process)
            return;

        // A shard that restarts while a node is down learns of the departure only from the return.
        if (hasDeparted || effect is MembershipEffect.NodeReturned)
            state.EverDeparted.Add(process);

        if (hasDeparted)
        {
            state.DepartedAt.TryAdd(process, now);
            if (effect is not MembershipEffect.NodeSuspected)
                state.HiddenAt.TryAdd(process, now);
        }
        else
        {
            state.DepartedAt.Remove(process);
            state.HiddenAt.Remove(process);
            state.Arrivals.RemoveAll(arrival => ProcessOf(arrival.Earlier) == process);
        }
    }

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        var state = _shards[(node.ProcessId, shard)];
        foreach (var diff in batch.AllDiffs)
        {
            foreach (var joined in diff.Joins)
            {
                var others = before.GetAllByKey(diff.Topic, joined.Key).Concat(diff.Joins.Where(other => other.Key == joined.Key)).ToList();
                _hasArrivals.UnionWith(others.Select(ProcessOf).Except([ProcessOf(joined)]).Select(process => (node.ProcessId, process)));

                // A client with an ID replaces only its own presence. A returning presence and a change of visibility are not new.
                var isNew =
                    !state.EverDeparted.Contains(ProcessOf(joined)) && !others.Exists(other => other != joined && other.Id == joined.Id);
                if (isRelease || !isNew || joined.Attempt.Client != 0 || others.Count > PresencesPerUserMax)
                    continue;

                state.Arrivals.AddRange(
                    from earlier in diff.Before.GetByKey(joined.Key)
                    where earlier is { Term: 0, LeaveGrace.Ticks: > 0 } && ProcessOf(earlier) != ProcessOf(joined)
                    select (earlier, joined, node.Cluster.Events.Now)
                );
            }
        }
    }

    public override void TimePassed(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Running)
        {
            foreach (var (index, simulated) in node.Shards.Index().Where(shard => !shard.Item.IsSuspended))
            {
                var state = _shards[(node.ProcessId, index)];
                if (node.IsPaused || node.Slowness > TimeSpan.Zero)
                    state.DisturbedAt = cluster.Events.Now;
                RequireListedOnce(node, simulated.View, state);
                RequireEndInTime(node, simulated.View, state);
            }
        }
    }

    private static ulong ProcessOf(Presence presence) => presence.Node.Incarnation.ProcessId;

    private void RequireListedOnce(SimulatedNode node, PublishedView view, ShardState state)
    {
        foreach (var (earlier, joined, at) in state.Arrivals)
        {
            if (!state.DepartedAt.TryGetValue(ProcessOf(earlier), out var departedAt) || at - departedAt > HoldMax - Tolerance)
                continue;

            node.Cluster.Coverage.Add(at < departedAt ? "arrival before the departure was noticed" : "arrival after it was noticed");
            var listed = view.GetAllByKey(joined.Topic, joined.Key).ToList();
            var isLive = node.Cluster.Truth.Find(joined.Ref) is { HasEnded: false, IsDisconnected: false };
            if (listed.Contains(earlier) && listed.Contains(joined) && isLive && !state.EverDeparted.Contains(ProcessOf(joined)))
                throw Violation($"{node} lists {earlier}, whose node departed at {departedAt}, beside {joined}, which arrived at {at}");
        }

        state.Arrivals.RemoveAll(arrival =>
            state.DepartedAt.ContainsKey(ProcessOf(arrival.Earlier)) || node.Cluster.Events.Now - arrival.At > NoticedWithin
        );
    }

    private void RequireEndInTime(SimulatedNode node, PublishedView view, ShardState state)
    {
        if (state.HiddenAt.Count == 0)
            return;

        var now = node.Cluster.Events.Now;
        var held = view.AllTopics.SelectMany(topic => topic).Where(presence => state.HiddenAt.ContainsKey(ProcessOf(presence))).ToList();
        foreach (var presence in held)
        {
            var hiddenAt = state.HiddenAt[ProcessOf(presence)];
            var hasArrivals = _restarted.Contains(node.ProcessId) || _hasArrivals.Contains((node.ProcessId, ProcessOf(presence)));
            var mayBeHeld = hasArrivals && presence is { Term: 0, LeaveGrace.Ticks: > 0 };
            var bound = mayBeHeld && presence.LeaveGrace < HoldMax ? HoldMax : HoldOfLost(presence);
            if (
                now - hiddenAt > bound + Tolerance
                && now - state.DisturbedAt > (presence.Term > 0 ? bound : presence.LeaveGrace) + Tolerance
            )
                throw Violation($"{node} still lists {presence}, although it hid that node at {hiddenAt} and may hold it for {bound}");
        }

        if (held.Count == 0)
            state.HiddenAt.Clear();
    }

    private sealed class ShardState
    {
        /// <summary>When each process became suspect, down or removed.</summary>
        public SortedDictionary<ulong, MonotonicTime> DepartedAt { get; } = [];

        public SortedDictionary<ulong, MonotonicTime> HiddenAt { get; } = [];

        public SortedSet<ulong> EverDeparted { get; } = [];

        public List<(Presence Earlier, Presence Joined, MonotonicTime At)> Arrivals { get; } = [];

        /// <summary>When the node was last seen paused or slow.</summary>
        public MonotonicTime DisturbedAt { get; set; }
    }
}
