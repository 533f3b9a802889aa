using System.Diagnostics.CodeAnalysis;

namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// Applies several changes to a <see cref="SortedTree{TValue}"/> to make a new tree. It copies each affected node once, not for every
/// change. Not thread-safe.
/// </summary>
internal sealed class SortedTreeEditor<TValue>
{
    private const int MergedMax = SortedTreeNode<TValue>.CountMax * 3 / 4;

    // Identifies the nodes that were created since the last Complete call. Only those may be changed in place.
    private object? _editToken;
    private SortedTreeNode<TValue>? _root;

    public int Count { get; private set; }

    private object EditToken => _editToken ??= new object();

    public bool TryGet(string key, [MaybeNullWhen(false)] out TValue value) => new SortedTree<TValue>(_root, Count).TryGet(key, out value);

    /// <summary>Starts editing another tree.</summary>
    /// <param name="editToken">
    /// Identifies the nodes that this edit creates. Editors of different trees may share a token until they complete.
    /// </param>
    public void Begin(SortedTree<TValue> tree, object? editToken = null)
    {
        _editToken = editToken;
        _root = tree.Root;
        Count = tree.Count;
    }

    public void Set(string key, TValue value) => GetOrAddRef(key) = value;

    /// <summary>
    /// Returns a reference to the key's value. Adds a new key with the default value. The reference is valid until the next change.
    /// </summary>
    public ref TValue GetOrAddRef(string key)
    {
        _root = _root is null ? new SortedTreeLeaf<TValue>(EditToken) : _root.EditableBy(EditToken);
        if (Put(_root, key, out var leaf, out var index) is { } right)
        {
            _root = new SortedTreeBranch<TValue>(EditToken, [_root, right], count: 2);
        }

        return ref leaf.ValueAt(index);
    }

    /// <summary>Does nothing if the key is not there.</summary>
    public void Remove(string key)
    {
        if (_root is null || !TryGet(key, out _))
        {
            return;
        }

        _root = _root.EditableBy(EditToken);
        Remove(_root, key);
        Count--;
        while (_root is SortedTreeBranch<TValue> { Count: 1 } branch)
        {
            _root = branch[0];
        }

        if (_root.Count == 0)
        {
            _root = null;
        }
    }

    /// <summary>Returns the current tree. Later changes do not affect it.</summary>
    public SortedTree<TValue> Complete()
    {
        _editToken = null;
        return new SortedTree<TValue>(_root, Count);
    }

    /// <returns>The new right sibling if the node had to split; null if there was room.</returns>
    private SortedTreeNode<TValue>? Put(SortedTreeNode<TValue> node, string key, out SortedTreeLeaf<TValue> leaf, out int index)
    {
        if (node is SortedTreeBranch<TValue> branch)
        {
            var child = branch.IndexOf(key);
            branch[child] = branch[child].EditableBy(EditToken);
            return Put(branch[child], key, out leaf, out index) is { } added ? Insert(branch, child + 1, added) : null;
        }

        leaf = (SortedTreeLeaf<TValue>)node;
        index = leaf.Find(key);
        if (index >= 0)
            return null;

        Count++;
        index = leaf.InsertionIndexOf(key);
        var right = MakeRoom(ref node, ref index);
        leaf = (SortedTreeLeaf<TValue>)node;
        leaf.Insert(index, key);
        return right;
    }

    private SortedTreeNode<TValue>? Insert(SortedTreeNode<TValue> node, int index, SortedTreeNode<TValue> child)
    {
        var right = MakeRoom(ref node, ref index);
        ((SortedTreeBranch<TValue>)node).Insert(index, child);
        return right;
    }

    /// <summary>Splits the node if it is full, and updates the node and index arguments to where the new item belongs.</summary>
    /// <returns>The new node to the right; null if there was room.</returns>
    private SortedTreeNode<TValue>? MakeRoom(ref SortedTreeNode<TValue> node, ref int index)
    {
        if (node.Count < SortedTreeNode<TValue>.CountMax)
        {
            return null;
        }

        // Split at the end for an append, so that keys that arrive in order fill each node completely instead of half.
        var middle = index == node.Count ? index : node.Count / 2;
        var right = node.SplitAt(middle, EditToken);
        if (index > middle || right.Count == 0)
        {
            (node, index) = (right, index - middle);
        }

        return right;
    }

    private void Remove(SortedTreeNode<TValue> node, string key)
    {
        if (node is not SortedTreeBranch<TValue> branch)
        {
            node.RemoveAt(((SortedTreeLeaf<TValue>)node).Find(key));
            return;
        }

        var index = branch.IndexOf(key);
        var child = branch[index].EditableBy(EditToken);
        Remove(child, key);
        if (child.Count == 0)
        {
            branch.RemoveAt(index);
            return;
        }

        branch[index] = child;
        if (child.IsSmall)
        {
            Merge(branch, index > 0 ? index - 1 : 0);
        }
    }

    /// <summary>Merges two adjacent children if they are small.</summary>
    private void Merge(SortedTreeBranch<TValue> branch, int index)
    {
        if (index + 1 < branch.Count && branch[index].Count + branch[index + 1].Count <= MergedMax)
        {
            var left = branch[index].EditableBy(EditToken);
            left.Append(branch[index + 1]);
            branch[index] = left;
            branch.RemoveAt(index + 1);
        }
    }
}
