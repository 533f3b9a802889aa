namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// A read-only copy of several replicas, used as an operand in the tests of the merge properties. A replica is the data that one shard of
/// one node writes, and a node's context for it is the sequence number up to which the node has applied it.
/// </summary>
internal sealed class LawState
{
    private readonly LawReader _reader;
    private readonly PresenceSetOptions _options;
    private readonly Action<LawCoverage> _recordCoverage;

    public LawState(IReadOnlyCollection<ReplicaHistory> histories, PresenceSetOptions options, Action<LawCoverage> recordCoverage)
    {
        _options = options;
        _recordCoverage = recordCoverage;
        Histories = histories;
        Set = new PresenceSet(new ReplicaId(new NodeId("receiver", new Incarnation(1, 1)), LawWorld.Shard, 0), options);
        foreach (var history in histories)
        {
            Set.Replicas.NodeUp(new NodeRecord(history.Replica.Node, 1, []));
        }

        _reader = new LawReader(Set, replica => histories.Single(history => history.Replica == replica));
    }

    public IReadOnlyCollection<ReplicaHistory> Histories { get; }

    public PresenceSet Set { get; }

    public IEnumerable<Presence> Listed => _reader.Listed;

    public int EventCount => _reader.EventCount;

    /// <summary>The contexts, entries and listed presences as text, for comparing states.</summary>
    public string Text =>
        string.Join(
            '\n',
            Histories
                .Select(history =>
                    $"{Set.PositionOf(history.Replica)}: {string.Join(", ", EntriesOf(history.Replica).Select(entry => entry.Dot))}"
                )
                .Append(_reader.Text)
        );

    public ApplyVerdict Apply(ReplicaChanges changes)
    {
        var verdict = Set.Apply(changes);
        _reader.Read(Set.CompleteBatch());
        return verdict;
    }

    /// <summary>
    /// Applies all messages in random order and with duplicates. Repeats until each replica has reached the version of its newest
    /// message.
    /// </summary>
    public LawState ApplyAll(IEnumerable<ReplicaChanges> messages, Prng prng)
    {
        var all = messages.ToList();
        return ApplyUntilCaughtUp(all, () => [.. all.Concat(all.Where(_ => prng.Next(4) == 0)).OrderBy(_ => prng.NextUInt64())]);
    }

    /// <summary>Like <see cref="ApplyAll"/>, but in the given order.</summary>
    public LawState ApplyInOrder(IReadOnlyList<ReplicaChanges> messages) => ApplyUntilCaughtUp(messages, () => messages);

    private LawState ApplyUntilCaughtUp(IReadOnlyList<ReplicaChanges> all, Func<IReadOnlyList<ReplicaChanges>> pass)
    {
        for (var passes = 0; all.Any(message => Set.PositionOf(message.Replica)!.Value.Context < message.AsOf); passes++)
        {
            Assert.True(passes <= all.Count, "The state is still behind after all messages were applied.");
            foreach (var message in pass())
            {
                Apply(message);
            }
        }

        return this;
    }

    /// <summary>Pulls from the other state until that has nothing newer.</summary>
    public LawState Merge(LawState other) => Merge(other.Set);

    public LawState Merge(PresenceSet other)
    {
        foreach (var history in Histories)
        {
            while (Pull(other, history) is { IsEmpty: false } parts)
            {
                foreach (var part in parts)
                {
                    Apply(part);
                }
            }
        }

        return this;
    }

    public ImmutableArray<ReplicaChanges> Pull(PresenceSet from, ReplicaHistory history, int partsMax = 4)
    {
        var position = Set.PositionOf(history.Replica)!.Value;
        var parts = from.Serve(history.Replica, position, partsMax);
        _recordCoverage(LawSizes.Of(parts, position.Context, from.PositionOf(history.Replica)!.Value.Context, history, _options));
        return parts;
    }

    /// <summary>Asserts that each replica has exactly the entries that its history had at the same version.</summary>
    public LawState CheckContents()
    {
        foreach (var history in Histories)
        {
            Assert.Equal(history.LiveAt(Set.PositionOf(history.Replica)!.Value.Context), EntriesOf(history.Replica));
        }

        return this;
    }

    private IEnumerable<Presence> EntriesOf(ReplicaId replica) =>
        Set.Serve(replica, new PullPosition(0, 0, 0), int.MaxValue).SelectMany(part => part.Entries);
}
