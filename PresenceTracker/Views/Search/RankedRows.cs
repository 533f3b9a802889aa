namespace PresenceTracker.Views.Search;

/// <summary>
/// Reads search results in display order without sorting them. The search index is a B+ tree with a row for each word of each key's name,
/// sorted by word, so the candidates are a range of rows. Each tree node also has a <c>Ranking</c>: the indexes of its items (rows or
/// children), sorted by their first row in display order. A priority queue merges the rankings, at O(log n) per row read.
/// </summary>
internal static class RankedRows
{
    /// <summary>Computes the ranking of each node that has none yet. Call it before other threads can read the tree.</summary>
    public static SortedRows<WordRow> Rank(SortedRows<WordRow> node)
    {
        if (node.Ranking is not null)
            return node;

        foreach (var child in node.Children)
            Rank(child);

        var ranking = new byte[node.IsLeaf ? node.Count : node.Children.Length];
        var firstRows = new IndexRow[ranking.Length];
        for (var item = 0; item < ranking.Length; item++)
            (ranking[item], firstRows[item]) = ((byte)item, FirstOf(node, item));
        Array.Sort(firstRows, ranking);
        node.Ranking = ranking;
        return node;
    }

    public static IEnumerable<WordRow> Read(SortedRows<WordRow> root, RowRange range, WordMatcher matcher)
    {
        var queue = new PriorityQueue<Cursor, IndexRow>();
        Enter(root, start: 0);
        while (queue.TryDequeue(out var cursor, out _))
        {
            var (node, start, rank, remaining) = cursor;
            var item = node.Ranking![rank];
            if (node.IsLeaf)
                yield return node.Rows[item];
            else
                Enter(node.Children[item], start + node.RowsBefore(item));
            EnqueueNext(node, start, rank + 1, remaining);
        }

        void Enter(SortedRows<WordRow> node, int start)
        {
            // Starts with one bit for each item in the range. In a leaf, Screen cheaply drops rows that cannot match.
            var (from, to) = (Math.Clamp(range.Start - start, 0, node.Count), Math.Clamp(range.End - start, 0, node.Count));
            EnqueueNext(node, start, rank: 0, node.IsLeaf ? matcher.Screen(node.Rows[from..to]) << from : ChildrenIn(node, from, to));
        }

        void EnqueueNext(SortedRows<WordRow> node, int start, int rank, uint remaining)
        {
            for (; remaining != 0; rank++)
            {
                var item = node.Ranking![rank];
                if ((remaining & (1u << item)) == 0)
                    continue;

                remaining &= ~(1u << item);
                if (!node.IsLeaf || matcher.IsMatch(node.Rows[item]))
                {
                    queue.Enqueue(new(node, start, rank, remaining), FirstOf(node, item));
                    return;
                }
            }
        }
    }

    /// <returns>One bit for each child that has rows between two positions of the node.</returns>
    private static uint ChildrenIn(SortedRows<WordRow> node, int from, int to)
    {
        var children = 0u;
        for (var (child, start) = (0, 0); start < to; start += node.Children[child++].Count)
        {
            if (start + node.Children[child].Count > from)
                children |= 1u << child;
        }

        return children;
    }

    private static IndexRow FirstOf(SortedRows<WordRow> node, int item) =>
        node.IsLeaf ? node.Rows[item].PageRow : FirstOf(node.Children[item], node.Children[item].Ranking![0]);

    /// <param name="Start">The position of the node's first row in the tree.</param>
    /// <param name="Remaining">One bit for each later item that may have a match. A node has at most 32 items.</param>
    private readonly record struct Cursor(SortedRows<WordRow> Node, int Start, int Rank, uint Remaining);
}
