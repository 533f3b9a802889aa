using System.Collections.Immutable;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Measures how the time to merge a delta grows with the size of the state.</summary>
internal sealed class MergeScenario : Scenario
{
    private const int Changes = 100;
    private const int Rounds = 400;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);
    private static readonly int[] Sizes = [10_000, 100_000, 500_000];
    private static readonly NodeId Self = new("127.0.0.1:1", new Incarnation(1, 1));
    private static readonly NodeId Other = new("127.0.0.1:2", new Incarnation(1, 2));
    private static readonly ReplicaId Replica = new(Other, 0, 0);

    public override string Name => "merge";

    public override string Title => "Merge time by state size";

    public override string Method =>
        $"A shard holds the given number of another node's presences, in topics of 100. It merges {Rounds} deltas of {Changes} changes "
        + "each, half joins and half leaves, and publishes the result to readers. The result is the median.";

    public override Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress)
    {
        List<ScenarioLine> lines = [];

        // Warm up with every size, because the JIT compiler recompiles when the first large state arrives. Otherwise later sizes would run
        // faster code, which would hide the growth.
        var warmUp = Stopwatch.StartNew();
        do
        {
            Array.ForEach(Sizes, size => Measure(size));
        } while (warmUp.Elapsed < WarmUp);

        double? smallest = null;
        foreach (var size in Sizes)
        {
            progress($"{size:n0} held");
            var time = Measure(size);
            smallest ??= time;
            lines.Add(
                new ScenarioLine(
                    $"{Changes} changes with {size:n0} presences",
                    " ms",
                    time,
                    [new PeerValue($"with {Sizes[0]:n0}", smallest.Value)],
                    size == Sizes[^1] ? [Target.AtMost($"of that with {Sizes[0]:n0}", time / smallest.Value, 4)] : [],
                    new PlotPoint($"Merging {Changes} changes", "presences in memory", size)
                )
            );
        }

        return Task.FromResult<IReadOnlyList<ScenarioLine>>(lines);
    }

    private static double Measure(int size)
    {
        var writer = new PresenceSet(Replica, new PresenceSetOptions { ShardCount = 1 });
        var reader = new PresenceSet(new ReplicaId(Self, 0, 0), new PresenceSetOptions { ShardCount = 1 });
        reader.Replicas.NodeUp(new NodeRecord(Other, 0, []));
        var presences = Presences.Make(size + (Changes * Rounds), Math.Max(1, size / 100));
        for (var first = 0; first < size; first += Changes)
        {
            Replicate(writer, reader, presences.AsSpan(first, Changes), []);
        }

        List<double> times = [];
        for (var round = 0; round < Rounds; round++)
        {
            var deltas = Write(
                writer,
                presences.AsSpan(size + (round * Changes / 2), Changes / 2),
                presences.AsSpan(round * Changes / 2, Changes / 2)
            );
            var before = Stopwatch.GetTimestamp();
            Merge(reader, deltas);
            times.Add(Stopwatch.GetElapsedTime(before).TotalMilliseconds);
        }

        return times.Order().ElementAt(Rounds / 2);
    }

    private static void Replicate(
        PresenceSet writer,
        PresenceSet reader,
        ReadOnlySpan<Stores.PresenceKey> joins,
        ReadOnlySpan<Stores.PresenceKey> leaves
    ) => Merge(reader, Write(writer, joins, leaves));

    private static ImmutableArray<ReplicaChanges> Write(
        PresenceSet writer,
        ReadOnlySpan<Stores.PresenceKey> joins,
        ReadOnlySpan<Stores.PresenceKey> leaves
    )
    {
        var from = writer.Context;
        foreach (var presence in joins)
        {
            writer.Track(new WriteOperation.Track(IdOf(presence), presence.Key, presence.Meta, TimeSpan.Zero, OrUpdate: false));
        }

        foreach (var presence in leaves)
        {
            writer.Untrack(IdOf(presence), RemovalCause.Untracked);
        }

        writer.CompleteBatch();
        return writer.OwnOperationsAfter(from);
    }

    private static void Merge(PresenceSet reader, ImmutableArray<ReplicaChanges> deltas)
    {
        foreach (var delta in deltas)
        {
            if (reader.Apply(delta) is var verdict and not ApplyVerdict.Applied and not ApplyVerdict.Incomplete)
            {
                throw new InvalidOperationException($"Merging a delta returned {verdict}.");
            }
        }

        reader.CompleteBatch();
    }

    private static PresenceId IdOf(Stores.PresenceKey presence) => new(presence.Topic, presence.Key, $"connection:{presence.Owner}");
}
