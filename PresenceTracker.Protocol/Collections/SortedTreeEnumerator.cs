namespace PresenceTracker.Protocol.Collections;

/// <summary>Enumerates a <see cref="SortedTree{TValue}"/> in key order.</summary>
internal struct SortedTreeEnumerator<TValue>
{
    // The branches on the path to the current leaf, each with the index of its next child.
    private readonly Stack<(SortedTreeBranch<TValue> Branch, int Next)>? _path;
    private SortedTreeLeaf<TValue>? _leaf;
    private int _index = -1;

    public SortedTreeEnumerator(SortedTreeNode<TValue>? root)
    {
        if (root is SortedTreeBranch<TValue>)
        {
            _path = new();
            _leaf = FirstLeafOf(root);
        }
        else
        {
            _leaf = (SortedTreeLeaf<TValue>?)root;
        }
    }

    public readonly string Key => _leaf![_index].Key;

    public readonly TValue Value => _leaf![_index].Value;

    public bool MoveNext()
    {
        if (_leaf is not null && ++_index < _leaf.Count)
        {
            return true;
        }

        return _leaf is not null && MoveToNextLeaf();
    }

    private bool MoveToNextLeaf()
    {
        _leaf = null;
        while (_path is not null && _path.TryPop(out var step))
        {
            if (step.Next < step.Branch.Count)
            {
                _path.Push((step.Branch, step.Next + 1));
                _leaf = FirstLeafOf(step.Branch[step.Next]);
                _index = 0;
                return true;
            }
        }

        return false;
    }

    private readonly SortedTreeLeaf<TValue> FirstLeafOf(SortedTreeNode<TValue> node)
    {
        while (node is SortedTreeBranch<TValue> branch)
        {
            _path!.Push((branch, 1));
            node = branch[0];
        }

        return (SortedTreeLeaf<TValue>)node;
    }
}
