using CsCheck;
using PresenceTracker.Protocol;

namespace PresenceTracker.Tests.Protocol.Presences;

/// <summary>
/// Tests the sorted presences of one key. A dot is the sequence number of the operation that tracked or last updated a presence.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class KeyPresencesTests
{
    private const string Topic = "room:1";
    private const string Key = "alice";

    /// <summary>
    /// Each number adds or removes one of 40 presences, so that the count crosses the threshold between array and tree storage.
    /// </summary>
    private static readonly Gen<int[]> Toggles = Gen.Int[0, 39].Array[0, 200];

    [Fact]
    public void Presences_stay_sorted_by_node_and_age_after_random_adds_and_removes() =>
        Toggles.ForAll(
            toggles =>
            {
                // Nodes alternate and dots descend, so that the index order differs from the expected order.
                var all = Enumerable
                    .Range(0, 40)
                    .Select(number => NewPresence(node: 1 - (number % 2), dot: 1 + (ulong)(40 - number)))
                    .ToArray();
                var view = TopicView.Empty(Topic);
                var expected = new List<Presence>();
                foreach (var presence in toggles.Select(number => all[number]))
                {
                    var before = view;
                    var listed = view.GetByKey(Key).ToList();
                    if (expected.Remove(presence))
                    {
                        view = view.Without(presence, view.Version + 1);
                    }
                    else
                    {
                        view = view.With(presence, view.Version + 1);
                        expected.Add(presence);
                    }

                    var inOrder = expected.OrderBy(p => p.Replica).ThenBy(p => p.Dot).ToList();
                    Assert.Equal(inOrder, view);
                    Assert.Equal(inOrder, view.GetByKey(Key));
                    Assert.Equal(inOrder, Enumerable.Range(0, view.GetByKey(Key).Count).Select(index => view.GetByKey(Key)[index]));
                    Assert.Equal((inOrder.Count, Math.Min(inOrder.Count, 1)), (view.MetaCount, view.KeyCount));
                    Assert.Equal(listed, before.GetByKey(Key));
                }
            },
            iter: Suite.SampleSize(500)
        );

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(16)]
    [InlineData(17)]
    public void Removing_an_unlisted_presence_throws(int others)
    {
        var view = TopicView.Empty(Topic);
        for (var dot = 1; dot <= others; dot++)
        {
            view = view.With(NewPresence(node: 0, (ulong)dot), view.Version + 1);
        }

        Assert.Throws<InvariantViolationException>(() => view.Without(NewPresence(node: 1, 1), view.Version + 1));

        // A different instance with the same replica and dot is not listed either.
        Assert.Throws<InvariantViolationException>(() => view.Without(NewPresence(node: 0, 1), view.Version + 1));
    }

    private static Presence NewPresence(int node, ulong dot) =>
        new(
            new ReplicaId(new NodeId($"node{node}:1", new Incarnation(1, 1)), 0, 0),
            dot,
            new PresenceId(Topic, Key, $"test:{node}-{dot}"),
            $"{node}-{dot}",
            Meta.Empty,
            TimeSpan.Zero
        );
}
