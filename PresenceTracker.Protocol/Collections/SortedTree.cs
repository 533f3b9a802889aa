using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// An immutable map with string keys in ordinal order. Readers need no lock. A change makes a new tree that shares all nodes except those
/// on the path to the key. It is a B+ tree (Bayer and McCreight, 1972). Its nodes are wide, so a change copies few nodes and a read touches
/// adjacent memory. A binary tree would have one object for each entry and a dozen on each path.
/// </summary>
/// <param name="Root">Null if the tree is empty.</param>
internal readonly record struct SortedTree<TValue>(SortedTreeNode<TValue>? Root, int Count)
{
    public static SortedTree<TValue> Empty => default;

    public bool TryGet(string key, [MaybeNullWhen(false)] out TValue value)
    {
        var node = Root;
        while (node is SortedTreeBranch<TValue> branch)
        {
            node = branch[branch.IndexOf(key)];
        }

        var leaf = (SortedTreeLeaf<TValue>?)node;
        var index = leaf?.Find(key) ?? -1;
        value = index < 0 ? default : leaf![index].Value;
        return index >= 0;
    }

    public SortedTreeEnumerator<TValue> GetEnumerator() => new(Root);

    /// <returns>The key's position in the order; null if it is not in the tree.</returns>
    public int? IndexOf(string key) => LeafOf(key, out var keysBefore)?.Find(key) is >= 0 and var index ? keysBefore + index : null;

    /// <summary>Enumerates the keys that start with the prefix.</summary>
    public IEnumerable<string> KeysStartingWith(string prefix) =>
        LeafOf(prefix, out var keysBefore) is { } leaf
            ? KeysFrom(keysBefore + leaf.InsertionIndexOf(prefix)).TakeWhile(key => key.StartsWith(prefix, StringComparison.Ordinal))
            : [];

    /// <summary>Enumerates the keys from a position onwards.</summary>
    public IEnumerable<string> KeysFrom(int index)
    {
        while (index < Count)
        {
            var (node, offset) = (Root!, index);
            while (node is SortedTreeBranch<TValue> branch)
            {
                var child = 0;
                for (; offset >= branch[child].KeyCount; child++)
                    offset -= branch[child].KeyCount;
                node = branch[child];
            }

            for (; offset < node.Count; offset++, index++)
                yield return ((SortedTreeLeaf<TValue>)node)[offset].Key;
        }
    }

    private SortedTreeLeaf<TValue>? LeafOf(string key, out int keysBefore)
    {
        var node = Root;
        keysBefore = 0;
        while (node is SortedTreeBranch<TValue> branch)
        {
            var child = branch.IndexOf(key);
            (node, keysBefore) = (branch[child], keysBefore + branch.KeysBefore(child));
        }

        return (SortedTreeLeaf<TValue>?)node;
    }
}
