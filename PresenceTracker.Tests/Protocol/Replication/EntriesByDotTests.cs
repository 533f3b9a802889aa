using System.Globalization;
using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>Tests the collection that sorts presences by dot: the sequence number of the operation that last wrote them.</summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class EntriesByDotTests
{
    private static readonly ReplicaId Replica = new(new NodeId("a:1", new Incarnation(1, 1)), 0, 0);

    /// <summary>
    /// Random runs of dots to add or remove. Each run ascends, like the writes of one node. Different runs overlap in any order, like the
    /// parts of a snapshot that a node receives while it catches up.
    /// </summary>
    private static readonly Gen<(ulong Start, int Step, int Count, bool IsAdd)[]> Runs = Gen.Select(
        Gen.ULong[1, 2_000],
        Gen.Int[1, 5],
        Gen.Int[1, 400],
        Gen.Int[0, 2].Select(coin => coin > 0)
    ).Array[0, 20];

    [Fact]
    public void Entries_match_a_sorted_dictionary_after_random_adds_and_removes() =>
        Runs.ForAll(
            runs =>
            {
                var entries = new EntriesByDot();
                var expected = new SortedDictionary<ulong, Presence>();
                foreach (var (start, step, count, isAdd) in runs)
                {
                    for (var dot = start; dot < start + (ulong)(step * count); dot += (ulong)step)
                    {
                        if (isAdd)
                        {
                            var entry = At(dot);
                            Assert.Equal(expected.TryAdd(dot, entry), entries.Add(entry));
                        }
                        else
                        {
                            Assert.Equal(expected.Remove(dot), entries.Remove(dot));
                        }
                    }

                    Check(entries, expected, start);
                }
            },
            iter: Suite.SampleSize(300)
        );

    [Fact]
    public void Empty_collection_returns_no_entries()
    {
        var entries = new EntriesByDot();

        Assert.Null(entries.Get(1));
        Assert.False(entries.Remove(1));
        Assert.Equal(0UL, entries.HighestDot);
        Assert.Empty(entries.Between(0, ulong.MaxValue));
        Assert.Empty(entries.DescendingFrom(ulong.MaxValue));
    }

    private static void Check(EntriesByDot entries, SortedDictionary<ulong, Presence> expected, ulong start)
    {
        Assert.Equal(expected.Values, entries.Between(0, ulong.MaxValue));
        Assert.Equal(expected.Count == 0 ? 0 : expected.Keys.Last(), entries.HighestDot);
        foreach (
            var (from, to) in new (ulong From, ulong To)[]
            {
                (0, start),
                (start, start + 100),
                (start - 1, start),
                (start, start),
                (start + 50, ulong.MaxValue),
            }
        )
        {
            var between = expected.Values.Where(entry => entry.Dot > from && entry.Dot <= to).ToList();
            Assert.Equal(between, entries.Between(from, to));
            Assert.Equal(expected.Values.Where(entry => entry.Dot <= to).Reverse(), entries.DescendingFrom(to));
        }

        for (var dot = start; dot < start + 10; dot++)
        {
            Assert.Same(expected.GetValueOrDefault(dot), entries.Get(dot));
        }
    }

    private static Presence At(ulong dot) =>
        new(
            Replica,
            dot,
            new PresenceId("room", dot.ToString(CultureInfo.InvariantCulture), "connection:c"),
            "r",
            Meta.Empty,
            TimeSpan.Zero
        );
}
