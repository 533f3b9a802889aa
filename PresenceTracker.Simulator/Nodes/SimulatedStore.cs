namespace PresenceTracker.Simulator.Nodes;

/// <summary>A database that outlives processes: the file of one slot, or the database of the whole cluster.</summary>
internal sealed class SimulatedStore
{
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(500);

    public SortedDictionary<BanKey, BanValue> Bans { get; } = [];

    /// <summary>Each row, with the node on which its key is online, if any.</summary>
    public SortedDictionary<string, (LastSeenValue Value, SimulatedNode? Node)> LastSeen { get; } = new(StringComparer.Ordinal);

    /// <summary>Syncs the node with this store in rounds. During the fault phase, rounds fail before or after they have written.</summary>
    public void Attach(SimulatedNode node)
    {
        var prng = new Prng(node.Options.Seed ^ node.ProcessId);
        node.Schedule(RoundInterval * prng.NextDouble(), RunRound);

        void RunRound()
        {
            var mayFail = node.Cluster.Events.Now - default(MonotonicTime) < node.Options.FaultPhaseDuration;
            if (mayFail && prng.Chance(0.5))
            {
                node.Tell(Part.Bans, new BanStoreInput.Unavailable());
            }
            else
            {
                SyncBans(node);
                WriteLastSeen(node, isAcknowledged: !mayFail || prng.Chance(0.7));
            }

            node.Schedule(RoundInterval, RunRound);
        }
    }

    private void SyncBans(SimulatedNode node)
    {
        foreach (var (key, value) in node.Bans.Published)
            Bans[key] = BanValue.Merge(Bans.GetValueOrDefault(key, BanValue.None), value);
        node.Tell(Part.Bans, new BanStoreInput.Read([.. Bans]));
    }

    private void WriteLastSeen(SimulatedNode node, bool isAcknowledged)
    {
        var backlog = node.LastSeen.Backlog!;
        foreach (var (key, value, isOnline) in backlog.Take(int.MaxValue, SimulatedTable.UtcNowOf(node)))
        {
            if (!LastSeen.TryGetValue(key, out var row) || row.Node == node || LastSeenValue.Max(row.Value, value) != row.Value)
                LastSeen[key] = (value, isOnline ? node : null);
        }

        backlog.Complete(isAcknowledged);
    }
}

/// <summary>Which store the nodes of a run have.</summary>
internal enum StoreKind
{
    None,
    PerNode,
    Shared,
}
