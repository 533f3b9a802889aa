namespace PresenceTracker.Protocol.Collections;

/// <summary>An inner node of a copy-on-write B+ tree, which holds its children in key order.</summary>
/// <param name="editor">Identifies the edit that created the node. Only that edit changes it in place; later ones change a copy.</param>
internal sealed class SortedTreeBranch<TValue>(object editor, SortedTreeNode<TValue>[] children, int count)
    : SortedTreeNode<TValue>(editor, count)
{
    private SortedTreeNode<TValue>[] _children = children;

    // Searches the children's first keys. Null after children are added or removed. Concurrent readers may each build the same index.
    private KeyIndex? _keyIndex;

    // 0 until a reader needs it, so that writers do not pay for it. Never reset, because it is read only after the edit has ended.
    private int _keyCount;

    public override int KeyCount => _keyCount > 0 ? _keyCount : _keyCount = KeysBefore(Count);

    public override string FirstKey => _children[0].FirstKey;

    public SortedTreeNode<TValue> this[int index]
    {
        get => _children[index];
        // A node that replaces a child has its keys in the same range, so the index stays valid.
        set => _children[index] = value;
    }

    /// <summary>Returns the index of the child whose range contains the key.</summary>
    public int IndexOf(string key) => Math.Max(0, (_keyIndex ??= BuildKeyIndex()).CountUpTo(key) - 1);

    /// <summary>Returns the number of keys in the children before this one.</summary>
    public int KeysBefore(int child)
    {
        var keys = 0;
        for (var i = 0; i < child; i++)
            keys += _children[i].KeyCount;
        return keys;
    }

    public void Insert(int index, SortedTreeNode<TValue> child)
    {
        Insert(ref _children, Count, index, child);
        Count++;
        _keyIndex = null;
    }

    public override void RemoveAt(int index)
    {
        Remove(_children, Count, index);
        Count--;
        _keyIndex = null;
    }

    public override SortedTreeNode<TValue> SplitAt(int index, object editor)
    {
        var right = new SortedTreeBranch<TValue>(editor, CopyRange(_children, index, Count - index), Count - index);
        Array.Clear(_children, index, Count - index);
        Count = index;
        _keyIndex = null;
        return right;
    }

    public override void Append(SortedTreeNode<TValue> right)
    {
        var branch = (SortedTreeBranch<TValue>)right;
        Append(ref _children, Count, branch._children, branch.Count);
        Count += branch.Count;
        _keyIndex = null;
    }

    protected override SortedTreeNode<TValue> Copy(object editor) =>
        new SortedTreeBranch<TValue>(editor, CopyRange(_children, 0, Count), Count) { _keyIndex = _keyIndex };

    private KeyIndex BuildKeyIndex()
    {
        var keys = new string[Count];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = _children[i].FirstKey;
        }

        return new KeyIndex(keys);
    }
}
