using System.Globalization;
using CsCheck;
using PresenceTracker.Reading;

namespace PresenceTracker.Tests.Library.Reading;

[Trait(Suite.Name, Suite.Sampled)]
public sealed class TopicsByKeyTests
{
    private static readonly ReplicaId Replica = new(new NodeId("a:1", new Incarnation(1, 1)), 0, 0);

    /// <summary>With few keys, each is in several topics. With many, the table has to grow.</summary>
    private static readonly Gen<(int Key, int Topic, bool IsJoin)[]> Changes =
        from keys in Gen.OneOf(Gen.Const(3), Gen.Const(40), Gen.Const(1_000))
        from changes in Gen.Select(Gen.Int[1, keys], Gen.Int[1, 4], Gen.Int[0, 2].Select(coin => coin > 0)).Array[0, 2_000]
        select changes;

    [Fact]
    public void The_index_matches_a_model_after_random_joins_and_leaves() =>
        Changes.ForAll(
            changes =>
            {
                var table = new TopicsByKey();
                var expected = new Dictionary<string, SortedSet<string>>();
                foreach (var (number, topic, isJoin) in changes)
                {
                    var key = Text(number);
                    if (!expected.TryGetValue(key, out var topics))
                    {
                        expected[key] = topics = new(StringComparer.Ordinal);
                    }

                    var wasPresent = topics.Count > 0;
                    var isChanged = isJoin ? table.Put(PresenceIn(Text(topic), key)) : table.Remove(PresenceIn(Text(topic), key));
                    _ = isJoin ? topics.Add(Text(topic)) : topics.Remove(Text(topic));

                    Assert.Equal(wasPresent != topics.Count > 0, isChanged);
                    Assert.Equal(topics, table.TopicsOf(key, TopicsByKey.HashOf(key)));
                }

                Assert.All(expected, entry =>
                    Assert.Equal(entry.Value.Count > 0, table.Contains(entry.Key, TopicsByKey.HashOf(entry.Key)))
                );
            },
            iter: Suite.SampleSize(200)
        );

    [Fact]
    public async Task A_concurrent_reader_always_finds_unchanged_keys_while_the_table_grows()
    {
        var table = new TopicsByKey();
        string[] staying = [.. Enumerable.Range(1, 50).Select(Text)];
        Array.ForEach(staying, key => table.Put(PresenceIn("room", key)));
        using var written = new CancellationTokenSource();
        var reader = Task.Run(() =>
        {
            var rounds = 0;
            while (!written.IsCancellationRequested || rounds == 0)
            {
                Assert.All(staying, key => Assert.Equal(["room"], table.TopicsOf(key, TopicsByKey.HashOf(key))));
                rounds++;
            }
        });

        for (var round = 0; round < 3; round++)
        {
            var others = Enumerable.Range(100, 20_000).Select(Text).ToList();
            others.ForEach(key => table.Put(PresenceIn("room", key)));
            others.ForEach(key => table.Remove(PresenceIn("room", key)));
        }

        written.Cancel();
        await reader;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static Presence PresenceIn(string topic, string key) =>
        new(Replica, 1, new PresenceId(topic, key, "connection:c"), "r", Meta.Empty, TimeSpan.Zero);
}
