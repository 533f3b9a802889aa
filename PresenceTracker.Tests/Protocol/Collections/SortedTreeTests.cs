using System.Globalization;
using CsCheck;

namespace PresenceTracker.Tests.Protocol.Collections;

[Trait(Suite.Name, Suite.Sampled)]
public sealed class SortedTreeTests
{
    private static readonly int[] KeyCounts = [5, 40, 300, 3_000];

    /// <summary>
    /// Batches in which each number adds or removes a key. Small key ranges produce empty trees, and large ones produce deep trees.
    /// </summary>
    private static readonly Gen<int[][]> Batches =
        from size in Gen.Int[0, KeyCounts.Length - 1]
        let keys = KeyCounts[size]
        from batches in Gen.Int[0, keys - 1].Array[0, keys].Array[0, 12]
        select batches;

    [Theory]
    [InlineData(3)]
    [InlineData(100)]
    [InlineData(10_000)]
    public void Comparing_two_versions_finds_exactly_the_changed_keys(int keyCount)
    {
        var (random, tree) = (new Random(keyCount), SortedTree<int>.Empty);
        for (var version = 0; version < 100; version++)
        {
            var (before, editor) = (tree, Edit(tree));
            SortedSet<string> changed = new(StringComparer.Ordinal);
            for (var count = version % 50 == 0 ? keyCount : random.Next(20); count > 0; count--)
                changed.Add($"{random.Next(keyCount)}");
            foreach (var key in changed)
            {
                if (before.TryGet(key, out _) && random.Next(4) > 0)
                    editor.Remove(key);
                else
                    editor.Set(key, version);
            }

            tree = editor.Complete();
            Assert.Equal(changed.ToList(), SortedTreeComparison<int>.DifferentKeys(before, tree));
            Assert.Equal(changed.ToList(), SortedTreeComparison<int>.DifferentKeys(tree, before));
        }
    }

    [Fact]
    public void Tree_matches_a_sorted_dictionary_and_earlier_versions_stay_unchanged() =>
        Batches.ForAll(
            batches =>
            {
                var tree = SortedTree<int>.Empty;
                var expected = new SortedDictionary<string, int>(StringComparer.Ordinal);
                List<(SortedTree<int> Tree, List<(string, int)> Entries)> earlier = [];
                var value = 0;
                foreach (var batch in batches)
                {
                    earlier.Add((tree, Entries(tree)));
                    var editor = Edit(tree);
                    foreach (var key in batch.Select(EdgeCaseKey))
                    {
                        Assert.Equal(expected.TryGetValue(key, out var known), editor.TryGet(key, out var found));
                        Assert.Equal(known, found);
                        if (expected.Remove(key))
                        {
                            editor.Remove(key);
                        }
                        else
                        {
                            editor.Set(key, ++value);
                            expected[key] = value;
                        }
                    }

                    tree = editor.Complete();
                    Assert.Equal(expected.Select(entry => (entry.Key, entry.Value)), Entries(tree));
                    Assert.Equal(expected.Count, tree.Count);
                    Assert.Equal(Enumerable.Range(0, tree.Count), expected.Keys.Select(key => tree.IndexOf(key) ?? -1));
                    Assert.Equal(expected.Keys.Skip(batch.Length / 4), tree.KeysFrom(batch.Length / 4));
                    Assert.All(batch.Select(EdgeCaseKey), key => Assert.Equal(expected.ContainsKey(key), tree.TryGet(key, out _)));
                }

                Assert.All(earlier, before =>
                {
                    Assert.Equal(before.Entries, Entries(before.Tree));
                    Assert.All(before.Entries, entry =>
                        Assert.Equal(entry, (entry.Item1, before.Tree.TryGet(entry.Item1, out var known) ? known : 0))
                    );
                });
            },
            iter: Suite.SampleSize(200)
        );

    [Fact]
    public void Further_edits_do_not_change_a_completed_tree()
    {
        var editor = Edit(SortedTree<int>.Empty);
        foreach (var key in Enumerable.Range(0, 100).Select(Text))
        {
            editor.Set(key, 1);
        }

        var first = editor.Complete();
        editor.Set(Text(50), 2);
        editor.Remove(Text(0));

        Assert.Equal(Enumerable.Range(0, 100).Select(number => (Text(number), 1)), Entries(first));
        Assert.Equal(99, editor.Complete().Count);
    }

    [Fact]
    public void Trees_derived_from_the_same_tree_are_independent()
    {
        var editor = Edit(SortedTree<int>.Empty);
        editor.Set("a", 1);
        editor.Set("b", 1);
        var tree = editor.Complete();

        var derived = Enumerable
            .Range(2, 3)
            .Select(value =>
            {
                var other = Edit(tree);
                other.Set("c", value);
                other.Set("a", value);
                return other.Complete();
            })
            .ToList();

        Assert.Equal([("a", 1), ("b", 1)], Entries(tree));
        Assert.Equal([2, 3, 4], derived.Select(other => other.TryGet("c", out var value) ? value : 0));
        Assert.All(derived, other => Assert.Equal(["a", "b", "c"], Entries(other).Select(entry => entry.Key)));
    }

    [Fact]
    public void Set_replaces_a_value_and_Remove_ignores_a_missing_key()
    {
        var editor = Edit(SortedTree<int>.Empty);
        editor.Set("b", 1);
        editor.Set("b", 2);
        editor.Remove("a");

        Assert.Equal([("b", 2)], Entries(editor.Complete()));
    }

    private static SortedTreeEditor<int> Edit(SortedTree<int> tree)
    {
        var editor = new SortedTreeEditor<int>();
        editor.Begin(tree);
        return editor;
    }

    /// <summary>
    /// Returns keys that share long prefixes or differ only in length, and contain the lowest and the highest character.
    /// </summary>
    private static string EdgeCaseKey(int number) => number == 0 ? "" : EdgeCaseKey((number - 1) / 3) + "\0a\uffff"[(number - 1) % 3];

    private static string Text(int number) => number.ToString("d4", CultureInfo.InvariantCulture);

    private static List<(string Key, int Value)> Entries(SortedTree<int> tree)
    {
        List<(string, int)> entries = [];
        var walk = tree.GetEnumerator();
        while (walk.MoveNext())
        {
            entries.Add((walk.Key, walk.Value));
        }

        Assert.False(walk.MoveNext());
        return entries;
    }
}
