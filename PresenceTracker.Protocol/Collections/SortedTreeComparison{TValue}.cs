namespace PresenceTracker.Protocol.Collections;

/// <summary>Compares two versions of a <see cref="SortedTree{TValue}"/> without visiting the nodes that they share.</summary>
internal static class SortedTreeComparison<TValue>
    where TValue : IEquatable<TValue>
{
    /// <summary>Returns the keys that are in only one tree or have different values, in ordinal order.</summary>
    public static IEnumerable<string> DifferentKeys(SortedTree<TValue> left, SortedTree<TValue> right)
    {
        var (one, other) = (new Cursor(left.Root), new Cursor(right.Root));
        while (one.Node is not null || other.Node is not null)
        {
            if (one.Node == other.Node && one.Index == other.Index)
            {
                one.SkipNode();
                other.SkipNode();
            }
            else if (one.Height > 0 || other.Height > 0)
            {
                // The lower node may be a shared descendant of the higher one.
                (one.Height >= other.Height ? one : other).Descend();
            }
            else
            {
                var order =
                    one.Node is null ? 1
                    : other.Node is null ? -1
                    : string.CompareOrdinal(one.Entry.Key, other.Entry.Key);
                if (order != 0 || !one.Entry.Value.Equals(other.Entry.Value))
                    yield return (order <= 0 ? one : other).Entry.Key;
                if (order <= 0)
                    one.SkipEntry();
                if (order >= 0)
                    other.SkipEntry();
            }
        }
    }

    /// <summary>Walks a tree in key order, and can skip whole subtrees.</summary>
    private sealed class Cursor
    {
        private readonly Stack<(SortedTreeNode<TValue> Node, int Height)> _remaining = new();

        public Cursor(SortedTreeNode<TValue>? root)
        {
            Node = root;
            for (; root is SortedTreeBranch<TValue> branch; root = branch[0])
                Height++;
        }

        /// <summary>Null at the end of the tree.</summary>
        public SortedTreeNode<TValue>? Node { get; private set; }

        /// <summary>0 for a leaf, and at the end of the tree.</summary>
        public int Height { get; private set; }

        /// <summary>The position within a leaf.</summary>
        public int Index { get; private set; }

        public (string Key, TValue Value) Entry => ((SortedTreeLeaf<TValue>)Node!)[Index];

        public void Descend()
        {
            var branch = (SortedTreeBranch<TValue>)Node!;
            for (var child = branch.Count - 1; child >= 0; child--)
                _remaining.Push((branch[child], Height - 1));
            SkipNode();
        }

        public void SkipNode()
        {
            _remaining.TryPop(out var next);
            (Node, Height, Index) = (next.Node, next.Height, 0);
        }

        public void SkipEntry()
        {
            if (++Index == Node!.Count)
                SkipNode();
        }
    }
}
