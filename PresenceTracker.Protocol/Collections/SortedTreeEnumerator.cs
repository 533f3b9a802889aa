using System.Runtime.CompilerServices;

namespace PresenceTracker.Protocol.Collections;

/// <summary>Enumerates a <see cref="SortedTree{TValue}"/> in key order.</summary>
/// <remarks>The methods that are not inlined are static, so the compiler can keep the fields in registers while a caller loops.</remarks>
internal struct SortedTreeEnumerator<TValue>
{
    // The branches on the path to the current leaf, each with the index of its next child.
    private readonly Stack<(SortedTreeBranch<TValue> Branch, int Next)>? _path;
    private SortedTreeLeaf<TValue>? _leaf;
    private int _index = -1;

    public SortedTreeEnumerator(SortedTreeNode<TValue>? root)
    {
        _path = root is SortedTreeBranch<TValue> ? new() : null;
        _leaf = _path is null ? (SortedTreeLeaf<TValue>?)root : FirstLeafOf(root!, _path);
    }

    public readonly string Key => _leaf![_index].Key;

    public readonly TValue Value => _leaf![_index].Value;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        if (_leaf is null)
            return false;
        if (++_index < _leaf.Count)
            return true;

        _index = 0;
        _leaf = _path is null ? null : NextLeaf(_path);
        return _leaf is not null;
    }

    private static SortedTreeLeaf<TValue>? NextLeaf(Stack<(SortedTreeBranch<TValue> Branch, int Next)> path)
    {
        while (path.TryPop(out var step))
        {
            if (step.Next < step.Branch.Count)
            {
                path.Push((step.Branch, step.Next + 1));
                return FirstLeafOf(step.Branch[step.Next], path);
            }
        }

        return null;
    }

    private static SortedTreeLeaf<TValue> FirstLeafOf(SortedTreeNode<TValue> node, Stack<(SortedTreeBranch<TValue> Branch, int Next)> path)
    {
        while (node is SortedTreeBranch<TValue> branch)
        {
            path.Push((branch, 1));
            node = branch[0];
        }

        return (SortedTreeLeaf<TValue>)node;
    }
}
