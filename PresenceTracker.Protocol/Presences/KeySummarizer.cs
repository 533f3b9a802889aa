using System.Runtime.CompilerServices;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// Combines the presences of a key into one value, such as their lowest name. For a key that thousands share, it caches the value of each
/// node of their tree for as long as that node lives. After a change, it therefore reads only the presences of one leaf. Thread-safe.
/// </summary>
internal abstract class KeySummarizer<TSummary>
{
    // Created for the first shared key. Threads that race for it lose only cached values.
    private ConditionalWeakTable<SortedTreeNode<KeyPresences>, StrongBox<TSummary>>? _byNode;

    /// <exception cref="ArgumentOutOfRangeException">There are no presences.</exception>
    public TSummary Summarize(KeyPresences presences)
    {
        if (presences.OwnersRoot is { } root)
            return SummaryOf(root);

        var summary = SummaryOf(presences[0]);
        for (var index = 1; index < presences.Count; index++)
            summary = Merge(summary, SummaryOf(presences[index]));
        return summary;
    }

    protected abstract TSummary SummaryOf(Presence presence);

    /// <summary>The result must not depend on the order in which presences are merged.</summary>
    protected abstract TSummary Merge(TSummary one, TSummary other);

    private TSummary SummaryOf(SortedTreeNode<KeyPresences> node)
    {
        var byNode = _byNode ??= [];
        if (byNode.TryGetValue(node, out var known))
            return known.Value!;

        var summary = SummaryOf(node, item: 0);
        for (var item = 1; item < node.Count; item++)
            summary = Merge(summary, SummaryOf(node, item));
        byNode.TryAdd(node, new(summary));
        return summary;
    }

    private TSummary SummaryOf(SortedTreeNode<KeyPresences> node, int item) =>
        node is SortedTreeBranch<KeyPresences> branch
            ? SummaryOf(branch[item])
            : Summarize(((SortedTreeLeaf<KeyPresences>)node)[item].Value);
}
