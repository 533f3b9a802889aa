namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Runs a scenario of isolated writers, and records the replication messages that each would have sent after each batch. A replica is one
/// writer's data.
/// </summary>
internal sealed class LawSnapshots
{
    private readonly LawWorld _world;
    private readonly SortedDictionary<ReplicaId, List<ImmutableArray<ReplicaChanges>>> _snapshots = [];
    private readonly List<ReplicaChanges> _messages = [];
    private LawCoverage _seen;

    public LawSnapshots(LawScenario scenario)
    {
        _world = new LawWorld(scenario);
        foreach (var history in Histories)
        {
            _snapshots[history.Replica] =
            [
                [],
            ];
        }

        _world.Run(TakeSnapshot);
    }

    /// <summary>The messages of all snapshots, plus the responses to receivers that already have a random part of the data.</summary>
    public IEnumerable<ReplicaChanges> Messages => _messages;

    /// <summary>
    /// Returns at most <paramref name="countMax"/> shuffled messages that together contain the final state of a random replica. Returns
    /// none if that state needs more messages.
    /// </summary>
    public IReadOnlyList<ReplicaChanges> SampleMessages(int countMax, Prng prng)
    {
        var (replica, taken) = _snapshots.ElementAt(prng.Next(_snapshots.Count));
        var whole = taken[^1];
        if (whole.Length > countMax)
            return [];

        var others = _messages.Where(message => message.Replica == replica && !whole.Contains(message)).OrderBy(_ => prng.NextUInt64());
        return [.. whole.Concat(others.Take(countMax - whole.Length)).OrderBy(_ => prng.NextUInt64())];
    }

    public LawCoverage Seen => _seen | _world.Seen;

    private List<ReplicaHistory> Histories => [.. _world.Nodes.Select(node => node.History)];

    public LawState NewState() => new(Histories, _world.Options, seen => _seen |= seen);

    /// <summary>A state that holds each replica as of one of its snapshots.</summary>
    public LawState StateAt(IEnumerable<int> choices)
    {
        var state = NewState();
        foreach (var (taken, choice) in _snapshots.Values.Zip(choices))
        {
            foreach (var part in taken[choice % taken.Count])
            {
                state.Apply(part);
            }
        }

        return state;
    }

    private void TakeSnapshot(LawNode node, LawStep step)
    {
        var whole = Serve(node, new PullPosition(0, 0, 0));
        _snapshots[node.Set.Self].Add(whole);
        _messages.AddRange(whole);
        var from = (ulong)step.Choice % (node.Set.Context + 1);
        _messages.AddRange(Serve(node, new PullPosition(from, (ulong)step.Peer % (from + 1), 0)));
    }

    private ImmutableArray<ReplicaChanges> Serve(LawNode node, PullPosition position)
    {
        var parts = node.Set.Serve(node.Set.Self, position, int.MaxValue);
        _seen |= LawSizes.Of(parts, position.Context, node.Set.Context, node.History, _world.Options);
        return parts;
    }
}
